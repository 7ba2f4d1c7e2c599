#include "cli/common/progress.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/report.h"

enum { QUIET_MS = 2000, RENEW_MS = 200, LINE_MS = 10000 };

void progress_begin(struct progress *p, const char *command, const char *what)
{
    *p = (struct progress){ .command = command, .what = what, .begun_ms = clock_now_ms() };
}

void progress_tell(struct progress *p, uint64_t done, uint64_t all, uint64_t bytes)
{
    const uint64_t now = clock_now_ms();
    const bool terminal = isatty(STDERR_FILENO) == 1;
    char percent[16] = "";

    if (now - p->begun_ms < QUIET_MS) return;
    if (p->told_ms != 0 && now - p->told_ms < (terminal ? RENEW_MS : LINE_MS)) return;
    p->told_ms = now;
    if (all > 0) {
        snprintf(percent, sizeof percent, "%" PRIu64 " %%, ",
                 done >= all ? 100 : done * 100 / all);
    }
    if (!terminal) {
        report_note(p->command, "%s %s%" PRIu64 " MB", p->what, percent, bytes / 1000000);
        return;
    }
    p->renews = true;
    fprintf(stderr, "\r%s %s%" PRIu64 " MB\033[K", p->what, percent, bytes / 1000000);
}

void progress_end(struct progress *p)
{
    if (p->renews) fputs("\r\033[K", stderr);
    p->renews = false;
}
