/* guardian_shared.h -- memory shared by the holder, standby and supervisor (see guardian.h).
 *
 * It also declares the functions that let any one of them kill the command. */
#ifndef CLI_EXEC_GUARDIAN_SHARED_H
#define CLI_EXEC_GUARDIAN_SHARED_H

#include <signal.h>
#include <stdatomic.h>

#include "cli/exec/guardian.h"
#include "core/client/session_file.h"

enum {
    GUARDIAN_VARIABLES_BYTES = 160 << 10, /* Linux limits one variable to 128 KiB */
    GUARDIAN_POLL_MS = 20,                /* the pause between rounds of SIGKILL */
};

struct guardian_shared {
    /* Written by the holder, or by the standby after it takes over. */
    _Atomic uint64_t
        deadline_ms;            /* The lease's deadline, or UINT64_MAX if there is none. */
    _Atomic uint64_t limit_ms;  /* The end of the maximum hold time, or UINT64_MAX. */
    _Atomic uint32_t period_ms; /* The margins before the deadline are fractions of this. */
    _Atomic bool over;          /* The session has ended, so the command must stop now. */
    _Atomic bool revoked;     /* The grant's node was deleted. This is set before `over`. */
    _Atomic uint64_t session; /* The session ID, or 0. This is set after `secret`. */
    size_t secret_len;
    uint8_t secret[SESSION_SECRET_BYTES_MAX];
    _Atomic bool run; /* The command may start. This is set after `variables`. */
    size_t variables_len;
    /* The command's additional environment, as NUL-terminated NAME=VALUE strings. */
    char variables[GUARDIAN_VARIABLES_BYTES];
    /* The signals to forward to the command, with one bit for each signal. */
    _Atomic uint64_t signals;

    /* Written by the supervisor, or by the process that takes over from it. */
    _Atomic pid_t supervisor, first; /* Each PID is 0 until its process has started. */
    _Atomic int error;               /* The errno if a process could not be started. */
    _Atomic bool exec_failed;
    _Atomic bool killing; /* rounds of SIGKILL have begun */
    /* The command was stopped because the lease was about to end or a supervising process
     * died. */
    _Atomic bool stopped;
    _Atomic bool terminal; /* the command was given the terminal */
    /* The status of the command's first process, or -1 while it runs. */
    _Atomic int status;
    _Atomic int ended_by; /* The signal that killed the first process, or 0. */
    _Atomic bool ended;
};

/* Sends SIGKILL to all descendants that started at or after `since`. Returns false if there
 * were none. */
bool guardian_kill_all(uint64_t since);
/* Redirects `fd` to /dev/null. If `fd` was a pipe, this process then no longer keeps the
 * pipe open. */
void guardian_null(int fd);
/* Returns the earlier of `deadline_ms` and page->limit_ms. */
uint64_t guardian_limited(const struct guardian_shared *page, uint64_t deadline_ms);
/* True if the lease is about to end and the supervisor has not yet begun to send SIGKILL. */
bool guardian_is_late(const struct guardian_shared *page, uint64_t now_ms);

struct guardian_ends {
    /* The supervisor's end of its link to the holder. The link closes when the holder dies. */
    int link;
    pid_t holder;
    pid_t group;   /* the holder's process group */
    sigset_t mask; /* the command's initial signal mask */
};

_Noreturn void supervisor_main(const struct guardian_config *config,
                               struct guardian_shared *page,
                               const struct guardian_ends *ends);
_Noreturn void standby_main(const struct guardian_config *config,
                            struct guardian_shared *page, const struct guardian_ends *ends);

#endif
