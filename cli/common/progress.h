/* progress.h -- reports the progress of a long operation on standard error.
 *
 * Nothing is printed for the first two seconds. Then a terminal shows one line that is
 * updated in place, and any other output gets a line every ten seconds. */
#ifndef CLI_COMMON_PROGRESS_H
#define CLI_COMMON_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct progress {
    const char *command, *what; /* `what` is a verb such as "saved". */
    uint64_t begun_ms, told_ms;
    bool renews; /* the terminal shows a progress line */
};

void progress_begin(struct progress *p, const char *command, const char *what);
/* Reports `done` of `all` nodes, and `bytes`. `all` is 0 if the total is unknown. */
void progress_tell(struct progress *p, uint64_t done, uint64_t all, uint64_t bytes);
void progress_end(struct progress *p);

#endif
