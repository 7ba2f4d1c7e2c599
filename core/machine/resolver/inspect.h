/* inspect.h -- the resolver looked into: which calls wait, and what a call would do.
 * Changes nothing, and is asked between two requests. */
#ifndef CORE_MACHINE_RESOLVER_INSPECT_H
#define CORE_MACHINE_RESOLVER_INSPECT_H

#include "core/machine/query.h"
#include "core/machine/resolver/resolver.h"

/* A call that waits at this leader. Borrowed for the call of `each`. */
struct waiting_call {
    struct bytes recipe, function, args;
    uint64_t session, seq;
    int64_t since_ms; /* UTC: since when this leader has had it wait */
    uint64_t version; /* zxid of the recipe's source that it runs; 0: a shipped one */
    bool replaced;    /* ... which is not the newest any more */
    struct buf paths; /* what it waits for, each as buf_put_bytes() */
};
typedef void (*waiting_fn)(void *ctx, const struct waiting_call *call);
/* In the order in which they began to wait, within each session. */
void resolver_each_waiting(struct resolver *r, waiting_fn each, void *ctx);

/* What a call would do that came now, from a session of its own, with all that event
 * functions make of it. */
struct explained {
    struct result
        result; /* value, or code, message and details; borrowed until the next run */
    struct script_steps steps;
    bool waits;
    uint64_t within_ms;
    struct buf paths; /* WAIT: for these, each as buf_put_bytes() */
    struct buf ops;   /* what it would write: op.h */
    struct buf woken; /* "recipe.function" of the calls that would run for it, the same */
    uint64_t fuel;
};
/* `out` begins zeroed and ends by explained_fini(). On a server that does not lead: on the
 * applied state, and nobody is woken. False: it gave way, as queries_run() does. */
bool resolver_explain(struct resolver *r, const struct query *query, struct explained *out);
void explained_fini(struct explained *e);

#endif
