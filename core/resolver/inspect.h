/* inspect.h -- inspects the resolver: which calls are waiting, and what a call would do.
 * These functions change nothing, and must be called between requests. */
#ifndef CORE_RESOLVER_INSPECT_H
#define CORE_RESOLVER_INSPECT_H

#include "core/machine/query.h"
#include "core/resolver/resolver.h"

struct recipe_viewer;

enum { WAITING_PATHS_MAX = 8, WAITING_ARGS_BYTES_MAX = 2 << 20 };

/* A call that is waiting at this leader. It is valid only during the `each` callback. */
struct waiting_call {
    struct bytes recipe, function, args;
    uint64_t session, seq;
    int64_t since_ms; /* when the call began to wait at this leader, in UTC */
    /* The zxid of the recipe source that the call runs, or 0 for a built-in recipe. */
    uint64_t version;
    bool replaced; /* that source is no longer the newest */
    /* The first few paths that the call waits for, each encoded with buf_put_bytes(). */
    struct buf paths;
};
typedef void (*waiting_fn)(void *ctx, const struct waiting_call *call);
/* Lists the first `max` waiting calls that `viewer` may see; a NULL viewer sees all calls.
 * The calls of each session are in the order in which they began to wait. Once the
 * arguments add up to WAITING_ARGS_BYTES_MAX, large arguments are replaced by nil. Returns
 * the total number of waiting calls. */
uint64_t resolver_list_waiting(struct resolver *r, const struct recipe_viewer *viewer,
                               size_t max, waiting_fn each, void *ctx);

/* What a call would do if it arrived now from a new session, including the effects of
 * triggers. The struct contains only what the requesting principal (query.by) may see
 * (../recipe_viewer.h). The owner of a recipe can also explain its private functions. */
struct explained {
    /* The returned value, or the error's code, message and details. Valid until the next
     * run. */
    struct result result;
    struct script_steps steps;
    bool waits;
    uint64_t within_ms;
    /* If the call would wait: the paths, each encoded with buf_put_bytes(). */
    struct buf paths;
    struct buf ops; /* the ops that the call would write (op.h) */
    /* The "recipe.function" of each waiting call that this call would wake, encoded like
     * `paths`. */
    struct buf woken;
    uint64_t fuel;
    uint64_t work; /* that a real call would not pay as fuel: tx.work */
};
/* Predicts the effects of a call. Zero `out` first, and release it with explained_fini(). A
 * follower uses the applied state and reports no woken calls. Returns false if the run was
 * aborted for waiting too long on the disk, and must be retried (see queries_run()). */
bool resolver_explain(struct resolver *r, const struct query *query, struct explained *out);
void explained_fini(struct explained *e);

#endif
