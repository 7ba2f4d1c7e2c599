/* progress.h -- tells on standard error how far something is that takes long.
 *
 * Nothing is said before two seconds. Then a terminal shows one line that is renewed, and
 * anything else gets a line each ten seconds. */
#ifndef CLI_COMMON_PROGRESS_H
#define CLI_COMMON_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct progress {
    const char *command, *what; /* "saved" */
    uint64_t begun_ms, told_ms;
    bool renews; /* a line stands on the terminal */
};

void progress_begin(struct progress *p, const char *command, const char *what);
/* `done` of `all` nodes, and so many bytes; all 0: not known. */
void progress_tell(struct progress *p, uint64_t done, uint64_t all, uint64_t bytes);
void progress_end(struct progress *p);

#endif
