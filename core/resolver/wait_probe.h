/* wait_probe.h -- lets the in-memory test cluster examine and steer waiting calls and deadlines.
 * A server does not use it. Call these functions between requests, with nothing left to apply. */
#ifndef CORE_RESOLVER_WAIT_PROBE_H
#define CORE_RESOLVER_WAIT_PROBE_H

#include "core/resolver/resolver.h"

/* Everything that decides when a waiting call runs again. Borrowed. */
struct wait_condition {
    uint64_t began;         /* the zxid of its first commit */
    uint64_t again_in_ms;   /* until its `within` ends; 0: it has none */
    uint64_t timeout_in_ms; /* 0: it has no time limit */
    bool is_woken;          /* it is about to run */
    struct bytes until_gone;
};
/* False if that call does not wait. Appends the watched paths, each as buf_put_bytes(). */
bool wait_probe_condition(struct resolver *r, uint64_t session, uint64_t seq,
                          struct wait_condition *out, struct buf *paths);

enum wait_rerun {
    RERUN_WAITS,       /* and writes nothing */
    RERUN_WRITES,      /* and waits again; a further run adds nothing new */
    RERUN_ACCUMULATES, /* and waits again; a further run writes something else */
    RERUN_ENDS,        /* with a result or an error */
};
/* What the waiting call would do if it ran now. Nothing is committed. `detail` receives the error
 * message of RERUN_ENDS, or a path that RERUN_ACCUMULATES writes. */
enum wait_rerun wait_probe_rerun(struct resolver *r, uint64_t session, uint64_t seq,
                                 struct buf *detail);

/* The waiting call's time limit ends with the next tick. */
void wait_probe_time_out(struct resolver *r, uint64_t session, uint64_t seq);

/* The time until a tick next has work, apart from sessions that expire. UINT64_MAX: never. */
uint64_t wait_probe_idle_ms(const struct resolver *r);
/* Whether a scheduled function or a one-shot timer is pending. */
bool wait_probe_has_timers(const struct resolver *r);

/* Replaces `out` with what a new leader would lose: the waiting calls and their deadlines. False if
 * the resolver has more than that, such as timers or unfinished work. */
bool wait_probe_save(struct resolver *r, struct buf *out);
/* After resolver_start() on the state that was applied at the time of wait_probe_save(). */
void wait_probe_restore(struct resolver *r, struct bytes saved);

/* Stops the resolver, and makes it behave like a new one without access control. */
void wait_probe_rewind(struct resolver *r);

#endif
