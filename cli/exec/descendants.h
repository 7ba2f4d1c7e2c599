/* descendants.h -- signals every descendant of this process, in any process group or
 * session.
 *
 * An orphaned process is adopted by its nearest subreaper ancestor (prctl(2)). A
 * subreaper therefore finds all its descendants in /proc, and waitpid() fails with
 * ECHILD exactly when none is left. A scan may miss a process that is forked
 * concurrently, so a caller that must reach all of them repeats the scan until ECHILD. */
#ifndef CLI_EXEC_DESCENDANTS_H
#define CLI_EXEC_DESCENDANTS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct descendant {
    pid_t pid; /* 0: none */
    char name[32];
};

struct descendants {
    size_t count;              /* live descendants, whether or not they can be signalled */
    struct descendant reached; /* a descendant that may be signalled */
    struct descendant refused; /* another user's process, which was not signalled */
};

/* Returns a process's start time in kernel clock ticks, or 0 if it does not exist. */
uint64_t process_started(pid_t pid);
/* Returns the start time that a process would get now. */
uint64_t process_starts_now(void);

/* Signals all descendants, parents first, so that a shell cannot start its next command
 * when its child dies. With `signo` 0, only scans them. Children that started before
 * `since` are skipped, together with their descendants. */
struct descendants descendants_signal(int signo, uint64_t since);

/* Sends SIGKILL to direct children only, within microseconds. This catches processes
 * that fork and exit faster than /proc can be scanned. Returns the number of children,
 * including zombies. */
size_t children_kill(void);

#endif
