/* descendants.h -- signals for every process below this one, whatever groups and sessions
 * they made.
 *
 * A process whose parent dies is adopted by the next subreaper above it (prctl(2)). So a
 * subreaper finds everything that was ever started below it in /proc, and the kernel says
 * exactly when nothing is left: waitpid() fails with ECHILD. The search may miss a process
 * that is forked meanwhile; whoever has to reach all repeats it until then. */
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
    size_t count;              /* of those that live, and may be signalled or not */
    struct descendant reached; /* one that may be signalled */
    struct descendant refused; /* one of another user, which did not get the signal */
};

/* When a process began, in the kernel's clock ticks; 0: there is no such process. */
uint64_t process_started(pid_t pid);
/* That of one which begins now. */
uint64_t process_starts_now(void);

/* Parents come before their children, so that a shell does not go on with its next command.
 * signo 0 only looks. Children of ours that began before `since`, and what is below them,
 * are passed over. */
struct descendants descendants_signal(int signo, uint64_t since);

/* SIGKILL for our children alone, within microseconds: for those that fork and exit faster
 * than /proc can be searched. Returns how many there are, dead ones that are not reaped
 * included. */
size_t children_kill(void);

#endif
