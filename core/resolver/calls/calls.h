/* calls.h -- what sessions have waiting at the leader: recipe calls, and requests held at a gap. */
#ifndef CORE_RESOLVER_CALLS_CALLS_H
#define CORE_RESOLVER_CALLS_CALLS_H

#include "core/base/deadlines.h"
#include "core/resolver/triggers/triggers.h"

enum {
    RUN_FUEL = 250, /* so that even empty runs add up to a user's turn */
    WAKE_FUEL = 30, /* each call that a write wakes */
    /* A client that moves sends all that is unanswered at once, so what is missing comes soon or
     * never: then who sent the next one must hear so, and its connection go on. */
    HELD_MS_MAX = 3000,
    CALL_PATHS_MAX = 1024, /* paths that one call may wait for */
    CALL_ASKERS_MAX = 16,  /* connections on which one call is waited for */
};

/* The same call was asked on another connection too. Connections take turns, and after a
 * change of leaders every server sends what it has, so what comes last need not be the
 * newest, and only the client knows where it listens: all are answered. */
struct also {
    struct list link;
    struct asker asker;
    size_t request_len;
};

struct parked_call {
    struct table_link link; /* of resolver.calls, while it waits */
    struct asker asker;
    size_t asker_len;     /* of that asker's copy of the request, as in struct also */
    struct list also;     /* of struct also */
    uint32_t also_count;  /* at most CALL_ASKERS_MAX; then the first is forgotten */
    uint64_t order;       /* rises with the first wait: woken calls run in this order */
    uint64_t deadline_ms; /* the caller's time limit; 0 = none */
    int64_t since_ms;     /* UTC: when this reign had it wait first */
    uint64_t again_ms;    /* it runs again then, whatever changes; 0 = it does not */
    struct deadline due;  /* the earlier of the two, in resolver.deadlines */
    bool waits;           /* it is in its session's lane */
    bool recorded;        /* this reign has put it into a batch */
    bool only_held; /* it has waited only for migrations, and its function never ran */
    bool woken;
    bool has_few_paths;     /* valid while it has watches */
    bool has_cancel;        /* as in struct script_result */
    bool cancel_has_failed; /* only the removal of its queue entries remains */
    int withdrawn;          /* its result, once its `cancel` has had its turn; or 0 */
    struct buf sources;     /* as in struct script_call */
    bool is_queued;         /* it counts in account->queued */
    uint32_t tries;         /* that were put off since it was woken */
    struct list by_lane, by_ready, by_turn;
    struct list watches;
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
    struct list by_lane; /* in seq order */
    struct list by_ripe; /* linked once the one before it is resolved */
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
    struct table lanes, watch_paths;
    struct table by_seq; /* the calls that wait, by session and seq */
    struct list lanes_all;
    struct list turns; /* the calls that wait, for calls_take_turn() */
    struct list ready; /* calls that were woken, in the order to run them */
    struct list
        resting; /* ... and were put off: until resolver_prefetch_subtree() is true */
    struct list paused;         /* ... and whose user is paused: until resolver_turn() */
    struct list ripe;           /* helds whose turn has come */
    struct list ripe_paused;    /* ripe held requests that wait for the next turn */
    struct list ripe_recalling; /* ripe held requests that were put off for a recall */
    struct list ripe_resting;   /* ... or for the disk, or a subtree's prefetch */
    struct list helds;          /* all, the oldest first */
    /* Failed calls whose `cancel` is still to run, by `by_lane`: cleanups.c. */
    struct list cleanups, user_cleanups, cleanups_paused, cleanups_recalling;
    uint64_t yields,
        yields_forgotten; /* of ready_spend(): all, and those before `ready` was last empty */
    int first_queue;      /* of the next run_put_off() */
    uint64_t requests_fuel; /* of this turn */
    bool
        requests_go_first; /* no run_put_off() follows them until resolver_end_requests() */
    bool has_skipped_round;
    struct list
        unanswered; /* of struct also: their session has ended, and the batch was full */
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
    uint64_t count, helds_count, orphans_count;
};

/* lanes.c */
struct calls *calls_new(void);
void calls_free(struct calls *all); /* after lanes_clear() */
struct lane *lane_find(const struct resolver *r, uint64_t session);
struct lane *lane_make(struct resolver *r, uint64_t session);
void lane_release(struct resolver *r, struct lane *lane); /* frees it if it is empty */
/* All that the session still has here is answered with ERR_SESSION_EXPIRED. The calls whose
 * `cancel` must still run go to `orphans` (call_orphan()). */
void lane_end(struct resolver *r, uint64_t session, struct list *orphans);
bool lane_has_cancels(const struct resolver *r, uint64_t session);
void lanes_answer_first(struct resolver *r); /* of r->calls->unanswered */
void lanes_clear(struct resolver *r);
int held_add(struct resolver *r, const struct asker *a, struct bytes request);
void held_ripen(struct resolver *r, uint64_t session);
void held_run_first(struct resolver *r);
void helds_resume(struct resolver *r, struct list *put_off); /* they are ripe again */
/* Those that have waited too long for the one before them are to be sent again. */
void helds_time_out(struct resolver *r);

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
bool call_is_built_in(const struct resolver *r, const struct request *q);
/* For a `cancel` that a migration skips. Begins a transaction without triggers, which runs that of a
 * built-in recipe, or else call_leave_queues(). */
void call_cancel_bare(struct resolver *r, const struct asker *a, const struct request *q);
/* Begins a transaction with the `cancel` of a call that was withdrawn during a migration. */
void call_run_deferred_cancel(struct resolver *r, const struct asker *a,
                              struct bytes request);
/* Makes a call wait like `saved`, whose pointers mean nothing, without running it: wait_probe.c. */
struct parked_call *call_repark(struct resolver *r, const struct parked_call *saved,
                                struct bytes request);
void call_run_first(struct resolver *r);
/* Returns each waiting call in rotation, with users taking turns. At least one call must wait. */
const struct parked_call *calls_take_turn(struct resolver *r);
void calls_time_out(struct resolver *r);
/* Takes it out of everything and frees it; its lane may be empty then. */
void call_drop(struct resolver *r, struct parked_call *c);
/* Moves a call of an ending session from its lane to `orphans`, by its `by_lane`. It counts against
 * the limits on waiting calls until it is dropped. */
void call_orphan(struct resolver *r, struct parked_call *c, struct list *orphans);
void call_orphan_drop(struct resolver *r, struct list *orphans); /* the first one */
enum cancel_outcome {
    CANCEL_DONE,
    CANCEL_AWAITS_RECALL,
    CANCEL_GAVE_WAY /* io_budget.h */
};
/* Runs the `cancel` of the first orphan, and drops that orphan if the outcome is CANCEL_DONE. */
enum cancel_outcome call_orphan_cancel(struct resolver *r, struct list *orphans);

/* queue_entries.c: begins a transaction that takes the call out of its wait queues, without triggers. */
void call_leave_queues(struct resolver *r, const struct asker *a);
/* Adds the triggers that the end of the session would have fired for those entries. Their deadline
 * counts from `began_cpu_ms`, and their fuel from `fuel_before`, an earlier r->fuel. */
void call_follow_leaving(struct resolver *r, const struct asker *a, const struct request *q,
                         uint32_t began_cpu_ms, uint64_t fuel_before);

/* cleanups.c */
void cleanups_add(struct resolver *r, struct list *orphans); /* takes all of them */
void cleanups_run(struct resolver *r);                       /* those without a user */
void cleanups_run_first_of_users(struct resolver *r);
void cleanups_clear(struct resolver *r);

/* watches.c */
void watches_set(struct resolver *r, struct parked_call *c, struct bytes paths,
                 bool until_gone);
/* What watches_set() would add to the call's memory, at most. */
size_t watches_bytes(const struct resolver *r, struct bytes paths, bool until_gone);
void watches_drop(struct resolver *r, struct parked_call *c);
bool watches_await_deletion(const struct resolver *r, struct bytes path);
/* It waits for nothing any more, and is run in its turn. */
void call_ready(struct resolver *r, struct parked_call *c);
/* The calls that wait for what these ops change become ready, now or in watches_wake_more(). */
void watches_wake(struct resolver *r, struct bytes ops);
void watches_wake_more(struct resolver *r); /* for the first of r->calls->waking */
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
