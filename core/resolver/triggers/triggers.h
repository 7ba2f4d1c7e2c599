/* triggers.h -- recipe functions that run when a node changes, or at a certain time (timers.h). */
#ifndef CORE_RESOLVER_TRIGGERS_TRIGGERS_H
#define CORE_RESOLVER_TRIGGERS_TRIGGERS_H

#include "core/access/owner.h"
#include "core/resolver/mirrors/mirrors.h"
#include "core/resolver/triggers/timers.h"
#include "core/resolver/txn/state.h"

#define MIGRATION_PLACEHOLDER "-" /* a trigger that does nothing: migration_triggers.c */

enum {
    EVENT_BINDINGS_MAX =
        1024, /* triggers of all recipes: a write may be compared with each */
    EVENT_BUCKETS = 64,
    EVENT_RUNS_MAX = 4096, /* of one transaction, when its fuel has not ended it before */
    LOADED_RECIPES_MAX = 1024, /* by a new leader in one turn: about 10 ms */
};

/* Timers and migrations leave it at 0, because a built-in recipe has no stored source. */
enum source_state { SOURCE_EXISTS = 0, SOURCE_UNKNOWN, SOURCE_MISSING };

struct binding {
    struct binding *next; /* of the same bucket, by recipe, then as the recipe has them */
    struct script_binding b;
    enum source_state source; /* see binding_has_source() */
    size_t literal_len;       /* of the pattern, before its first star */
    struct recipe_owner owner;
    uint64_t covered_at;     /* 1 + the access_zxid at which `is_covered` was computed */
    bool is_covered;         /* the owner's rules cover the pattern */
    uint64_t next_report_ms; /* before this, it is not reported as skipped again */
    struct bytes recipe;     /* all three borrow from the bytes behind this struct */
};

struct bindings_loader {
    enum { LOADING_DONE = 0, LOADING_RECIPES, LOADING_QUEUES } phase;
    struct buf name;   /* that was loaded last */
    size_t bytes_read; /* of sources */
};

struct triggers {
    struct bindings_loader loader;
    struct binding *bindings[EVENT_BUCKETS + 1]; /* the last: any first part */
    /* What each bucket got last, or NULL. A load adds in order, so it searches from there. */
    struct binding *newest[EVENT_BUCKETS + 1];
    size_t bindings_count;
    struct timers timers;
    uint64_t
        retry_ms; /* when to retry the failed cleanups (deferred.h); 0: there are none */
    struct buf event; /* a copy of what the current event borrows */
    struct buf path;  /* work space */
    /* Of the current transaction. */
    struct txn_counter added; /* triggers; negative if it removes more */
    size_t triggering_op;     /* the offset in tx.ops of the op whose triggers ran last */
    bool cannot_wait;         /* the triggers of a `cancel` function are running */
};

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
    char userless[ACCESS_NAME_MAX +
                  2]; /* `user` borrows it if the work has none: "@OWNER" */
    uint64_t fuel;    /* left for all that one write or one end brings with it */
    unsigned runs;
    uint32_t began_cpu_ms;    /* of the first run */
    enum event_hearing hears; /* which functions are told */
    bool follows_expiry;      /* then all chains of triggers share DEADLINE_OF_RUNS */
    bool cannot_wait;         /* as in struct script_call */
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
 * spent after so many nodes: do the same anew with fewer if `may_shrink`; otherwise the others
 * stay unheard, which is logged. */
size_t events_follow(struct resolver *r, enum script_cause cause, struct bytes user,
                     bool may_shrink);
/* The same for the ops from the offset `from` on, without shrinking. */
void events_follow_from(struct resolver *r, enum script_cause cause, struct bytes user,
                        size_t from);

/* matching.c */
/* The one after `b` whose pattern fits the path, NULL at the end; `b` NULL: the first. Also NULL
 * once r->match_steps exceeds MATCH_STEPS_MAX, after which the transaction does not fit. It passes
 * over the triggers whose owner may not see the path, unless they must reject the write (O2). */
const struct binding *binding_next(struct resolver *r, const struct binding *b,
                                   struct bytes path, enum event_hearing hears);
struct binding **bindings_bucket(struct resolver *r, struct bytes path);
size_t pattern_literal_len(struct bytes pattern);

/* bindings.c */
struct triggers *triggers_new(void);
void triggers_free(struct triggers *t); /* after bindings_clear() */
/* Loads the triggers, and on a leader the timers, in steps. No node may be written until
 * bindings_load_some() has returned true. */
void bindings_load_begin(struct resolver *r);
bool bindings_load_some(struct resolver *r);

static inline bool bindings_are_loaded(const struct resolver *r)
{
    return r->triggers->loader.phase == LOADING_DONE;
}

void bindings_clear(struct resolver *r);
/* Updates the triggers and timers after these ops were committed. */
void bindings_follow(struct resolver *r, struct bytes ops);
/* 0, or ERR_OVER_QUOTA in r->out if the transaction at hand adds too many triggers.
 * ERR_PENDING if the attempt gave way. */
int bindings_admit(struct resolver *r);
/* False if the recipe's source is gone, and `b` must not run. It may read the source, so ask only
 * about a trigger that would run next. */
bool binding_has_source(struct resolver *r, const struct binding *b);
/* The entries in the data of a node of SCRIPT_EVENTS: all, or those that watch nodes. */
int64_t bindings_count(struct bytes bindings);
int64_t bindings_count_triggers(struct bytes bindings);
/* What the recipe of that name is bound to from now on, in the tree. */
int recipe_bind(struct resolver *r, struct bytes name, struct bytes bindings);

#endif
