/* inside.h -- what the files of the resolver share; nobody else includes it, but a test
 * that judges V1.
 *
 *     resolver.c    the public functions, the order of work, which kind goes where
 *     open_batch.c  the transaction at hand and the batch it goes into
 *     writes.c      wants -> tx
 *     zookeeper_writes.c  ... and the ACL checks for ZooKeeper clients
 *     acl_upgrade.c  moves the ACLs of earlier format levels into their nodes
 *     events.c      functions that are bound to paths: their runs
 *     trigger_on_expiry.c      ... at the end of a session or a TTL, which nobody can refuse
 *     trigger_old_value.c      ... and what a path held before a write
 *     bindings.c    ... and what they are bound to
 *     timers.c      functions that run at a certain time: see timers.h
 *     recipe_migrations.c  functions that bring a recipe's tree to a new version: see
 *                   migration_inside.h
 *     deployment.c  what follows from all sources of one write: dependents.c, and migrations
 *     recipes.c     the source of a recipe: checked, and kept when it is replaced
 *     pinned_versions.c  ... and for as long as waiting calls use it
 *     leases.c      sessions: opened, closed, expired
 *     session_renewals.c    ... their deadlines, and which of them are silent
 *     stored_results.c  limits on stored results; selective acknowledgement
 *     lanes.c       what one session has here: calls that wait, requests held at a gap
 *     calls.c       recipe calls: run, wait, end
 *     watches.c     which calls a changed path wakes
 *     inspect.c     which calls wait, and what one would do: for people
 *     expiring.c    nodes that expire
 *     mirror_recalls.c  recalls the leases of linearizable mirrors before a write
 *     recipe_ownership.c  who owns a stored recipe, and the owner's quota
 *     auth_rules.c    the rules of users: checked, and kept when they are replaced
 *     auth_check.c      what the one who asks may do
 *     shares.c      what each user holds of its shares
 *     pacing.c      each user's share of the leader's time
 *     changes.c     changes of the members
 *     upgrade.c     changes of the level
 *     auth_users.c       users and their keys */
#ifndef CORE_MACHINE_RESOLVER_INSIDE_H
#define CORE_MACHINE_RESOLVER_INSIDE_H

#include "core/access/permissions.h"
#include "core/base/deadlines.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/request.h"
#include "core/machine/resolver/acl_upgrade.h"
#include "core/machine/resolver/mirror_recalls.h"
#include "core/machine/resolver/resolver.h"
#include "core/machine/resolver/timers.h"
#include "core/machine/resolver/zookeeper_writes.h"
#include "core/machine/result.h"
#include "core/session/expiry.h"
#include "core/tree/legacy_acls.h"

/* A session that ends answers all that it still has here in the same batch as its end. */
enum { ENDINGS_BYTES_MAX = 1 << 20, ENDING_BYTES_MAX = 96 };
static_assert(2 * SESSION_CALLS_MAX * ENDING_BYTES_MAX <= ENDINGS_BYTES_MAX,
              "every call and every held request of one session");

/* A batch that has room has it for one transaction of this size. */
enum { TXN_BYTES_MAX = BATCH_BYTES_MAX - BATCH_BYTES_AIM - ENDINGS_BYTES_MAX - 1024 };
static_assert(TXN_BYTES_MAX > 2 * REQUEST_BYTES_MAX, "a resolved request fits");

enum {
    ROUND_RUNS_MAX = 1000,    /* put-off work done after one submit or tick */
    /* Each op by which a session or a node ends, and each node of a subtree that is read or
     * changed as a whole, as a part of a turn's SCRIPT_FUEL_MAX. */
    ENDING_FUEL = 2000,
    DROP_FUEL = 200, /* each stored result and each waiting call of a session that ends */
    WAKE_FUEL = 30,  /* each call that a write wakes */
    /* A client that moves sends all that is unanswered at once, so what is missing comes soon or
     * never: then who sent the next one must hear so, and its connection go on. */
    HELD_MS_MAX = 3000,
    CALL_PATHS_MAX = 1024,    /* paths that one call may wait for */
    CALL_ASKERS_MAX = 16,     /* connections on which one call is waited for */
    EVENT_BINDINGS_MAX = 1024, /* triggers of all recipes: a write may be compared with each */
    EVENT_BUCKETS = 64,
    EVENT_RUNS_MAX = 4096, /* of one transaction, when its fuel has not ended it before */
};

struct binding {
    struct binding *next; /* of the same bucket, by recipe, then as the recipe has them */
    struct script_binding b;
    struct bytes recipe; /* all three borrow from the bytes behind this struct */
};

/* Whom a transaction answers, and where its result is kept. */
struct asker {
    uint32_t origin;
    uint64_t tag;
    uint64_t session, seq, ack;
    uint64_t by;    /* core/access/principal.h */
    uint64_t began; /* zxid of the first commit of a call that waited before; else 0 */
};

/* The same call was asked on another connection too. Connections take turns, and after a
 * change of leaders every server sends what it has, so what comes last need not be the
 * newest, and only the client knows where it listens: all are answered. */
struct also {
    struct list link;
    struct asker asker;
};

struct parked_call {
    struct table_link link; /* of resolver.calls, while it waits */
    struct asker asker;
    struct list also;     /* of struct also */
    uint32_t also_count;  /* at most CALL_ASKERS_MAX; then the first is forgotten */
    uint64_t order;       /* rises with the first wait: woken calls run in this order */
    uint64_t deadline_ms; /* the caller's time limit; 0 = none */
    int64_t since_ms;     /* UTC: when this reign had it wait first */
    uint64_t again_ms;    /* it runs again then, whatever changes; 0 = it does not */
    struct deadline due;  /* the earlier of the two, in resolver.deadlines */
    bool waits;           /* it is in its session's lane */
    bool recorded;        /* this reign has put it into a batch */
    bool only_held;       /* it has waited only for migrations, and its function never ran */
    bool woken;
    bool has_cancel;      /* as in struct script_result */
    int withdrawn;        /* its result, once its `cancel` no longer waits for a recall; or 0 */
    struct buf sources;   /* as in struct script_call */
    bool is_queued;       /* it counts in usage->queued */
    uint32_t tries;       /* that were put off since it was woken */
    struct list by_lane, by_ready;
    struct list watches;
    struct user_usage *usage; /* charged while it waits; may be NULL */
    struct buf until_gone; /* it sleeps on while one of these paths is there; mostly empty */
    struct bytes request; /* the bytes that follow this struct */
};

/* A request that came before one with a smaller seq. */
struct held_request {
    struct asker asker;
    struct list by_lane; /* in seq order */
    struct list by_ripe; /* linked once the one before it is resolved */
    struct list by_age;
    uint64_t since_ms;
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

struct renewals {
    uint64_t at;            /* a new leader knows the sessions up to this one */
    bool loaded;            /* ... and all of them */
    struct idle_sessions before; /* until then: the marks of the reign before */
    struct buf to_mark, to_lift;
    uint64_t lifted_zxid; /* the newest transaction that lifts a mark */
};

struct resolver {
    struct scripts *scripts;
    uint64_t seed;
    struct machine *machine;
    struct quarantine *quarantine; /* may be NULL */
    bool started;
    uint64_t now_ms; /* of the step at hand */
    int64_t wall_ms;

    struct kv_overlay pending; /* resolved, not yet applied */
    uint64_t zxid;             /* the newest given out */
    uint64_t zxid_inherited;   /* the newest of earlier reigns */
    struct tree_tally tally; /* of the tree as pending shows it */
    struct tx_limits limits;
    bool full; /* nothing may make the tree larger */
    uint64_t clock_ms;       /* as time_ms below; it is clock_base_ms at clock_from_ms */
    uint64_t clock_base_ms, clock_from_ms;
    uint64_t clock_told_ms; /* of the newest batch taken */
    struct expiry *expiry;
    struct renewals renewals;
    struct list endings; /* of leases.c: sessions that are over, and have nodes left */
    struct pace {
        uint64_t zxid, began_ms; /* of their newest step */
        uint64_t until_ms;       /* the next one waits */
    } endings_pace;

    struct buf txns; /* the open batch */
    uint32_t txns_count, answers_count;
    uint64_t zxid_first;
    int64_t time_ms; /* of the open batch, or of the newest one taken */
    uint32_t origins;

    struct format_version level;  /* as pending shows it */
    uint32_t level_open; /* of the open batch: also of the change that ends a level */
    struct resolver_peers peers;

    struct permissions permissions; /* of pending */
    struct user_shares *shares; /* may be NULL */
    struct user_ledger usage;   /* of this reign */
    struct user_pace forced_ends_pace; /* of the sessions that administrators end */
    struct tx tx; /* the transaction at hand */
    struct zookeeper_write zookeeper; /* of that transaction */
    size_t triggering_op; /* the offset in tx.ops of the op whose triggers ran last */
    struct legacy_acls legacy_acls;   /* of pending */
    struct acl_upgrade acl_upgrade;
    struct subtree_prefetches prefetches; /* of pending */
    bool trying;            /* between try_begin() and try_end() */
    struct io_budget io_budget; /* of that try */
    bool gave_way;          /* some try did since resolver_prefetch_subtree() */
    uint32_t due_tries;     /* ticks in a row in which something that is due was put off */
    bool due_put_off;       /* ... as in this one */
    struct script_result out, spare; /* while event functions run: the call's own result */
    struct buf result, parts, created, message;
    int passed; /* what txn_skip_rejected() told last */
    struct buf kept, kept_source, event; /* of recipes.c, events.c */
    struct script_steps *steps; /* of all runs, while one is explained; else NULL */
    size_t own_ops; /* bytes of tx.ops that the call's own run wrote; events follow */
    struct binding *bindings[EVENT_BUCKETS + 1]; /* the last: any first part */
    size_t bindings_count;
    int64_t triggers_added; /* by the transaction at hand; negative if it removes more */
    struct timers timers;
    struct dependents *dependents; /* NULL until a put needs the index */
    struct bytes migrating;        /* the lead of the migration whose transaction is at hand */
    struct buf migration_turn;     /* the migration that ran last */
    bool migrations_behind;        /* the latest tick left them work to do */

    struct mirror_recalls mirrors;
    bool awaits_recall;         /* the current request or call is put off for a recall */
    struct list ripe_recalling; /* ripe held requests that were put off for one */
    struct buf expiry_skipped;  /* the 't' key of the last expired node that waits for one */
    struct list cleanups;       /* failed calls whose `cancel` waits for one, by `by_lane` */
    bool cleanups_wait;
    struct buf migrations_recalling; /* the leads that wait for one, as buf_put_bytes() */

    struct table lanes, watch_paths;
    struct table calls; /* that wait, by session and seq */
    struct list lanes_all;
    struct list ready; /* calls that were woken, in the order to run them */
    struct list resting; /* ... and were put off: until resolver_prefetch_subtree() is true */
    struct list paused; /* ... and whose user is paused: until resolver_turn() */
    struct list ripe;  /* helds whose turn has come */
    struct list helds; /* all, the oldest first */
    struct parked_call **woken;
    size_t woken_count, woken_cap;
    struct deadlines deadlines;
    uint64_t calls_begun; /* the next call's `order` */
    uint64_t calls_count, helds_count, runs, expiries;
    unsigned ticks; /* which kind of what is due comes first */
    uint64_t fuel; /* what scripts and endings cost in this turn */
    uint64_t work; /* nodes of whole subtrees that were read or changed in it */
    size_t kept_bytes; /* requests of waiting calls and held ones */
};

/* The current transaction needs a prefetch, has yielded or waits for a recall: nothing of it is
 * committed, and it is tried again. */
static inline bool is_put_off(const struct resolver *r)
{
    return tx_is_put_off(&r->tx) || r->awaits_recall;
}

/* open_batch.c */
void batch_times_set(struct resolver *r);
void txn_begin(struct resolver *r, uint64_t session, uint32_t ops_max);
/* Around work that can be done again later, and has been put off so many times. try_end() is
 * true when it was put off. */
void try_begin(struct resolver *r, uint32_t tries);
bool try_end(struct resolver *r);
bool try_end_due(struct resolver *r); /* of a tick, begun with r->due_tries */
/* As txn_begin(), for a caller that looks at is_put_off() before it commits. */
void txn_begin_try(struct resolver *r, uint64_t session, uint32_t ops_max);
bool txn_fits(const struct resolver *r, size_t result_len);
/* The transaction at hand ends something, and whole crowds end at once: its ops count as work
 * of the turn, so that others get theirs done between them. */
void txn_spend_ending(struct resolver *r);
/* Ends the transaction at hand: into the batch, into the pending state. It fits (CHECK). */
void txn_commit(struct resolver *r, const struct asker *a, unsigned flags,
                struct bytes result);
/* Commits with this result, whose zxid is set here. False: the result is too large or cannot be
 * stored, so the request was rejected instead. */
bool txn_answer(struct resolver *r, const struct asker *a, struct result *result);
/* Drops what the transaction wrote and commits the refusal; index -1 = of no one want. */
void txn_refuse(struct resolver *r, const struct asker *a, int code, struct bytes detail,
                int64_t index);
/* The same for a script that failed, in its own words and with its details. */
void txn_refuse_script(struct resolver *r, const struct asker *a);
/* The same, stored nowhere: for what is no answer to (session, seq) itself. */
void txn_refuse_unstored(struct resolver *r, const struct asker *a, int code,
                         struct bytes detail);
struct asker asker_unstored(const struct asker *a);
/* Commits an answer to who asks again: the result that is stored. */
void txn_repeat(struct resolver *r, const struct asker *a);

/* resolver.c */
/* What the request is, for core/machine/quarantine.h. */
struct guarded_work request_work(const struct asker *a, const struct request *q, const char *stage);
uint64_t who_asks(const struct resolver *r, const struct request *q);
int request_resolve(struct resolver *r, const struct asker *a, const struct request *q,
                    struct bytes request);

/* stored_results.c */
/* Whether the transaction at hand may store a result of `len` bytes: 0, or ERR_BUSY or
 * ERR_DISK_FULL with the cause in `why`. */
int result_admit(struct resolver *r, const struct asker *a, size_t len, char why[SHARE_WHY_MAX]);
void ack_resolve(struct resolver *r, const struct asker *a, const struct request *q);

/* auth_check.c */
/* The transaction at hand is made for this one from now on; `recipe`: by a function of it. */
void txn_ask(struct resolver *r, const struct asker *a, struct bytes recipe);
/* All that it read and wrote was allowed: asked again, for each of its ops, when nothing but the
 * server's own work is left to do. Else ERR_NOT_PERMITTED, and r->out says what it takes. From now
 * on it takes no right. */
int txn_allowed(struct resolver *r);
/* For what has no path: 0, or ERR_NOT_PERMITTED, and r->out says so. */
int principal_administers(struct resolver *r, const struct asker *a);

/* shares.c. An entry is valid until the reign ends. */
/* The entry to check this request against; NULL if no share applies to its user. */
struct user_usage *principal_usage(struct resolver *r, const struct asker *a);
/* The entry of the session's owner, who may be an administrator; NULL if it has no owner, or if
 * shares apply to no user. */
struct user_usage *session_usage(struct resolver *r, uint64_t session);

/* writes.c */
void write_resolve(struct resolver *r, const struct asker *a, const struct request *q);
/* Every want is a guard that passes; else refuses and is false. */
bool guards_pass(struct resolver *r, const struct asker *a, const struct request *q);

/* recipes.c */
/* A recipe that does not load is not stored, whoever writes it: 0, or a code with r->out's
 * message. `fuel_first` is what was spent before this request: one may cost as much as a turn,
 * and then some. */
int recipe_check(struct resolver *r, const struct want *w, uint64_t fuel_first);
/* Before the want is resolved: what it replaces goes into the history, and what the new
 * source is bound to into the index. */
int recipe_keep(struct resolver *r, const struct want *w);

/* What this want replaces goes to DIRECTORY/NAME/ZXID, where the newest ones stay. */
int version_keep(struct resolver *r, const char *directory, struct bytes name,
                 const struct want *w);

/* pinned_versions.c */
/* Whether a waiting call may need the version that was current between these zxids, or an older one. */
bool version_is_pinned(const struct resolver *r, struct bytes recipe, uint64_t from_zxid,
                       uint64_t until_zxid);

/* auth_rules.c */
/* The rules of a user are stored only when they can be read, whoever writes them: 0, or a code
 * with r->out's message. */
int rules_stored_check(struct resolver *r, const struct want *w);
/* Whether another user has the rule `like USER`. If so, it appends an explanation to `why`. */
bool rules_have_heir(struct resolver *r, struct bytes user, struct buf *why);
/* Before the want is resolved: what it replaces. */
int rules_keep(struct resolver *r, const struct want *w);

/* trigger_old_value.c */
struct before {
    const struct tx *tx;
    struct kv_overlay writes; /* by path: where in tx->ops its newest op stands */
    size_t told;              /* of all ops before this */
};
void before_begin(struct before *b, const struct tx *t);
void before_end(struct before *b);
/* The data before the op at `at`, null for none; `at` never goes back. Borrowed until the
 * transaction changes. */
struct bytes before_write(struct before *b, size_t at, struct bytes path);

/* events.c */
enum event_hearing { HEARS_ALL = 0, HEARS_JUDGES, HEARS_FOLLOWERS };
struct events {
    struct resolver *r;
    uint64_t session, seq; /* who wrote */
    struct bytes user;     /* as in struct script_call */
    uint64_t fuel;         /* left for all that one write or one end brings with it */
    unsigned runs;
    enum event_hearing hears; /* which functions are told */
};
bool event_is_told(const struct op *op);
struct op event_op_at(const struct buf *ops, size_t *at);
/* The function after `b`, or the first, that is told of a write there; NULL at the end. */
const struct binding *event_next(const struct events *e, const struct binding *b,
                                 struct bytes path);
/* What the event borrows is a copy in `room` from now on. */
void event_copy(struct buf *room, struct script_event *event);
/* Runs one function on `t`. 0, or the code with which it failed: r->out says why. */
int event_run(struct events *e, struct tx *t, const struct binding *b,
              const struct script_event *event);
/* Runs all that hear of what `t` wrote, and of what they write. */
int events_hear(struct events *e, struct tx *t);
/* What that function wrote is lost, though it ended well; r->out says why. */
void script_undone(struct resolver *r, struct bytes recipe, struct bytes function);
/* Runs the functions that are bound to what the transaction at hand wrote. 0, or the code of
 * the one that refused it, in r->out: then the transaction is to be refused by
 * txn_refuse_script(). */
int events_run(struct resolver *r, const struct asker *a);
/* trigger_on_expiry.c */
/* The same for the transaction at hand when it is an end that nobody can refuse: functions
 * that follow run, those that judge do not. SIZE_MAX: all of them. Else their budget was
 * spent after so many nodes: do the same anew with fewer, or leave the others unheard. */
size_t events_follow(struct resolver *r, enum script_cause cause, struct bytes user);

/* bindings.c */
void bindings_load(struct resolver *r);
void bindings_clear(struct resolver *r);
/* Updates the triggers and timers after these ops were committed. */
void bindings_follow(struct resolver *r, struct bytes ops);
/* 0, or ERR_OVER_QUOTA in r->out if the transaction at hand adds too many triggers. */
int bindings_admit(struct resolver *r);
/* The one after `b` whose pattern fits the path, NULL at the end; `b` NULL: the first. */
const struct binding *binding_next(struct resolver *r, const struct binding *b,
                                   struct bytes path);
/* What the recipe of that name is bound to from now on, in the tree. */
int recipe_bind(struct resolver *r, struct bytes name, struct bytes bindings);

/* leases.c */
void lease_open(struct resolver *r, const struct asker *a, const struct request *q);
void lease_close(struct resolver *r, const struct asker *a);
/* Takes over some more of the sessions that there are. */
void lease_ending_found(struct resolver *r, uint64_t id); /* by a new leader */
void leases_clear(struct resolver *r);
void leases_expire_due(struct resolver *r);
void endings_resume(struct resolver *r); /* those that wait for a recall */

/* expiring.c */
void nodes_expire_due(struct resolver *r);

/* upgrade.c */
void level_resolve(struct resolver *r, const struct asker *a, const struct request *q);

/* auth_users.c */
void user_resolve(struct resolver *r, const struct asker *a, const struct request *q);
/* A key whose answer was lost, perhaps, asked for again. False: this is something else. */
bool user_repeat(struct resolver *r, const struct asker *a, const struct request *q);

/* session_renewals.c */
void renewals_start(struct resolver *r);
void renewals_tick(struct resolver *r);
void renewals_clear(struct resolver *r);
void renewal_by_request(struct resolver *r, uint64_t session); /* before it is resolved */

/* lanes.c */
struct lane *lane_find(const struct resolver *r, uint64_t session);
struct lane *lane_make(struct resolver *r, uint64_t session);
void lane_release(struct resolver *r, struct lane *lane); /* frees it if it is empty */
/* All that the session still has here is answered with ERR_SESSION_EXPIRED. The calls whose
 * `cancel` must still run go to `orphans` (call_orphan()). */
void lane_end(struct resolver *r, uint64_t session, struct list *orphans);
bool lane_has_cancels(const struct resolver *r, uint64_t session);
void lanes_clear(struct resolver *r);
bool kept_has_room(const struct resolver *r, struct bytes request);
int held_add(struct resolver *r, const struct asker *a, struct bytes request);
void held_ripen(struct resolver *r, uint64_t session, uint64_t seq);
void held_run_first(struct resolver *r);
/* Those that have waited too long for the one before them are to be sent again. */
void helds_time_out(struct resolver *r);

/* calls.c */
void call_due_changed(struct resolver *r,
                      struct parked_call *c); /* deadline_ms or again_ms */
int call_start(struct resolver *r, const struct asker *a, struct bytes request);
/* The call that waits will answer this one too. False: it does not wait here. */
bool call_attach(struct resolver *r, const struct asker *a);
/* All who asked are answered with this, which is stored nowhere. */
void call_refuse_all(struct resolver *r, const struct parked_call *c, int code);
void call_cancel(struct resolver *r, const struct asker *a, uint64_t target_seq);
/* Withdraws the waiting call that has the asker's seq. */
void call_abandon(struct resolver *r, const struct asker *a);
/* Begins a transaction with the `cancel` of a call that was withdrawn during a migration. */
void call_run_deferred_cancel(struct resolver *r, const struct asker *a, struct bytes request);
/* Makes a call wait like `saved`, whose pointers mean nothing, without running it: wait_probe.c. */
struct parked_call *call_repark(struct resolver *r, const struct parked_call *saved,
                                struct bytes request);
void call_run_first(struct resolver *r);
void calls_time_out(struct resolver *r);
/* Takes it out of everything and frees it; its lane may be empty then. */
void call_drop(struct resolver *r, struct parked_call *c);
/* Moves a call of an ending session from its lane to `orphans`, by its `by_lane`. It counts against
 * the limits on waiting calls until call_orphan_end(), which runs its `cancel` if `cancels`. */
void call_orphan(struct resolver *r, struct parked_call *c, struct list *orphans);
/* False: the `cancel` waits for a recall, and the call stays in the list. */
bool call_orphan_end(struct resolver *r, struct list *orphans, bool cancels);
void cleanups_run(struct resolver *r);

/* watches.c */
void watches_set(struct resolver *r, struct parked_call *c, struct bytes paths, bool until_gone);
void watches_drop(struct resolver *r, struct parked_call *c);
/* It waits for nothing any more, and is run in its turn. */
void call_ready(struct resolver *r, struct parked_call *c);
/* The calls that wait for what these ops change become ready. */
void watches_wake(struct resolver *r, struct bytes ops);

/* What the call waits for, each as buf_put_bytes(). */
void watches_list(const struct parked_call *c, struct buf *paths);
/* The same, as watches_set() takes them. */
void watches_save(const struct parked_call *c, struct buf *paths);
/* The names of the calls that these ops would wake, the same; nobody is woken. */
void watches_would_wake(struct resolver *r, struct bytes ops, struct buf *names);

#endif
