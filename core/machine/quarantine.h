/* quarantine.h -- keeps work that crashed or stalled one server from stopping the others.
 *
 * Clients and servers resend an unanswered request, and every leader finds the same expiries and
 * timers due, so a bug that one of them triggers would otherwise stop every server in turn. Code
 * that executes such work brackets it with quarantine_enter() and quarantine_leave(). If the process
 * crashes in between (core/server/crash_report.h), or the work takes too long
 * (core/server/watchdog.h), the server sends the work's fingerprint to the other servers. For
 * QUARANTINE_MS, work with that fingerprint is not executed, and a request gets ERR_QUARANTINED.
 *
 * The fingerprint covers the content and not the session, so a restarted client that sends the
 * same request is rejected too. It expires because the request may not have caused the crash.
 * Nothing is hashed while the quarantine is empty. Pure. */
#ifndef CORE_MACHINE_QUARANTINE_H
#define CORE_MACHINE_QUARANTINE_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

#define QUARANTINE_WHY                                                                     \
    "a server crashed or stalled while executing this request, so the request is "         \
    "rejected for 10 minutes: search the servers' logs for 'while executing' and report "  \
    "the bug"
static_assert(QUARANTINE_MS == 10 * 60 * 1000, "the message names it");

/* All members are borrowed until quarantine_leave(). */
struct guarded_work {
    /* The fingerprint covers these four. */
    const char *stage;              /* "write", "call", "read", ... */
    struct bytes recipe, operation; /* a recipe's function, or a method and no recipe */
    struct bytes content;

    struct bytes path;                /* for the log; may be empty */
    uint64_t session, seq, by;        /* for the log, and `by` for a stall; 0: none */
    bool is_background;               /* the leader started it, and not a client */
    const struct guarded_work *outer; /* set by quarantine_enter() */
    uint32_t began_cpu_ms;            /* likewise */
};

enum { WORK_SLOW_MS = 20 };

struct work_clock {
    _Atomic uint32_t
        cpu_ms;        /* of the thread that does the work; another thread advances it */
    uint32_t stall_ms; /* work that takes longer is quarantined; 0: no limit */
    /* Called by quarantine_leave() for work that took at least WORK_SLOW_MS. May be NULL. */
    void (*slow)(struct work_clock *clock, const struct guarded_work *w, uint32_t cpu_ms);
};

struct quarantine {
    const struct guarded_work *current;    /* the innermost work in progress; NULL: none */
    const struct guarded_work *background; /* likewise; it is never `current` */
    struct work_clock *clock;              /* may be NULL */
    bool suspends_background;              /* the leader starts no background work at all */
    uint32_t count;
    struct quarantined {
        uint64_t fingerprint, until_ms;
    } entries[QUARANTINE_MAX];
};

static inline uint32_t quarantine_cpu_ms(const struct quarantine *q)
{
    return q == NULL || q->clock == NULL ? 0 : q->clock->cpu_ms;
}

uint64_t work_fingerprint(const struct guarded_work *w);
/* A user can stall a server on purpose, with content that has any chosen fingerprint. So half of this
 * one depends only on the stage and the key, and it matches no work of other users. */
uint64_t work_stall_fingerprint(const struct guarded_work *w);

/* False: the work is quarantined and must not be executed. Otherwise the caller executes it
 * and calls quarantine_leave(). Both functions accept NULL for `q`. */
bool quarantine_enter(struct quarantine *q, struct guarded_work *w);
void quarantine_leave(struct quarantine *q, const struct guarded_work *w);

/* Each part of a request has its own limit, but the parts must not add up. These deadlines count
 * from the start of the outermost work, in quarters of `stall_ms`. */
enum work_deadline {
    DEADLINE_OF_REBUILDS = 1, /* a session's end is not built again in this turn */
    DEADLINE_OF_RUNS = 3, /* slow runs and walks of subtrees end, also in the background */
    DEADLINE_OF_REQUEST = 4, /* loads end, and no operation or trigger starts */
};

#define DEADLINE_WHY "the operations take too long: use several transactions"

/* Accepts NULL. Safe in a signal handler. */
bool quarantine_is_past(const struct quarantine *q, enum work_deadline deadline);

/* What a crash is blamed on, or NULL. A trigger comes before the expiry that fired it, so that the
 * expiry can proceed without the trigger. */
const struct guarded_work *quarantine_suspect(const struct quarantine *q);

uint32_t quarantine_count(const struct quarantine *q); /* 0 for NULL */
/* When the quarantine is full, this replaces the entry that expires first. */
void quarantine_add(struct quarantine *q, uint64_t fingerprint, uint64_t until_ms);
void quarantine_expire(struct quarantine *q, uint64_t now_ms);

#endif
