/* calls.h -- what sessions have waiting at the leader: recipe calls, and requests held at a gap.
 *
 * When a waiting call runs again, such as `lock.acquire` after a release:
 * 1. txn_commit() passes the release's ops to watches_wake(), which finds the calls that wait for
 *    those paths. No call runs within the commit.
 * 2. call_ready() appends each, the oldest first, to its account's WORK_WOKEN_CALLS queue
 *    (txn/work.h). Each limited user has an account, and all other clients share one.
 * 3. In that account's next turn, the scheduler calls call_run_woken(), which runs the function from
 *    its start. An account that had no work and has no debt goes before the busy ones, so the grant
 *    is normally in the same batch as the release. */
#ifndef CORE_RESOLVER_CALLS_CALLS_H
#define CORE_RESOLVER_CALLS_CALLS_H

#include "core/base/deadlines.h"
#include "core/resolver/calls/cleanup_retries.h"
#include "core/resolver/triggers/triggers.h"

enum {
    /* A client that moves sends all that is unanswered at once, so what is missing comes soon or
     * never: then who sent the next one must hear so, and its connection go on. */
    HELD_MS_MAX = 3000,
    CALL_PATHS_MAX = 1024, /* paths that one call may wait for */
    CALL_ASKERS_MAX = 16,  /* connections on which one call is waited for */
};

/* The same call was asked on another connection too. Connections take turns, and after a
 * change of leaders every server sends what it has, so what comes last need not be the
 * newest, and only the client knows where it listens: all are answered. */
struct call_copy {
    struct list link;
    struct asker asker;
    size_t request_len;
};

struct parked_call {
    struct table_link link; /* of calls.by_seq, while it waits */
    struct asker asker;
    size_t asker_len;     /* of that asker's copy of the request, as in struct call_copy */
    struct list copies;   /* of struct call_copy */
    uint64_t order;       /* rises with the first wait: woken calls run in this order */
    uint64_t deadline_ms; /* the caller's time limit; 0 = none */
    int64_t since_ms;     /* UTC: when this reign had it wait first */
    uint64_t again_ms;    /* it runs again then, whatever changes; 0 = it does not */
    struct deadline due;  /* the earlier of the two, in calls.deadlines */
    bool waits;           /* it is in its session's lane */
    bool recorded;        /* this reign has put it into a batch */
    bool only_held; /* it has waited only for migrations, and its function never ran */
    bool woken;
    bool wants_grant;            /* its function declares one, and has not returned yet */
    bool has_unrecorded_release; /* in `released` */
    bool is_unsearched;          /* `by_search` is in calls.unsearched */
    bool is_blocked;             /* it has waited long enough to be part of a deadlock */
    bool has_read_data;          /* in its last run, so a write may end its wait */
    bool has_few_paths;          /* valid while it has watches */
    bool has_record;             /* call_records.h */
    bool knows_queues;           /* `queue_notes` is complete: queue_entries.h */
    uint32_t copies_count;       /* at most CALL_ASKERS_MAX; then the first is forgotten */
    int withdrawn;               /* its result, once its cleanup has had its turn; or 0 */
    uint32_t tries;              /* that were put off since it was woken */
    uint32_t ref_bytes;
    uint32_t vertex; /* belongs to the deadlock search */
    uint32_t released_len;
    struct buf queue_notes; /* its notes and entries: queue_entries.c */
    struct buf why;         /* the message of that result; mostly empty */
    size_t result_bytes;    /* of the result for which it awaits room; or 0 */
    struct buf sources;     /* as in struct script_call */
    struct work_item work;  /* pending from its wake-up until its run */
    struct list by_lane;
    struct list watches;
    struct list refs; /* refs.h */
    uint8_t
        *released; /* a bit for each guard of its fence that was released while it waited */
    struct list by_search;      /* until the deadlock search has seen its latest wait */
    uint64_t wait_ms;           /* when that wait began */
    uint64_t wakes_seen;        /* calls.wakes when it set them */
    struct user_usage *usage;   /* charged while it waits; may be NULL */
    struct user_usage *account; /* for its later runs, and its bytes beyond the request */
    size_t watch_bytes;  /* of its watches, and of the paths whose first waiter it is */
    size_t charged;      /* to `usage` and `account` together; 0 until it waits */
    struct bytes recipe; /* within `request`, while it waits */
    struct buf
        until_gone;       /* it sleeps on while one of these paths is there; mostly empty */
    struct bytes request; /* the bytes that follow this struct */
};

/* A request that came before one with a smaller seq. */
struct held_request {
    struct asker asker;
    struct list by_lane;   /* in seq order */
    struct work_item work; /* pending once the one before it is resolved */
    struct list by_age;
    uint64_t since_ms;
    uint32_t tries;           /* that were put off */
    struct user_usage *usage; /* charged for it; may be NULL */
    struct bytes request;
};

struct lane {
    struct table_link link;
    struct list by_all;
    uint64_t session;
    struct list calls;    /* in the order of their first wait */
    uint32_t calls_count; /* at most SESSION_CALLS_MAX */
    struct list helds;
};

struct calls {
    struct table lanes, watch_paths, ref_nodes;
    struct table by_seq; /* the calls that wait, by session and seq */
    struct list lanes_all;
    struct list unsearched; /* the calls with a new wait, the oldest first */
    struct list helds;      /* all, the oldest first */
    struct work_item timeouts, held_timeouts, late_answers, late_wakes;
    struct cleanup_retries retries;
    struct list
        unanswered; /* of struct call_copy: their session has ended, and the batch was full */
    struct parked_call **woken;
    size_t woken_count, woken_cap, woken_bytes;
    struct list waking; /* changed paths that have more calls to wake */
    bool is_explaining; /* within watches_would_wake() */
    uint64_t wakes;     /* numbers the calls of watches_wake() */
    struct deadlines deadlines;
    uint64_t begun; /* the next call's `order` */
    struct origin_calls {
        size_t count, request_bytes;
    } by_origin[NODES_MAX + 1]; /* the waiting calls and their copies */
    size_t kept_bytes;          /* of waiting calls and held requests: account.h */
    uint64_t count, helds_count;
    /* Of the current run. */
    size_t own_ops; /* the bytes of tx.ops that it wrote; those of its triggers follow */
    struct script_result spare; /* swapped with r->out while its triggers run */
};

/* lanes.c */
struct calls *calls_new(void);
void calls_free(struct calls *all); /* after lanes_clear() */
void calls_check_empty(const struct calls *all);
struct lane *lane_find(const struct resolver *r, uint64_t session);
struct lane *lane_make(struct resolver *r, uint64_t session);
void lane_release(struct resolver *r, struct lane *lane); /* frees it if it is empty */
/* All that the session still has here is answered with ERR_SESSION_EXPIRED. */
void lane_end(struct resolver *r, uint64_t session);
void lanes_clear(struct resolver *r);
int held_add(struct resolver *r, const struct asker *a, struct bytes request);
/* Queues the session's first held request, if the one before it is resolved. */
void held_release(struct resolver *r, uint64_t session);
/* In each tick: calls whose time has come, and requests that have been held too long. */
void calls_poll(struct resolver *r);

/* calls.c and parked.c */
void call_due_changed(struct resolver *r,
                      struct parked_call *c); /* deadline_ms or again_ms */
int call_start(struct resolver *r, const struct asker *a, const struct request *q,
               struct bytes request);
/* The waiting call will answer this copy too, unless its server has too many, or it is a placeholder.
 * False: no call with that seq waits here. */
bool call_attach(struct resolver *r, const struct asker *a, const struct request *q,
                 size_t request_len);
void call_cancel(struct resolver *r, const struct asker *a, uint64_t target_seq);
/* Withdraws the waiting call that has the asker's seq. */
void call_abandon(struct resolver *r, const struct asker *a);
/* Withdraws the waiting call with this error, in its next turn. */
void call_fail_soon(struct resolver *r, struct parked_call *c, int code,
                    struct bytes detail);
/* Makes a call wait like `saved`, whose pointers mean nothing, without running it: wait_probe.c. */
struct parked_call *call_repark(struct resolver *r, const struct parked_call *saved,
                                struct bytes request);
/* The steps of `parked_call.work` and of `calls.timeouts`. */
void call_run_woken(struct resolver *r, struct work_item *w);
void calls_time_out_first(struct resolver *r, struct work_item *w);
/* Takes it out of everything and frees it; its lane may be empty then. */
void call_drop(struct resolver *r, struct parked_call *c);

/* watches.c */
void watches_set(struct resolver *r, struct parked_call *c, struct bytes paths,
                 bool until_gone);
/* Schedules a deadlock search from the call, because any new wait can close a cycle. */
void call_note_wait(struct resolver *r, struct parked_call *c);
/* What watches_set() would add to the call's memory, at most. */
size_t watches_bytes(const struct resolver *r, struct bytes paths, bool until_gone);
void watches_drop(struct resolver *r, struct parked_call *c);
bool watches_await_deletion(const struct resolver *r, struct bytes path);
/* It waits for nothing any more, and goes to the end of its user's queue of woken calls. */
void call_ready(struct resolver *r, struct parked_call *c);
/* The calls that wait for what these ops change become ready, now or in watches_wake_more(). */
void watches_wake(struct resolver *r, struct bytes ops);
void watches_wake_more(struct resolver *r, struct work_item *w); /* calls.late_wakes */
/* Whether a wake-up can afford call_ready() for this call too. Its total starts at 0. */
bool watches_fit_wake(const struct parked_call *c, size_t *woken_bytes);

/* What the call waits for, each as buf_put_bytes(). */
void watches_list(const struct parked_call *c, struct buf *paths);
void watches_list_first(const struct parked_call *c, size_t max, struct buf *paths);
/* The same, as watches_set() takes them. */
void watches_save(const struct parked_call *c, struct buf *paths);
/* The names of the calls that these ops would wake, the same; nobody is woken. */
void watches_would_wake(struct resolver *r, struct bytes ops, struct buf *names);

/* held_marks.c */
/* The mark of a call that has only ever been held, so that no leader runs its `cancel`. */
bool held_call_is_marked(struct resolver *r, const struct asker *a);
void held_call_mark(struct resolver *r, const struct asker *a);
void held_call_unmark(struct resolver *r, const struct asker *a);

#endif
