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
#include "core/resolver/resolver.h"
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
    /* Each op by which a session or a node ends, and each node of a subtree that is read or
     * changed as a whole, as a part of a turn's SCRIPT_FUEL_MAX. */
    ENDING_FUEL = 2000,
    CALL_VISIT_FUEL = 2, /* for each waiting call that a search passes */
    /* Comparisons of paths with the patterns of triggers, for one transaction: near 40 ms. */
    MATCH_STEPS_MAX = 12000000,
    MATCH_STEPS_OF_A_FUEL = 4,
    /* More count as a run of a script, so that the expiry of such nodes is paced like a trigger. */
    MATCH_STEPS_SLOW = MATCH_STEPS_MAX / 16,
    BYPASS_LEVELS = 3,
    BYPASS_PLACES = 256,
};

/* Whom a transaction answers, and where its result is kept. */
struct asker {
    uint32_t origin;
    uint64_t tag;
    uint64_t session, seq, ack;
    uint64_t by;    /* core/access/principal.h */
    uint64_t began; /* zxid of the first commit of a call that waited before; else 0 */
};

/* The only calls from a subject to a later one. resolver.c provides them. */
struct resolver_hooks {
    /* After a transaction has reached the pending state. */
    void (*committed)(struct resolver *r, const struct txn *t);
    /* After a recall of mirror leases: all work that waited for one may try again. */
    void (*recalled)(struct resolver *r);
    /* Resolves a held request whose turn has come. Returns 0, or why it was not taken. */
    int (*resolve)(struct resolver *r, const struct asker *a, const struct request *q,
                   struct bytes request);
    /* Every want of a call is a guard that passes. Otherwise the call is rejected. */
    bool (*guards_pass)(struct resolver *r, const struct asker *a, const struct request *q);
    uint32_t (*waiting_calls)(const struct resolver *r, uint64_t session);
};

/* The queues of work that no user pays for. */
enum unpaced_kind {
    UNPACED_REQUESTS,
    UNPACED_WOKEN,
    UNPACED_TIMERS,
    UNPACED_RETRIES, /* of timers */
    UNPACED_SESSION_ENDS,
    UNPACED_EXPIRIES,
    UNPACED_OVERTAKING, /* expiries without triggers, while the others are paused */
    UNPACED_BYPASSING,  /* expiries with triggers, ahead of their turn */
    UNPACED_MIGRATIONS,
    UNPACED_KINDS,
};

/* The searches for nodes that may expire ahead of their turn: expiring_ahead.c. */
enum search_kind {
    SEARCH_PLAIN,          /* any that fire no triggers */
    SEARCH_QUIET,          /* those of them in quiet directories */
    SEARCH_QUIET_TRIGGERS, /* the other nodes in quiet directories */
    SEARCH_KINDS,
};

struct expiry_search {
    struct buf at; /* the last 't' key that it has looked at */
    struct buf
        recalled; /* keys before `at` that wait for a recall, each as buf_put_bytes() */
    struct buf resumed;      /* the same, after the recall */
    bool is_retrying;        /* `resumed` and new keys take turns */
    uint64_t rests_ms;       /* until then, after slow work */
    uint64_t window_ends_ms; /* when `directories` start again */
    struct bypass_directory {
        uint64_t hash, fuel; /* of its path; spent below it */
    } directories[BYPASS_LEVELS][BYPASS_PLACES];
};

enum due_kind { DUE_EXPIRY, DUE_OVERTAKING, DUE_SESSION_END, DUE_MIGRATION };
enum { DUE_TRIES_PLACES = 64, DUE_TRIES_SHARED_MS = 5000 };

/* How often an item of a tick's work was put off in a row. Its budget grows with that count, so other
 * items must not reset it. Items that have one place at the same time share the first one's count. */
struct due_tries {
    uint64_t item, at_ms; /* of the last try that was put off */
    uint32_t count;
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
    bool full;                       /* nothing may make the tree larger */
    struct user_usage *payer;        /* of the work at hand (pacing.h), or NULL */
    struct full_account unpaid_full; /* of work without a payer */
    uint64_t full_tree_bytes;        /* the tree's net growth on a full disk */
    uint64_t clock_ms; /* as time_ms below; it is clock_base_ms at clock_from_ms */
    uint64_t clock_base_ms, clock_from_ms;
    uint64_t clock_told_ms; /* of the newest batch taken */
    struct background background;

    struct buf txns; /* the open batch */
    uint32_t txns_count, answers_count;
    uint64_t zxid_first;
    int64_t time_ms; /* of the open batch, or of the newest one taken */
    uint32_t origins;

    struct format_version level; /* as pending shows it */
    struct resolver_peers peers;

    struct permissions permissions;    /* of pending */
    struct user_shares *shares;        /* may be NULL */
    struct user_ledger usage;          /* of this reign */
    struct user_ledger foreign_usage;  /* call_account() */
    struct user_pace forced_ends_pace; /* of the sessions that administrators end */
    bool was_paced;                    /* some work of the current kind had to pause */
    struct user_pace retries_pace;     /* of the failed and slow timers without an owner */
    struct user_pace expiries_pace; /* of the ticks in which triggers made expiries slow */
    size_t unflushed_bytes_max;
    uint64_t unflushed_round;
    uint64_t changed_cells; /* so far, including the dropped results that `pending` omits */
    struct unflushed unflushed_of[UNPACED_KINDS];
    struct large_changes large_expiries, large_timers; /* of no user */
    struct tx tx;                                      /* the transaction at hand */
    struct zookeeper_write *zookeeper;                 /* of that transaction */
    size_t triggering_op; /* the offset in tx.ops of the op whose triggers ran last */
    struct subtree_prefetches prefetches; /* of pending */
    bool trying;                          /* between try_begin() and try_end() */
    struct io_budget io_budget;           /* of that try */
    bool gave_way; /* some try did since resolver_prefetch_subtree() */
    struct due_tries due_tries[DUE_TRIES_PLACES];
    uint64_t due_item;               /* of try_begin_due(), or 0 */
    bool due_put_off;                /* some work was put off in this tick */
    struct script_result out, spare; /* while event functions run: the call's own result */
    struct buf result, parts, created, message;
    int passed;                   /* what txn_skip_rejected() told last */
    struct buf kept, kept_source; /* work space for paths and sources */
    struct script_steps *steps;   /* of all runs, while one is explained; else NULL */
    size_t own_ops;       /* bytes of tx.ops that the call's own run wrote; events follow */
    uint32_t name_pauses; /* consecutive ones of pending_next_name() */
    uint64_t foreign_runs;    /* of triggers whose owner did not cause them */
    uint64_t match_steps;     /* that binding_next() took for the transaction at hand */
    int64_t triggers_added;   /* by the transaction at hand; negative if it removes more */
    bool has_counted_recipes; /* it has: see deployments.counted */
    uint32_t quick_checks;    /* of sources: see deployment/slow_checks.c */
    struct heir_search heir_search;
    struct bytes migrating; /* the lead of the migration whose transaction is at hand */
    bool cancelling;        /* the triggers of a `cancel` function are running */

    bool awaits_recall;        /* the current request or call is put off for a recall */
    struct buf expiry_skipped; /* the 't' key of the last expired node that was skipped */
    uint64_t expiry_retry_ms;  /* when to go back to those that failed; 0: none did */
    struct expiry_search searches[SEARCH_KINDS];
    /* After slow triggers of the queue or of a search, neither fires more until then. */
    uint64_t slow_expiries_rest_ms;
    bool had_long_turn;    /* since the last tick without a gap: pacing_leaves_gap() */
    uint64_t gap_until_ms; /* 0: there is none */
    struct {
        uint64_t owner;
        uint32_t cpu_ms;
    } slow_triggers;           /* of this turn: pacing_note_trigger() */
    bool expiry_awaits_recall; /* the last one that was tried */
    uint32_t container_delay_ms;
    struct buf expiry_hastened; /* the last 't' key that was checked for that delay */

    uint64_t runs;          /* of scripts */
    unsigned first_kind;    /* of the next tick's work */
    uint64_t turn;          /* counts the calls of resolver_turn() */
    uint64_t fuel;          /* what scripts and endings cost in this turn */
    uint64_t calls_visited; /* in this turn, to find the versions that they use */
    uint32_t cpu_ms;        /* of the requests in this turn, as sampled by a coarse clock */
    uint64_t work;          /* nodes of whole subtrees that were read or changed in it */
    bool is_ticking;        /* inside resolver_tick() */
    uint64_t tick_began_us; /* measured by kv_waited_us() */
    bool has_plain_backlog, has_timers_backlog; /* see resolver_stats */
    /* The cost of the transactions that are not applied yet, by zxid: of requests, and of ticks. */
    struct backlog unapplied, unapplied_own;
    uint64_t batch_cost; /* of applying the open batch */
    uint64_t slow_zxid;  /* see resolver_apply_is_slow() */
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
/* The same for the work of a tick. The resolver counts the tries of the item with this name and kind. */
void try_begin_due(struct resolver *r, enum due_kind kind, struct bytes name);
bool try_end_due(struct resolver *r); /* may also follow try_begin() */
/* As txn_begin(), for a caller that looks at is_put_off() before it commits. */
void txn_begin_try(struct resolver *r, uint64_t session, uint32_t ops_max);
bool txn_fits(const struct resolver *r, size_t result_len);
struct bytes txn_why_too_large(const struct resolver *r);
bool batch_has_room(const struct resolver *r);       /* for any transaction */
bool tick_has_waited_long(const struct resolver *r); /* for the disk; it has no room then */
/* The transaction at hand ends something, and whole crowds end at once: its ops count as work
 * of the turn, so that others get theirs done between them. */
void txn_spend_ending(struct resolver *r);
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
