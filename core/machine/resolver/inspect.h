/* inspect.h -- inspects the resolver: which calls are waiting, and what a call would do.
 * These functions change nothing, and must be called between requests. */
#ifndef CORE_MACHINE_RESOLVER_INSPECT_H
#define CORE_MACHINE_RESOLVER_INSPECT_H

#include "core/machine/query.h"
#include "core/machine/resolver/resolver.h"

/* A call that waits at this leader. Borrowed for the call of `each`. */
struct waiting_call {
    struct bytes recipe, function, args;
    uint64_t session, seq;
    int64_t since_ms; /* UTC: when it began to wait at this leader */
    uint64_t version; /* zxid of the recipe source that it runs; 0: built-in */
    bool replaced;    /* that source is no longer the newest */
    struct buf paths; /* what it waits for, each as buf_put_bytes() */
};
typedef void (*waiting_fn)(void *ctx, const struct waiting_call *call);
/* In the order in which they began to wait, within each session. */
void resolver_each_waiting(struct resolver *r, waiting_fn each, void *ctx);

/* What a call would do if it arrived now from a new session, including the effects of
 * triggers. It contains only what query.by may see (../recipe_viewer.h). The owner of a recipe
 * can also explain its private functions. */
struct explained {
    struct result
        result; /* value, or code, message and details; borrowed until the next run */
    struct script_steps steps;
    bool waits;
    uint64_t within_ms;
    struct buf paths; /* WAIT: for these, each as buf_put_bytes() */
    struct buf ops;   /* what it would write: op.h */
    /* "recipe.function" of each call that it would wake, encoded like `paths`. */
    struct buf woken;
    uint64_t fuel;
};
/* `out` must be zeroed, and released with explained_fini(). A follower uses the applied
 * state and reports no woken calls. Returns false if the run yielded, as in
 * queries_run(). */
bool resolver_explain(struct resolver *r, const struct query *query, struct explained *out);
void explained_fini(struct explained *e);

#endif
