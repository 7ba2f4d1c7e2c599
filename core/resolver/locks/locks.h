/* locks.h -- who holds a grant, who waits for one, and which waits form a cycle.
 *
 * The leader keeps this in memory, for the grants of every function that declares one. A *lock* here is
 * the path under which such grants are made, so it may also be an election or a queue. Statistics begin
 * with the leader's term. README.md has the rule for deadlocks. Call these functions
 * between requests. Pure. */
#ifndef CORE_RESOLVER_LOCKS_LOCKS_H
#define CORE_RESOLVER_LOCKS_LOCKS_H

#include "core/base/bytes.h"

struct recipe_viewer;
struct resolver;

struct lock_stats {
    uint64_t acquisitions;
    uint64_t waits, wait_ms,
        wait_ms_max; /* of waits that have ended, also without a grant */
    uint64_t holds, hold_ms, hold_ms_max; /* of grants that have ended */
};

struct lock_holder {
    uint64_t session, token;
    int64_t since_ms;  /* UTC */
    struct bytes node; /* its path below the lock's, such as "holder"; may be empty */
    struct bytes label;
};

struct lock_waiter {
    uint64_t session, seq;
    int64_t since_ms;
    bool
        is_older; /* it began under an earlier leader, at an unknown time before `since_ms` */
    struct bytes recipe, function, label;
};

struct lock_row {
    struct bytes path; /* VIEWER_HIDDEN if the viewer may not see it */
    /* Of the latest call. After a leader change `function` is empty, and `recipe` is empty or the
     * built-in recipe that has such nodes. */
    struct bytes recipe, function;
    struct lock_stats stats;
    uint64_t waited_ms; /* the rank: stats.wait_ms and the time of the current waiters */
    bool in_delay;      /* the lock delay of a lost grant */
    size_t holder_count, waiter_count;
    const struct lock_holder *holders;
    const struct lock_waiter *waiters; /* the oldest first */
    size_t absent_waiters; /* they have a place in the queue, but no call at this server */
};

enum { DEADLOCK_STEPS_MAX = 16 };
/* The call of the first step was failed. */
struct deadlock_row {
    int64_t since_ms;
    uint32_t length; /* of the whole cycle; `steps` has the first DEADLOCK_STEPS_MAX */
    struct deadlock_step {
        uint64_t session; /* it waits for `path`, which the session of the next step has */
        struct bytes path;
    } steps[DEADLOCK_STEPS_MAX];
};

struct lock_query {
    const struct recipe_viewer *viewer; /* NULL: sees everything */
    struct bytes path;                  /* empty: all locks */
    bool recursive;                     /* also the locks below `path` */
    uint64_t session;                   /* not 0: only what it holds or waits for */
    size_t limit;                       /* of locks */
    /* Each row is valid only during its callback. Either may be NULL. */
    void (*lock)(void *ctx, const struct lock_row *row);
    void (*deadlock)(void *ctx, const struct deadlock_row *row);
    void *ctx;
};

struct lock_summary {
    bool is_leader; /* if not, only the holders of `path` itself are known */
    bool
        is_complete; /* false: holders are still being loaded, or exceed the table's limit */
    bool may_see;    /* the viewer monitors, or may read or lock `path` */
    int64_t now_ms, since_ms; /* UTC; the statistics cover this period */
    uint64_t count;           /* of matching locks, also beyond `limit`; 0 without `lock` */
    uint64_t work;            /* the number of locks and calls that were visited */
};

/* Reports the matching locks, the longest waiting time first, and then their deadlocks. */
struct lock_summary resolver_list_locks(struct resolver *r, const struct lock_query *query);

/* The buckets end at 1, 2 and 5 times each power of ten from 0.1 ms to 10 s. The last has no end. */
enum { LOCK_BUCKETS = 17, LOCK_KINDS = 6 };
struct lock_times {
    uint64_t counts[LOCK_BUCKETS], sum_ms;
};
struct lock_totals {
    struct lock_times wait[LOCK_KINDS], hold[LOCK_KINDS];
    uint64_t deadlocks; /* calls that were failed */
};
/* Since the server started. */
const struct lock_totals *resolver_lock_totals(const struct resolver *r);
const char *lock_kind_name(size_t kind);

/* Appends the description of a deadlock that was not taken before; false if there is none. */
bool resolver_take_deadlock(struct resolver *r, struct buf *text);
/* Appends "session 1 waits for /a, held by session 2, which waits for /b, held by session 1". */
void deadlock_put_text(const struct deadlock_row *row, struct buf *out);

#endif
