#include "core/server/crash_report.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_file.h"
#include "core/base/os_time.h"
#include "core/server/net/clock.h"

enum {
    REPORT_MS_MAX = 1000,
    /* Time for a distant or busy peer to read the fingerprint before a client retries there. */
    HEAD_START_US = 150000,
    LINE_BYTES = 16 + 1 + 16 + 1,
    HANDLER_STACK_BYTES = 64 << 10,
};

static const int fatal_signals[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT };
enum { FATAL_COUNT = sizeof fatal_signals / sizeof fatal_signals[0] };

static struct {
    bool installed;
    struct driver *driver; /* NULL while no server runs */
    char path[PATH_MAX];
    pthread_t loop_thread;
    sem_t crashed, reported;
    int signal;
    struct sigaction before[FATAL_COUNT]; /* a sanitizer's, for example */
} reporter;

/* --- the file --- */

/* On a full disk this fails, and the other servers still get the entry. */
static void file_append(uint64_t fingerprint)
{
    const int fd = open(reporter.path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    char line[LINE_BYTES + 8];

    if (fd < 0) return;
    snprintf(line, sizeof line, "%016" PRIx64 " %016" PRId64 "\n", fingerprint,
             clock_ms(CLOCK_REALTIME) + QUARANTINE_MS);
    (void) os_write_all(fd, bytes_str(line));
    close(fd);
}

/* False: the entry has expired, or the line is damaged. */
static bool line_load(const char *line)
{
    const int64_t now_ms = clock_ms(CLOCK_REALTIME);
    char *end;
    const uint64_t fingerprint = strtoull(line, &end, 16);
    const int64_t until_ms = strtoll(end, NULL, 10);

    if (until_ms <= now_ms || until_ms - now_ms > QUARANTINE_MS) return false;
    driver_quarantine_add(reporter.driver, fingerprint, (uint64_t) (until_ms - now_ms));
    log_line(LOG_WARN, "server",
             "msg=\"a request that crashed this server is still quarantined\" "
             "fingerprint=%016" PRIx64 " seconds_left=%" PRId64,
             fingerprint, (until_ms - now_ms) / 1000);
    return true;
}

static void file_load(void)
{
    FILE *file = fopen(reporter.path, "re");
    char line[LINE_BYTES + 1];
    bool needed = false;

    if (file == NULL) return;
    if (fseek(file, -(long) QUARANTINE_MAX * LINE_BYTES, SEEK_END) != 0) rewind(file);
    for (unsigned i = 0; i < QUARANTINE_MAX && fgets(line, sizeof line, file) != NULL;
         i++) {
        needed = line_load(line) || needed;
    }
    fclose(file);
    if (!needed) unlink(reporter.path);
}

/* --- the report --- */

struct escaped_text quotable(struct bytes text)
{
    struct escaped_text v = escape_text(text);

    for (char *at = v.text; (at = strchr(at, '"')) != NULL;) *at = '\'';
    return v;
}

void work_describe(const struct guarded_work *w, char *text, size_t size)
{
    snprintf(text, size,
             "stage=%s operation=\"%s%s%s\" path=\"%s\" session=%" PRIu64 " seq=%" PRIu64
             " key=%" PRIu64 " bytes=%zu fingerprint=%016" PRIx64,
             w->stage, quotable(w->recipe).text, w->recipe.len > 0 ? "." : "",
             quotable(w->operation).text, quotable(w->path).text, w->session, w->seq, w->by,
             w->content.len, work_fingerprint(w));
}

static void log_work(const struct guarded_work *w)
{
    char text[WORK_TEXT_MAX];

    work_describe(w, text, sizeof text);
    log_line(
        LOG_ERROR, "server",
        "msg=\"crashed while executing a request\" text=\"this is a bug in Tidelock. "
        "Identical requests are now rejected for 10 minutes (quarantined)\" signal=%s %s",
        sigabbrev_np(reporter.signal), text);
    log_finish();
}

void crash_report_quarantine(uint64_t fingerprint)
{
    file_append(fingerprint);
    driver_quarantine_add(reporter.driver, fingerprint, QUARANTINE_MS);
}

static void *report_when_crashed(void *unused)
{
    while (sem_wait(&reporter.crashed) != 0) CHECK(errno == EINTR);
    const struct guarded_work *w = quarantine_suspect(driver_quarantine(reporter.driver));

    crash_report_quarantine(work_fingerprint(w));
    log_work(w);
    usleep(HEAD_START_US);
    sem_post(&reporter.reported);
    return unused;
}

static bool is_in_request(void)
{
    if (!pthread_equal(pthread_self(), reporter.loop_thread) || reporter.driver == NULL) {
        return false;
    }
    return quarantine_suspect(driver_quarantine(reporter.driver)) != NULL;
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    (void) context;
    if (is_in_request()) {
        const struct timespec until = os_after_ms(CLOCK_MONOTONIC, REPORT_MS_MAX);

        reporter.signal = number;
        sem_post(&reporter.crashed);
        (void) sem_clockwait(&reporter.reported, CLOCK_MONOTONIC, &until);
    }
    for (int i = 0; i < FATAL_COUNT; i++)
        sigaction(fatal_signals[i], &reporter.before[i], NULL);
    if (info->si_code <= 0) raise(number); /* a fault repeats by itself on return */
}

static void handlers_install(void)
{
    static char stack[HANDLER_STACK_BYTES];
    const struct sigaction action = { .sa_sigaction = on_fatal_signal,
                                      .sa_flags = SA_SIGINFO | SA_ONSTACK };
    pthread_t thread;

    reporter.loop_thread = pthread_self();
    CHECK(sem_init(&reporter.crashed, 0, 0) == 0 &&
          sem_init(&reporter.reported, 0, 0) == 0);
    CHECK(pthread_create(&thread, NULL, report_when_crashed, NULL) == 0);
    CHECK(pthread_detach(thread) == 0);
    CHECK(sigaltstack(&(stack_t){ .ss_sp = stack, .ss_size = sizeof stack }, NULL) == 0);
    for (int i = 0; i < FATAL_COUNT; i++) {
        CHECK(sigaction(fatal_signals[i], &action, &reporter.before[i]) == 0);
    }
    reporter.installed = true;
}

void crash_report_start(struct driver *driver, const char *directory)
{
    snprintf(reporter.path, sizeof reporter.path, "%s/quarantine", directory);
    reporter.driver = driver;
    file_load();
    if (!reporter.installed) handlers_install();
}

void crash_report_stop(void)
{
    reporter.driver = NULL;
}
