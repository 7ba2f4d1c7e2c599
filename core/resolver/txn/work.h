/* work.h -- the leader's work other than new requests, as sources of the scheduler.
 *
 * Each user has one queue for each kind of work, and each queue is a source of the user's account
 * (core/scheduler/scheduler.h). One step runs the first item of a queue. Work without a limited user
 * has one more set of queues.
 *
 * An item is in one list at most: its queue, or the list of those that are put off. */
#ifndef CORE_RESOLVER_TXN_WORK_H
#define CORE_RESOLVER_TXN_WORK_H

#include "core/access/user_shares.h"
#include "core/scheduler/scheduler.h"

struct resolver;

enum work_kind {
    WORK_SYSTEM, /* moves what is due into the other queues; it has no user */
    WORK_WOKEN_CALLS,
    WORK_HELD_REQUESTS,
    /* The kinds from here on are background work, which resolver_run() can hold. */
    WORK_SESSION_EXPIRY,
    WORK_SESSION_ENDS,
    WORK_LOCK_EXPIRY,
    WORK_NODE_EXPIRY,
    WORK_TIMERS,
    WORK_MIGRATIONS,
    WORK_CLEANUP_RETRIES,
    WORK_KINDS,
};

struct work_item {
    struct list link;
    struct work_queue *queue;
    /* The item is in no list then. The step adds it again if it has more to do, and may free it. */
    void (*step)(struct resolver *r, struct work_item *w);
};

struct work_queue {
    struct work_source source;
    struct resolver *r; /* NULL until it is first used */
    enum work_kind kind;
    struct list items;
};

/* An entry of the leader's ledgers. */
struct leader_user {
    struct user_usage usage;
    struct work_queue queues[WORK_KINDS];
};

/* The leader's stage of the scheduler. */
struct leader_stage {
    struct work_queue queues[WORK_KINDS]; /* without a user */
    struct list put_off, recalling;
    struct user_usage *step_user;          /* of the current step; may be NULL */
    bool holds_background, is_interrupted; /* of resolver_run() */
    bool owns_scheduler;
    uint64_t estimated_us; /* of steps and changes: resolver_estimated_us() */
};

/* `scheduler` is borrowed. NULL: the stage creates one that runs on resolver_estimated_us(). */
void leader_stage_init(struct resolver *r, struct scheduler *scheduler);
/* When the term ends, after every item has been removed. */
void leader_stage_clear(struct resolver *r);
void leader_stage_fini(struct resolver *r);

void work_init(struct work_item *w, void (*step)(struct resolver *r, struct work_item *w));
/* Appends the item to a queue of `user`, which may be NULL. An item that is in a list stays there. */
void work_add(struct resolver *r, struct work_item *w, struct user_usage *user,
              enum work_kind kind);
/* Appends the item to the queue that it was in last. */
void work_continue(struct resolver *r, struct work_item *w);
/* The item returns to that queue in the next tick, or as soon as the disk or a prefetch allows. With
 * `awaits_recall`, it returns when a recall of mirror leases has ended. */
void work_put_off(struct resolver *r, struct work_item *w, bool awaits_recall);
void work_resume(struct resolver *r, struct list *put_off);

static inline void work_remove(struct work_item *w)
{
    list_remove(&w->link);
}

static inline bool work_is_pending(const struct work_item *w)
{
    return !list_empty(&w->link);
}

/* Advances resolver_estimated_us() for work on so many cells and bytes. */
void work_estimate(struct resolver *r, uint64_t cells, uint64_t bytes);

#endif
