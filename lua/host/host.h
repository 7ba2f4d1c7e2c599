/* host.h -- runs recipes: the Lua side of core/machine/script.h.
 *
 * A recipe is the data of /tidelock/recipes/<name> as the transaction sees it, else the
 * shipped one. It is a Lua chunk that returns a table of functions; function(tx, args) is
 * what a call runs. Names that begin with "_", and `cancel`, cannot be called from outside;
 * cancel(tx, args, function_name) runs when a waiting call is withdrawn.
 *
 * Each recipe has a Lua state of its own, in which the chunk has run once. After each call
 * the state's memory is put back to what it was then (heap.h), so calls share no data: a
 * recipe finds its globals, upvalues and tables as its text makes them.
 *
 * What a run ends with (struct script_result):
 *     DONE   value
 *     WAIT   paths, as given to tx:wait(); none: what tx read
 *     ERROR  ERR_NO_RECIPE, ERR_NO_FUNCTION, ERR_BAD_PARAMS (args), ERR_OVER_BUDGET
 *            (message: which and how much), ERR_REFUSED (tx:fail; its details, if any, in
 *            `value`), ERR_SCRIPT_FAILED (message: recipe:line: why), ERR_RESTING (the
 *            function went over its budget too often; when to come again in `value`), or
 *            the code of a tx function that the recipe did not catch
 *
 * tx:call() runs another recipe's function in that recipe's own state, on a transaction of its
 * own on top of the caller's, and on what the caller has left of its budget. What it writes
 * is the caller's once it has ended well; it waits for both of them.
 *
 * The module's field `on` binds functions to paths:
 *     recipe.on = { { path = "/config/?", validate = "check" } }    with a star for the ?
 * A write of a path that fits runs the function in the same transaction, with what was
 * written in place of args: {kind = "create", "set" or "delete", path, data, before, cause}.
 * One that validates may only read, and refuses the write by an error; one that reacts may
 * write, too. In a pattern a star is one part of a path, two at the end are all below. All
 * that a transaction runs so lives on one budget of fuel, and is bounded in number, so
 * functions that wake each other end.
 * Nodes that go by themselves have a cause: "closed" or "expired" with their session, "ttl",
 * "emptied" for a container. The first three nobody can refuse: what validates does not run,
 * what reacts and fails loses what it wrote.
 *
 * A recipe may use the code of others: `local util <const> = require "util"`, at the top. It gets
 * what that recipe's chunk returns, loaded into its own state.
 *
 * Before a source is stored it is checked: it must compile, run within the budget and return
 * a table that is not empty. The check has a state of its own.
 *
 * Invariants: H1 no Lua error leaves host_run. H2 a run finds its state as loading left it,
 * whatever the runs before it did, and however they ended. H3 a state is used only for the
 * very bytes that were loaded into it: a zxid would not do, since one that was never
 * chosen can be given out again. */
#ifndef LUA_HOST_HOST_H
#define LUA_HOST_HOST_H

#include <stdbool.h>

#include "core/access/key.h"
#include "core/machine/script.h"
#include "lua/sandbox/sandbox.h"

enum {
    /* Recipes stay loaded up to so many bytes; the least recently used one makes room. */
    HOST_CACHE_BYTES_DEFAULT = 256 << 20,
    HOST_STATES_MIN = 32,    /* stay loaded in a cache that is smaller than the default */
    HOST_NAME_BYTES_MAX = SCRIPT_NAME_BYTES_MAX,
    HOST_DEPTH_MAX = 8,      /* recipes that call each other */
    HOST_RUN_FUEL = 200,     /* what any run costs a turn beside its own fuel: near 2 us */
    HOST_PAGES_FUEL = 10000, /* the same, when the recipe's data is put back by the page */
    HOST_SOURCE_BYTES_OF_FUEL = 128, /* of a source that a run compares or hashes */
    HOST_BINDINGS_MAX = SCRIPT_BINDINGS_MAX,
    HOST_RECORDS_MAX = 1024, /* functions with statistics; a later one has none, unless it
                              * exceeds its budget */
    HOST_ERROR_BYTES_MAX = 160, /* of a last error */

    /* A function that goes over its budget so often in so long rests; each rest is twice as
     * long as the one before, until it has done well for that long. */
    HOST_STRIKES_MAX = 5,
    HOST_STRIKES_MS = 10000,
    HOST_REST_MIN_MS = 1000,
    HOST_REST_MAX_MS = 64000,
};

/* What one function did at this server since it started. */
struct host_stats {
    struct bytes name;    /* "lock.acquire"; borrowed, as long as the host lives */
    uint64_t calls, runs; /* a call that waits runs more than once */
    uint64_t waits;       /* runs that ended with a wait */
    uint64_t errors, over_budget;
    uint64_t rejections; /* those errors that a correct function returns, as with tx:fail() */
    uint64_t fuel, fuel_max; /* of all runs; of the dearest */
    uint64_t time_ns;
    uint64_t rests;         /* how often it had to rest */
    int64_t rests_until_ms; /* the newest rest's end, UTC; 0: never */
    struct bytes last_error; /* or why its writes were undone. Borrowed until its next run */
    int64_t error_ms;        /* UTC */
    bool is_rejection;       /* if not, it is kept until another source has run */
    const char *error_owner; /* who owned the recipe at the time of that error; may be "" */
};

#define HOST_REQUIRE_CYCLE " requires itself: " /* in the error message of a cyclic require */

struct lua_host;

/* The newest runs that called tx:log(), or failed; from the oldest on, false behind the newest.
 * One MessagePack map: {function, time_ms, zxid, session, seq, fuel, args, said: [text]}, and of
 * one that failed {error, message, stack}. args: nil when they were long; an event function has
 * `path` in their place. Borrowed until the next run.
 *
 * A step (struct script_steps) is [place, function, what, fuel]: "stock:14", "get", "/apples",
 * and what was spent until then. */
bool host_note_at(const struct lua_host *h, size_t index, struct bytes *note);
/* The recipe of a note that exists, and its owner at the time of the run. */
struct host_note_origin {
    char recipe[HOST_NAME_BYTES_MAX + 1], owner[ACCESS_NAME_MAX + 1];
    int code;            /* 0: the run did not fail */
    size_t public_bytes; /* the start of the note, which contains no data of the run */
};
const struct host_note_origin *host_note_origin(const struct lua_host *h, size_t index);
/* Appends the note of a failed run without its arguments, path, output, message and stack. Returns
 * false, and appends nothing, if the run did not fail. */
bool host_note_put_redacted(const struct lua_host *h, size_t index, struct buf *out);

/* Sources beside the tree, for tools that have none or an empty one: false, or the source of the
 * recipe of that name, which stays as long as the host. It may be required and called; what it
 * binds to paths does not count. */
struct host_beside {
    bool (*find)(void *ctx, struct bytes name, struct bytes *source);
    void *ctx;
};
void host_look_beside(struct lua_host *h, struct host_beside beside);

/* Loads a source without a tree. Appends the names of its functions to `functions`, and those of
 * the recipes that it requires to `libraries`, each as buf_put_bytes(). Either may be NULL.
 * Returns false if the source does not load. */
bool host_describe(struct bytes name, struct bytes source, struct host_beside beside,
                   struct buf *functions, struct buf *libraries);

/* Loads a source without a tree, and appends what a query of RECIPE._about would return
 * (docs/recipes/declarations.md). Returns false if the source does not load, and appends the
 * reason to `why`, which may be NULL. */
bool host_about(struct bytes name, struct bytes source, struct host_beside beside,
                struct buf *about, struct buf *why);

/* For tests: from now on, a run fails with ERR_SCRIPT_FAILED if its result, its error code or its
 * waiting contradicts the function's declaration. Arguments are always checked. */
void host_check_outcomes(struct lua_host *h);

/* SCRIPT_MEMORY_MAX and SCRIPT_FUEL_MAX are the normal budget of a run. */
struct lua_host *host_new(struct sandbox_budget budget);
void host_free(struct lua_host *h);
void host_limit_cache(struct lua_host *h, size_t bytes_max);

/* Of the function at `index`, from 0 on; false when there are no more. */
bool host_stats(const struct lua_host *h, size_t index, struct host_stats *out);

/* Borrowed; as long as the host lives. */
struct scripts *host_scripts(struct lua_host *h);

/* Whether a recipe may have this name. */
bool host_name_is_legal(struct bytes name);
#define HOST_NAME_RULE                                                                     \
    "a recipe name must start with a letter or _, contain only letters, digits, _ and -, " \
    "and have at most 64 characters"

#endif
