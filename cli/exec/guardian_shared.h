/* guardian_shared.h -- the memory that the three processes of guardian.h share, and the
 * functions with which each of them can kill the command on its own. */
#ifndef CLI_EXEC_GUARDIAN_SHARED_H
#define CLI_EXEC_GUARDIAN_SHARED_H

#include <signal.h>
#include <stdatomic.h>

#include "cli/exec/guardian.h"
#include "core/client/session_file.h"

enum {
    GUARDIAN_VARIABLES_BYTES = 32768, /* a list of servers has up to 64 * 272 */
    GUARDIAN_POLL_MS = 20,            /* between two rounds of SIGKILL */
};

struct guardian_shared {
    /* Written by the holder, or by the standby after it takes over. */
    _Atomic uint64_t deadline_ms; /* UINT64_MAX: none */
    _Atomic uint64_t limit_ms;    /* the end of the maximum hold time; UINT64_MAX: none */
    _Atomic bool over;            /* the session has ended: stop the command now */
    _Atomic bool revoked;         /* set before `over`: the grant's node was deleted */
    _Atomic uint64_t session;     /* 0: none; set after the secret */
    size_t secret_len;
    uint8_t secret[SESSION_SECRET_BYTES_MAX];
    _Atomic bool run; /* set after the variables */
    size_t variables_len;
    char variables[GUARDIAN_VARIABLES_BYTES]; /* "NAME=VALUE\0" each */
    _Atomic uint64_t signals;                 /* to forward, one bit each */

    /* Written by the supervisor, or by the process that takes over from it. */
    _Atomic pid_t supervisor, first; /* 0: not started */
    _Atomic int error;               /* an errno: a process could not be started */
    _Atomic bool killing;            /* rounds of SIGKILL have begun */
    _Atomic bool stopped;            /* the lease was about to end, or a guardian died */
    _Atomic bool terminal;           /* the command was given the terminal */
    _Atomic int status;              /* of the first process; -1: it has not ended */
    _Atomic int ended_by;            /* the signal that ended it; 0: none */
    _Atomic bool ended;
};

/* Sends SIGKILL to all descendants that started at `since` or later. Returns false if
 * none was left. */
bool guardian_kill_all(uint64_t since);
/* Redirects `fd` to /dev/null, so that the process at its other end does not wait for
 * us. */
void guardian_null(int fd);
/* The earlier of this deadline and `limit_ms`. */
uint64_t guardian_limited(const struct guardian_shared *page, uint64_t deadline_ms);
/* True if the supervisor is not stopping the command and the time is almost up. */
bool guardian_is_late(const struct guardian_shared *page, uint32_t lease_ms,
                      uint64_t now_ms);

struct guardian_ends {
    int link; /* the supervisor's end; it closes when the holder dies */
    pid_t holder;
    pid_t group;   /* the holder's */
    sigset_t mask; /* with which the command starts */
};

_Noreturn void supervisor_main(const struct guardian_config *config,
                               struct guardian_shared *page,
                               const struct guardian_ends *ends);
_Noreturn void standby_main(const struct guardian_config *config,
                            struct guardian_shared *page, const struct guardian_ends *ends);

#endif
