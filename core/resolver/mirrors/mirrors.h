/* mirrors.h -- the leader's state of mirror leases, and what the other subjects need of it.
 * mirror_recalls.h has the invariants. */
#ifndef CORE_RESOLVER_MIRRORS_MIRRORS_H
#define CORE_RESOLVER_MIRRORS_MIRRORS_H

#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/resolver/txn/state.h"

enum {
    MIRROR_QUIET_MS = 100, /* also after each write, so that a burst needs one recall */
    MIRROR_PAUSE_MS_MAX =
        1000, /* that a recalled subtree waits for paused background work */
    /* Further writers are remembered in a later recall, once some of these are done. */
    MIRROR_WRITERS_MAX = 64,
    MIRROR_WRITER_MS_MAX =
        30000, /* for a request that never comes again to a busy leader */
};

/* A request by its origin and tag, or a waiting call by its session and seq. */
struct writer_id {
    uint64_t session, number;
    uint32_t origin;
};

/* It was put off for a recall, and may have a long wait for its next turn. */
struct waiting_writer {
    struct writer_id id;
    uint64_t subtrees, until_ms;
};

struct subtree_leases {
    uint64_t until_ms[NODES_MAX]; /* by id - 1 */
    uint64_t quiet_until_ms;
    uint64_t unwritten_until_ms; /* the write that caused a recall may still come */
    uint64_t written_zxid;
    uint64_t recall; /* the number of the recall in progress, unique within the term */
    uint64_t recalled_ms, resend_ms; /* of that recall */
    nodes_set timed_out; /* likewise: the servers that have waited for a lease to expire */
};

struct mirror_recalls {
    struct mirror_subtrees subtrees; /* of the pending state */
    struct subtree_leases of[MIRROR_SUBTREES_MAX];
    uint64_t recalling;   /* a mask of subtrees */
    uint64_t wanted;      /* likewise: a transaction that waits will change them */
    uint64_t wanted_last; /* ... and the transaction that was put off last */
    struct waiting_writer writers[MIRROR_WRITERS_MAX];
    uint32_t writers_count;
    uint32_t idle_turns; /* since the leader last had a request or a call before it */
    uint64_t busy_ms;    /* that time */
    struct mirror_recall_counts counts; /* since the resolver was created */
    struct recall_timeout last_timeout;
};

struct mirror_recalls *recalls_new(void);
void recalls_free(struct mirror_recalls *m); /* after recalls_stop() */
void recalls_start(struct resolver *r);
void recalls_stop(struct resolver *r);
/* True: the current transaction changes a leased subtree, whose recall has now begun. The caller
 * drops the transaction, and builds it again after recalls_finish(). */
bool txn_awaits_recall(struct resolver *r);
/* The same for a request or a woken call, which is then put off: is_put_off(). */
bool txn_put_off_for_recall(struct resolver *r);
/* L4. A leader that has nothing to resolve has no writer that waits for its turn. */
void recalls_note_turn(struct resolver *r);
void recalls_note_busy(struct resolver *r);
/* Work is left for a later turn. It may have caused a recall, and would never get its turn if new
 * leases came first. */
void recalls_note_backlog(struct resolver *r);
/* After each attempt at a request, a waiting call or a step of a session's end. */
void recalls_after_turn(struct resolver *r, struct writer_id id, bool is_put_off,
                        bool awaits_recall);
/* For txn_commit(), after the transaction has reached the pending state. */
void recalls_committed(struct resolver *r, struct bytes ops);

#endif
