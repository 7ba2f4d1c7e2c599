/* state.h -- `struct resolver`: the state that all subjects share, and one member for each subject.
 * The shared state is the pending state, the current transaction and the open batch. A field that only
 * one subject needs belongs in that subject's struct. ../README.md has the order of the subjects. */
#ifndef CORE_RESOLVER_TXN_STATE_H
#define CORE_RESOLVER_TXN_STATE_H

#include "core/access/permissions.h"
#include "core/base/backlog.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/machine/request.h"
#include "core/resolver/txn/background.h"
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
    /* The conditions of a call pass. Otherwise the call is rejected. */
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
    bool is_enabled; /* a rejection is stored here instead of in the batch */
    bool is_skipped; /* by txn_skip_rejected(): the client may send the same seq again */
    int code;
    int64_t index;
    struct buf detail, value;
};

/* The transactions that the next resolver_take() returns. */
struct open_batch {
    struct buf txns;
    struct buf header; /* work space */
    uint32_t txns_count, answers_count;
    uint32_t origins;
    uint64_t zxid_first;
    int64_t time_ms; /* UTC; while the batch is empty, it may be that of the previous one */
    uint64_t cost;   /* of applying it */
    uint64_t slow_zxid; /* see resolver_apply_is_slow() */
};

/* The service clock (core/machine/service_clock.h), which advances when a batch begins. */
struct leader_clock {
    uint64_t ms;
    uint64_t base_ms, from_ms; /* the clock read `base_ms` when `now_ms` was `from_ms` */
    uint64_t told_ms;          /* in the newest batch taken */
};

/* Work between try_begin() and try_end(), which can be put off. */
struct leader_attempt {
    bool is_active;
    bool awaits_recall; /* it is put off for a recall of mirror leases */
    struct io_budget io_budget;
    bool retry_is_due; /* of earlier attempts: resolver_prefetch_subtree() resumes them */
};

/* write_gate.c */
struct write_gate {
    size_t unflushed_bytes_max;
    struct backlog unapplied; /* the cost of the transactions not yet applied, by zxid */
};

/* What each user holds in this term: shares.h. */
struct leader_ledgers {
    struct user_ledger usage;
    struct user_ledger foreign_usage; /* call_account() */
};

struct resolver {
    /* The subjects. Each creates, clears and frees its own state. */
    struct mirror_recalls *mirrors;
    struct triggers *triggers;
    struct expiring *expiring;
    struct calls *calls;
    struct locks *locks;
    struct sessions *sessions;
    struct deployments *deployments;
    struct auth_rules *rules;
    struct zookeeper_write *zookeeper;
    struct acl_upgrade *acl_upgrade;
    struct resolver_peers peers; /* upgrade.c */
    const struct resolver_hooks *hooks;

    /* From resolver_new(). */
    struct machine *machine;
    struct scripts *scripts;
    struct scheduler *scheduler;
    struct quarantine *quarantine; /* may be NULL */
    struct user_shares *shares;    /* may be NULL */
    struct tx_limits limits;
    uint64_t seed;

    /* The current term and step. */
    bool started;
    uint64_t turn; /* counts the calls of resolver_turn() */
    uint64_t now_ms;
    int64_t wall_ms;
    struct leader_clock clock;
    struct leader_stage stage;
    struct leader_attempt attempt;
    struct leader_ledgers ledgers;
    struct background background;
    struct write_gate gate;
    struct open_batch batch;

    /* The pending state, and what is derived from it. */
    struct kv_overlay pending; /* resolved, not yet applied */
    uint64_t zxid;             /* the newest given out */
    uint64_t zxid_inherited;   /* the newest of earlier terms */
    struct tree_tally tally;
    struct format_version level;
    struct permissions permissions;
    struct subtree_prefetches prefetches;
    uint32_t name_pauses;   /* consecutive ones of pending_next_name() */
    bool full;              /* nothing may make the tree larger */
    uint64_t reserve_bytes; /* what has been added to the full disk: see struct tx */

    /* The current transaction. */
    struct tx tx;
    uint64_t txn_number;      /* counts the calls of txn_begin() */
    uint64_t match_steps;     /* of binding_next(); txn_fits() limits them */
    struct script_result out; /* of the latest script, or why a check has failed */
    struct buf result, parts, created, message; /* work space */
    struct withheld_error withheld;
    int passed;                 /* the latest error of txn_skip_rejected() */
    struct script_steps *steps; /* of all runs, while one is explained; else NULL */
    struct bytes migrating;     /* the lead of the migration that it belongs to */

    /* Running totals. A limit on one transaction counts their growth. */
    uint64_t runs, fuel; /* of scripts */
    uint64_t work;       /* `tx.work`: nodes of whole subtrees, and compiled sources */
};

/* A subject's count for the current transaction. */
struct txn_counter {
    uint64_t txn_number;
    int64_t value;
};

/* The value is 0 again after each txn_begin(). */
static inline int64_t *txn_counter(const struct resolver *r, struct txn_counter *c)
{
    if (c->txn_number != r->txn_number) *c = (struct txn_counter){ r->txn_number, 0 };
    return &c->value;
}

static inline void set_time(struct resolver *r, struct resolver_time time)
{
    r->now_ms = time.now_ms;
    r->wall_ms = time.wall_ms;
}

/* The current transaction needs a prefetch, has yielded or waits for a recall: nothing of it is
 * committed, and it is tried again. */
static inline bool is_put_off(const struct resolver *r)
{
    return tx_is_put_off(&r->tx) || r->attempt.awaits_recall;
}

static inline uint64_t resolver_fuel(const struct resolver *r)
{
    return r->fuel + r->work * WORK_FUEL;
}

/* Before a request or an item of work. `user` may be NULL. */
static inline void resolver_begin_step(struct resolver *r, struct user_usage *user)
{
    r->stage.step_user = user;
    work_estimate(r, 1, 0);
    r->prefetches.user = (uintptr_t) user;
}

/* state.c: the shared state. It is set up before the subjects, and cleared and freed after them. */
void shared_state_init(struct resolver *r, const struct resolver_config *config,
                       struct machine *m);
void shared_state_start(struct resolver *r, uint64_t now_ms); /* when the term begins */
void shared_state_clear(struct resolver *r);                  /* when it ends */
void shared_state_fini(struct resolver *r);
void script_result_fini(struct script_result *out);

/* write_gate.c */
void write_gate_update(struct resolver *r);
/* For the transaction at hand, once it has reached the pending state. */
void write_gate_charge(struct resolver *r, uint64_t cells, uint64_t bytes);
bool write_gate_flush_is_behind(const struct resolver *r);

/* open_batch.c */
void batch_clear(struct open_batch *b);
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
/* True: r->withheld is enabled, and now holds the error. */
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
