/* guardian.h -- runs a command that has to end before something else does: the lease of the
 * lock that it runs under, or the watch that started it.
 *
 * The command is everything that it started, whatever groups, sessions and daemons came of
 * it, and it has ended when none of that is left. Three processes see to it, and any one of
 * them does while the others are dead or stand still:
 *
 *     holder          the caller: renews the session, passes signals on
 *     `- standby      once the holder is dead: keeps its session until the command has
 *        |            ended, then ends the session, so that nobody waits for its expiry
 *        `- supervisor       starts the command, stops it in time, adopts its orphans
 *           `- the command
 *
 * The two have names and titles of their own, so that `killall -9 tidelock` and
 * `pkill -9 -f JOB` spare them. All three share a page of memory, where the holder notes the
 * lease's local deadline as it moves, and the supervisor what became of the command. Each of
 * them adopts what the one below it leaves behind when it dies, and kills that.
 *
 *     IDLE -> RUNNING      [guardian_run]  nothing runs before the lease is known
 *     RUNNING -> STOPPING  [supervisor]    the lease is about to end, or the holder died:
 *                                          SIGTERM, SIGCONT, and SIGKILL in time
 *     any -> ENDED         [supervisor]    waitpid() says ECHILD; or who stands in for it
 *
 * Invariants: G1 ENDED is said only when nothing of the command runs any more. G2 SIGKILL
 * is sent a tenth of the lease before its deadline at the latest, and again until G1 holds.
 * G3 no write to standard error comes before G2. G4 a session is ended for a dead holder
 * only after ENDED. What belongs to another user cannot be stopped: that is said, and the
 * session is renewed for as long as the servers allow it. */
#ifndef CLI_EXEC_GUARDIAN_H
#define CLI_EXEC_GUARDIAN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "core/client/protocol/core.h"

/* Called in the standby process when the holder has died: keeps the session alive and calls
 * guardian_stand_by() with its deadline again and again, after every wait for `fd` (POLLIN)
 * or for 100 ms; when that returns false, it ends the session. */
struct guardian_standby;
typedef void (*guardian_take_over_fn)(const void *ctx, const struct client_session *session,
                                      uint64_t deadline_ms,
                                      struct guardian_standby *standby, int fd);
bool guardian_stand_by(struct guardian_standby *s, uint64_t deadline_ms);

struct guardian_config {
    const char *command;   /* ours, for messages */
    const char *what;      /* that the command runs under: "the lock" */
    const char *meanwhile; /* while it does: "the lock stays taken" */
    char *const *argv;
    int input; /* the command's standard input; -1: ours */
    bool job;  /* it gets a process group of its own, and the terminal if we have it */
    bool leaves_daemons; /* it has ended when its first process has exited unasked */
    uint32_t lease_ms;               /* 0: it may run for as long as the holder lives */
    uint32_t stop_ms;                /* so long after SIGTERM or SIGINT comes SIGKILL */
    guardian_take_over_fn take_over; /* NULL: there is no session */
    const void *ctx;
};

struct guardian {
    struct guardian_config config;
    struct guardian_shared *page;
    pid_t standby;    /* 0: it has died */
    int link;         /* to the supervisor; -1: it has ended */
    uint64_t started; /* what began before is not the command's */
};

/* Forks both processes. Before any other descriptor is opened, since they inherit all. The
 * caller becomes a subreaper, and has to call guardian_ended() whenever a child of it has
 * ended (SIGCHLD). `config` and what it points to are seen as they are now. 0 or ERR_IO. */
int guardian_start(struct guardian *g, const struct guardian_config *config);

/* Notes the session that is to end with us; only the first time that there is one. */
void guardian_session(struct guardian *g, const struct client_session *session);
/* Notes a deadline (of CLOCK_BOOTTIME). */
void guardian_deadline(struct guardian *g, uint64_t deadline_ms);
/* No later deadline is accepted from now on, because the grant has a maximum hold time. Call it
 * before guardian_run(). */
void guardian_limit(struct guardian *g, uint64_t limit_ms);
/* Stops the command as late as under a lease of `period_ms`, if that is the shorter one. */
void guardian_shorten_margins(struct guardian *g, uint64_t period_ms);
/* The lease is over: the command is stopped at once, or never starts. */
void guardian_over(struct guardian *g);
/* The same, because the grant's node was deleted while the session lives. */
void guardian_revoked(struct guardian *g);

/* Sets a variable of the command's environment; before guardian_run(). False: no room. */
bool guardian_variable(struct guardian *g, const char *name, const char *value);
void guardian_run(struct guardian *g);
/* For all of the command, and wakes what stands still; SIGUSR1 and SIGUSR2 are for its
 * first process. */
void guardian_signal(struct guardian *g, int signo);
/* The command reads the terminal, and gets its ^C, whenever we are in its foreground. */
void guardian_give_terminal(struct guardian *g);
/* Once the first process has ended a ^C is for us, who pass it on to what is left. */
void guardian_take_terminal(const struct guardian *g);

/* True when nothing of the command runs any more, or ever will. To be asked whenever `link`
 * is readable or SIGCHLD came, and after guardian_timeout_ms(): it stands in for guardians
 * that are gone. */
bool guardian_ended(struct guardian *g, uint64_t now_ms);
uint64_t guardian_timeout_ms(const struct guardian *g);
/* The first process's exit status, 128 + a signal's number. */
int guardian_status(const struct guardian *g);
/* The signal that ended the first process; 0: none did. */
int guardian_ended_by(const struct guardian *g);
bool guardian_had_terminal(const struct guardian *g);
/* True: the command was stopped because the lease was about to end, or a guardian was
 * killed. */
bool guardian_stopped(const struct guardian *g);

/* True: the command's program could not be executed. */
bool guardian_exec_failed(const struct guardian *g);
/* Why the command could not be started, an errno; 0: it was not tried, or it was started. */
int guardian_error(const struct guardian *g);

/* Ends both processes, which have nothing to do any more: no command was run, or it has
 * ended, and the session, too, or somebody else keeps it. Takes the terminal back. */
void guardian_finish(struct guardian *g);

/* How long before the deadline the command gets SIGTERM. */
uint64_t guardian_stop_margin_ms(uint32_t lease_ms);
/* How long before the deadline nothing of the command may run any more. */
uint64_t guardian_kill_margin_ms(uint32_t lease_ms);

#endif
