/* state.h -- what every subject of the resolver builds on: the pending state, the current
 * transaction and the open batch. The state of each subject is opaque here. ../README.md has the
 * order of the subjects. */
#ifndef CORE_RESOLVER_TXN_STATE_H
#define CORE_RESOLVER_TXN_STATE_H

#include "core/access/permissions.h"
#include "core/base/backlog.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/request.h"
#include "core/resolver/background.h"
#include "core/resolver/expiring.h"
#include "core/resolver/resolver.h"
#include "core/resolver/txn/work.h"
#include "core/machine/result.h"
#include "core/session/session.h"

/* txn_fits() is the one check of these sizes. A batch that holds less than BATCH_START_MAX has room
 * for any transaction. Its last BATCH_RESERVE bytes are for the few small answers that follow one. */
enum {
    TXN_BYTES_MAX = TX_BYTES_MAX, /* of the ops, and of the result unless it is small */
    TXN_RESULT_BYTES_MAX = (11 << 18) - 1024,
    TXN_SMALL_BYTES_MAX = 2048,
    BATCH_START_MAX = 2 * BATCH_BYTES_AIM,
    BATCH_RESERVE = 128 << 10,
};
static_assert(BATCH_START_MAX + TXN_BYTES_MAX + 2 * BATCH_RESERVE <= BATCH_BYTES_MAX,
              "a batch that has room takes any transaction");

enum {
    WORK_FUEL =
        2000, /* of one unit of `tx.work`, where it counts against a budget of fuel */
    /* Comparisons of paths with the patterns of triggers, for one transaction: near 40 ms. */
    MATCH_STEPS_MAX = 12000000,
    MATCH_STEPS_OF_A_FUEL = 4,
};

/* Whom a transaction answers, and where its result is kept. */
struct asker {
    uint32_t origin;
    uint64_t tag;
    uint64_t session, seq, ack;
    uint64_t by;    /* core/access/principal.h */
    uint64_t began; /* zxid of the first commit of a call that waited before; else 0 */
};

struct parked_call;

/* The only calls from a subject to a later one. resolver.c provides them. */
struct resolver_hooks {
    /* After a transaction has reached the pending state. */
    void (*committed)(struct resolver *r, const struct txn *t);
    /* After a recall of mirror leases, for what waited for one and is no `struct work_item`. */
    void (*recalled)(struct resolver *r);
    /* Resolves a held request whose turn has come. Returns 0, or why it was not taken. */
    int (*resolve)(struct resolver *r, const struct asker *a, const struct request *q,
                   struct bytes request);
    /* Every want of a call is a guard that passes. Otherwise the call is rejected. */
    bool (*guards_pass)(struct resolver *r, const struct asker *a, const struct request *q);
    /* A function that declares a grant has committed its result, which is in r->out. */
    void (*granted)(struct resolver *r, const struct parked_call *c,
                    const struct request *q);
    void (*wait_abandoned)(struct resolver *r,
                           const struct parked_call *c); /* for a grant */
    uint32_t (*waiting_calls)(const struct resolver *r, uint64_t session);
};

/* An error that is not committed yet, because the cleanup of its call must come first. */
struct withheld_error {
    bool is_skipped; /* by txn_skip_rejected(): the client may send the same seq again */
    int code;
    int64_t index;
    struct buf detail, value;
};

/* Where the search for users who inherit from a deleted one has paused (auth_rules.c). */
struct heir_search {
    uint64_t request, access_zxid, paused_ms;
    uint64_t steps;                  /* since a search last ended */
    char after[ACCESS_NAME_MAX + 1]; /* empty: none has */
};

struct resolver {
    struct mirror_recalls *mirrors;
    struct triggers *triggers;
    struct calls *calls;
    struct locks *locks;
    struct sessions *sessions;
    struct deployments *deployments;
    struct acl_upgrade *acl_upgrade;
    const struct resolver_hooks *hooks;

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
    struct tree_tally tally;   /* of the tree as pending shows it */
    struct tx_limits limits;
    bool full;              /* nothing may make the tree larger */
    uint64_t reserve_bytes; /* what has been added to the full disk: see struct tx */
    uint64_t clock_ms;      /* as time_ms below; it is clock_base_ms at clock_from_ms */
    uint64_t clock_base_ms, clock_from_ms;
    uint64_t clock_told_ms; /* of the newest batch taken */
    struct background background;

    struct buf txns;   /* the open batch */
    struct buf header; /* work space for its header */
    uint32_t txns_count, answers_count;
    uint64_t zxid_first;
    int64_t time_ms; /* of the open batch, or of the newest one taken */
    uint32_t origins;

    struct format_version level; /* as pending shows it */
    struct resolver_peers peers;

    struct permissions permissions;   /* of pending */
    struct user_shares *shares;       /* may be NULL */
    struct user_ledger usage;         /* of this reign */
    struct user_ledger foreign_usage; /* call_account() */
    struct scheduler *scheduler;
    bool owns_scheduler;
    struct user_usage *step_user;
    struct work_lists work_lists;
    bool holds_background, is_interrupted; /* of resolver_run() */
    size_t unflushed_bytes_max;
    bool withholds_error; /* a refusal goes to `withheld` instead of the batch */
    struct withheld_error withheld;
    struct tx tx;                      /* the transaction at hand */
    struct zookeeper_write *zookeeper; /* of that transaction */
    size_t triggering_op; /* the offset in tx.ops of the op whose triggers ran last */
    struct subtree_prefetches prefetches; /* of pending */
    bool trying;                          /* between try_begin() and try_end() */
    struct io_budget io_budget;           /* of that try */
    bool gave_way;                   /* some try did since resolver_prefetch_subtree() */
    struct script_result out, spare; /* while event functions run: the call's own result */
    struct buf result, parts, created, message;
    int passed;                   /* what txn_skip_rejected() told last */
    struct buf kept, kept_source; /* work space for paths and sources */
    struct script_steps *steps;   /* of all runs, while one is explained; else NULL */
    size_t own_ops;       /* bytes of tx.ops that the call's own run wrote; events follow */
    uint32_t name_pauses; /* consecutive ones of pending_next_name() */
    uint64_t match_steps; /* that binding_next() took for the transaction at hand */
    int64_t triggers_added;   /* by the transaction at hand; negative if it removes more */
    bool has_counted_recipes; /* it has: see deployments.counted */
    uint32_t quick_checks;    /* of sources: see deployment/slow_checks.c */
    struct heir_search heir_search;
    struct bytes migrating; /* the lead of the migration whose transaction is at hand */
    bool cancelling;        /* the triggers of a `cancel` function are running */

    bool awaits_recall; /* the current request or call is put off for a recall */
    struct expiring expiring;
    uint32_t container_delay_ms;

    uint64_t turn;          /* counts the calls of resolver_turn() */
    uint64_t calls_visited; /* in this turn, to find the versions that they use */
    /* Running totals. A limit on one transaction counts their growth. */
    uint64_t runs, fuel;   /* of scripts */
    uint64_t work;         /* `tx.work`: nodes of whole subtrees, and compiled sources */
    uint64_t estimated_us; /* of steps and changes: resolver_estimated_us() */
    struct backlog
        unapplied; /* the cost of the transactions that are not applied yet, by zxid */
    uint64_t batch_cost; /* of applying the open batch */
    uint64_t slow_zxid;  /* see resolver_apply_is_slow() */
};

static inline void set_time(struct resolver *r, struct resolver_time time)
{
    r->now_ms = time.now_ms;
    r->wall_ms = time.wall_ms;
}

/* The current transaction needs a prefetch, has yielded or waits for a recall: nothing of it is
 * committed, and it is tried again. */
static inline bool is_put_off(const struct resolver *r)
{
    return tx_is_put_off(&r->tx) || r->awaits_recall;
}

static inline uint64_t resolver_fuel(const struct resolver *r)
{
    return r->fuel + r->work * WORK_FUEL;
}

/* Before a request or an item of work. `user` may be NULL. */
static inline void resolver_begin_step(struct resolver *r, struct user_usage *user)
{
    r->step_user = user;
    work_estimate(r, 1, 0);
    r->prefetches.user = (uintptr_t) user;
}

/* write_gate.c */
void write_gate_update(struct resolver *r);
/* For the transaction at hand, once it has reached the pending state. */
void write_gate_charge(struct resolver *r, uint64_t cells, uint64_t bytes);
bool write_gate_flush_is_behind(const struct resolver *r);

/* open_batch.c */
void batch_times_set(struct resolver *r);
void txn_begin(struct resolver *r, uint64_t session, uint32_t ops_max);
/* Around work that can be done again later, and has been put off so many times. try_end() is
 * true when it was put off. */
void try_begin(struct resolver *r, uint32_t tries);
bool try_end(struct resolver *r);
/* As txn_begin(), for a caller that looks at is_put_off() before it commits. */
void txn_begin_try(struct resolver *r, uint64_t session, uint32_t ops_max);
bool txn_fits(const struct resolver *r, size_t result_len);
struct bytes txn_why_too_large(const struct resolver *r);
bool batch_has_room(const struct resolver *r); /* for any transaction */
/* Ends the transaction at hand: into the batch, into the pending state. ERR_TOO_LARGE: it does not
 * fit, and nothing has changed. A caller that has asked txn_fits(), or has no ops, need not look. */
int txn_commit(struct resolver *r, const struct asker *a, unsigned flags,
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
/* True: `withholds_error` is set, and the error is now in r->withheld. */
bool txn_withhold(struct resolver *r, const struct result *error, struct bytes detail,
                  bool is_skipped);
void txn_refuse_withheld(struct resolver *r, const struct asker *a);
struct asker asker_unstored(const struct asker *a);
/* Commits an answer to who asks again: the result that is stored. */
void txn_repeat(struct resolver *r, const struct asker *a);
/* What the request is, for core/machine/quarantine.h. */
struct guarded_work request_work(const struct asker *a, const struct request *q,
                                 const char *stage);

/* stored_results.c */
/* Whether the transaction at hand may store a result of `len` bytes: 0, or ERR_BUSY or
 * ERR_DISK_FULL with the cause in `why`. */
int result_admit(struct resolver *r, const struct asker *a, size_t len,
                 char why[SHARE_WHY_MAX]);
/* Whether only other sessions' results, which their clients can acknowledge, leave no room for it. */
bool result_awaits_room(struct resolver *r, const struct asker *a, size_t len);
/* Call before a numbered request is resolved. Lowers a->ack to what one transaction can drop: the
 * client's next request repeats the rest. True: the results are still being read from disk, so this
 * attempt must end without a change. */
bool results_give_way(struct resolver *r, const struct session *s, struct asker *a);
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

#endif
