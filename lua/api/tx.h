/* tx.h -- the object `tx` through which a recipe reads and writes the tree.
 *
 * In a query, tx.session is 0, tx.zxid and tx:now() are those of the newest transaction that
 * is applied, and all that a query cannot do raises read_only: tx.id, create, set, delete,
 * wait. A recipe may catch that like any fault.
 *
 *     tx.id                this call's own name, the same in every run of it:
 *                          "s<session>-<seq>"; without a session "z<zxid>", other each run
 *     tx.session  tx.zxid  the caller's session (0 = none); what this transaction will be
 *     tx.user              the user whose request caused the run; in a timer or migration, the
 *                          recipe's owner; else nil
 *     tx.caller            the same, unless another owner's recipe called this function or fired
 *                          this trigger: then that owner (core/machine/recipe_caller.h)
 *     tx:now()             the batch's time, milliseconds of UTC
 *
 *     tx:exists(path)      boolean
 *     tx:get(path)         the data; nil when there is no node, or its data is null
 *     tx:stat(path)        {czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion,
 *                          ephemeralOwner, dataLength, numChildren}, or nil
 *     tx:count(path)       how many children it has; 0 without a node
 *     tx:children(path [, after [, limit]])   names in byte order; {} without a node
 *     tx:each(path [, after])  for name, data in tx:each(path) do: children one by one
 *     tx:page(path [, after [, limit]])  {nodes = {{name, data, stat}}, more}: children as far
 *                          as one answer holds; `more` is where the next page begins, or nil
 *     tx:first(path)  tx:last(path)           path of the first, last child, or nil
 *     tx:next(path)   tx:previous(path)       path of the sibling after, before, or nil;
 *                                             `path` itself need not exist
 *     tx:find(path, prefix)  path of the first child whose name begins so, or nil
 *     tx:free_number(path)  the lowest number from 0 that is no child's name, in ten digits
 *     tx:owned(path [, after])  path of the first ephemeral node below `path` that the
 *                          caller's session owns, behind `after` if given; or nil
 *
 *     tx:granted(path, token [, name])  path of the ephemeral node that `token` names: `path`
 *                          itself, or a child of it, or of path/name; or nil
 *     tx:count_holders(path)  how many children have data, how many have null data, and the sum of
 *                          their data as integers; other data counts as 1
 *     tx:delay(path)       milliseconds until `path` may be granted again, after a node with
 *                          `linger` was deleted there by another session, and the path of the node
 *                          that records this delay; or nil. For a directory of lock_delay.h, also
 *                          the weight of the grants that were deleted in it
 *     tx:check_kind(path, recipe [, token])  fails with wrong_kind if another kind of recipe uses
 *                          `path`. With a token, an ephemeral node must be a grant of `recipe`.
 *                          If the caller may read `path`, returns true if it has no children, or
 *                          with a token the data of that grant, up to TX_FREE_BYTES; else nil.
 *                          Without a token, a second result is true if `path` is free
 *     tx:claim(path [, kind])  the same check, and marks `path` as this kind's while it is in use
 *     tx:reserve(path, name, ...)  fails with wrong_kind if `path` runs through the state of a
 *                          built-in recipe, or if one of these children is used for something
 *                          else. "name" must be a grant or missing, "name/" empty or missing
 *
 *     tx:place(path)       this call's place in the queue at `path`, nil if it has none, and
 *                          the place just before it (without one: the last), or nil
 *     tx:enter(path [, data])  takes a place, with this data, unless it has one; the place
 *     tx:leave(path)       gives the place up, if it has one. The queue's tree: line.c
 *     tx:take_turn(path, node, ... [, {data, try}])  true if no call is ahead and these holders'
 *                          nodes are free; else enters, and returns false and what to wait for
 *     tx:waiting(path)     the number of places
 *     tx:waiters(path [, after [, limit]])  the names of the places, the next one first
 *
 *     tx:create(path, data [, {ephemeral, sequential, parents, container, ttl, linger}])
 *                          the path created. container: it goes with its last child; ttl:
 *                          when not changed for so many ms; linger: an ephemeral one stays
 *                          so many ms when its session expires
 *                          With {transient}, missing parents and a node without another
 *                          lifetime are deleted when unused. With {attached}, the node is
 *                          deleted with its transient parent: core/tree/transient.h
 *     tx:set(path, data [, {version, transient, shared}])  transient: a transient or attached
 *                          node stays so; shared: the node may be another user's ephemeral one
 *     tx:touch(path)       its ttl begins anew; nothing else changes
 *     tx:delete(path [, {version, no_delay}])
 *     tx:grant(path [, data [, {delay, max_hold, min_hold}]])  creates a holder's node, and returns
 *                          the grant. During a lock delay, it makes the call wait instead
 *     tx:release(grant)    deletes its nodes if they are held, and returns whether they were, and
 *                          the delay unless it is the default. A path stands for whoever holds it
 *     tx:revoke(grant [, {grace}])  the same for a grant that the recipe manages; always starts the
 *                          delay. With `grace`, the holder is asked to stop and has that long
 *     tx:remaining(path)   how long the holder may rely on its time limit, or nil
 *     tx:overdraft(["data"])  the rest of the run may exceed a quota: core/tree/overdraft.h
 *     tx:delete_tree(path) it and all below, ephemeral nodes too; returns how many
 *     tx:validate(path, data)  the call is refused if a write of this data there would be, by
 *                          the functions that are bound to the path; nothing is written
 *     tx:check(args, {name = kind, ...})      refuses the call unless the arguments are these
 *                          and no others. A kind is path (not the root), string, integer,
 *                          natural (0 or more), number, boolean, table or any; with a ?
 *                          behind it the argument may be left out. ["..."] = "any" lets others
 *                          be given, too. The details say {code = "bad_argument", argument}
 *     tx:fail([code,] message [, details])   ends the call: refused. A code is a word of
 *                          a-z, 0-9 and _; the caller finds it in the details
 *     tx:log(value, ...)   a line for people, kept for the newest runs; a table as JSON
 *     tx:call(name, args)  runs "recipe.function" as a part of this call; returns its value
 *     tx:later(ms, name [, args])  this recipe's function `name` runs once, after so many ms,
 *                          in a transaction of its own: core/machine/later.h
 *     tx:fuel()            what is left of this run's budget
 *     tx:wait(path, ... [, {within}])  `return tx:wait(...)`: commit, and run me again when
 *                          one of these changes; without a path, when anything that I read
 *                          does; within so many ms (10 or more) in any case. With
 *                          {deleted = path}, also when that node is deleted. With {number = path,
 *                          at_least, below}, when it changes, except to a number between these
 *     tx:wait_gone(path, ...)  the same, when none of these is there any more: to stand in
 *                          a queue, without a run for each step on. A nil is passed over
 *
 * Data is a string, or nil for null. A refusal of the tree (no_node, node_exists, ...) is
 * raised as a fault (fault.h) and the transaction stays as it was before that operation. */
#ifndef LUA_API_TX_H
#define LUA_API_TX_H

#include <assert.h>
#include <lua.h>
#include <stdbool.h>

#include "core/machine/later_share.h"
#include "core/machine/script.h"
#include "core/tree/lock_delay.h"
#include "lua/sandbox/sandbox.h"

/* One is near 10 ns of the leader's loop. */
enum {
    TX_TIME_FUEL = 2,
    TX_READ_FUEL = 12,
    TX_SEEK_FUEL = 25,
    TX_NAME_FUEL = 30,   /* of a list of children */
    TX_FAR_FUEL = 120,   /* more, for each read that memory does not answer (kv.h) */
    TX_WRITE_FUEL = 150, /* with what it costs to apply it */
    TX_CALL_FUEL = 500,  /* no less than what runs before the hook asks */
    TX_FREE_BYTES = 256,        /* of a path or data: the prices above include so many */
    TX_PATH_BYTES_OF_FUEL = 32, /* beyond that: a path is checked, hashed and authorized */
    TX_DATA_BYTES_OF_FUEL = 256,
    TX_WAIT_PATHS_MAX = 128,
    TX_WITHIN_MS_MIN = 10, /* a server looks at its clock no more often */
    TX_CODE_BYTES_MAX = 64,
};
static_assert((int) TX_CALL_FUEL >= (int) SANDBOX_HOOK_FUEL,
              "small functions are no free work");

struct lua_host;
struct owner_scope;

/* In milliseconds; -1 if not given. */
struct grant_options {
    int64_t delay, max_hold, min_hold;
};

/* What a run has learned about lock delays: tx_delays.c. */
struct run_delays {
    bool are_missed;    /* it is a user's grant, and has asked for no delay so far */
    bool refuse;        /* the function must not wait, so tx:grant fails instead */
    uint64_t seen_ms;   /* the shortest delay that it was told of, or 0 */
    uint64_t missed_ms; /* the longest one of the paths that it took to be free, or 0 */
    char missed_record[LOCK_DELAY_PATH_BYTES];
};

/* One run. The bufs are work space that outlives it: a Lua error may end any call. */
struct tx_run {
    struct tx *tx;
    const struct script_call *call;
    struct script_result *out; /* says what to wait for */
    bool waits;                /* tx:wait() was called: its value must be returned */
    bool has_granted;          /* the function has called tx:grant */
    struct buf granted;        /* the nodes of its tx:grant calls, each as buf_put_bytes() */
    struct grant_options supplied; /* the caller's arguments, which are the defaults of tx:grant */
    struct run_delays delays;
    bool has_rule;             /* its declaration drives tx:take_turn: lua/host/turns.lua */
    bool tries;                /* the host turns a wait into the result nil */
    bool uses_steps;           /* it read event.at or called tx:fuel() */
    bool far_known;
    uint64_t far; /* reads that memory did not answer, when that was last paid for */
    struct buf name, other, note, queue;
    /* The other recipe's function by its name at 2, with the argument at 3: pushes its
     * value, or raises. */
    void (*call_other)(lua_State *L, struct tx_run *run);
    bool (*has_function)(lua_State *L, struct bytes name); /* of the running recipe */
    /* tx:log() with its arguments from 2 on; and, while call->steps is set, each function of
     * `tx` that costs something. */
    void (*say)(lua_State *L, struct tx_run *run);
    void (*step)(lua_State *L, struct tx_run *run, struct bytes what);
    const char *default_user; /* tx.user if no client caused the run; may be "" */
    const char *via;          /* tx.caller if that is not tx.user; else "" */
    bool has_unknown_caller; /* CALLER_UNKNOWN of recipe_caller.h */
    const char *owner;        /* of the running recipe; "": none */
    bool is_built_in;         /* likewise */
    uint64_t old_version;     /* likewise: its zxid if it has been replaced or removed; else 0 */
    const struct owner_scope *scope; /* who limits the run */
    struct later_payer payer; /* of the run's timers */
    struct lua_host *host;
};

void tx_object_setup(lua_State *L); /* once a state */

/* The registry's name for the path that a migration's step has used last, which its error names. */
#define TX_LAST_NODE "tidelock.last_node"
void tx_note_node(lua_State *L, const struct tx_run *run, struct bytes path);

/* The registry's names for tx:take_turn() of a run that `has_rule`, and for its first two arguments. */
#define TX_TURN_FUNCTION "tidelock.turn"
#define TX_TURN_RULE     "tidelock.turn_rule"
#define TX_TURN_ARGS     "tidelock.turn_args"

/* Pushes a new table of all functions of `tx`, by name. */
void tx_object_push_methods(lua_State *L);

/* Pushes the object, for this run; the state has one. */
void tx_object_push(lua_State *L, struct tx_run *run);

/* Pays for using a path of this length once. */
static inline void tx_charge_path(lua_State *L, size_t len)
{
    if (len > TX_FREE_BYTES) sandbox_charge(L, len / TX_PATH_BYTES_OF_FUEL);
}

int tx_object_check(lua_State *L); /* tx:check(), in check.c */

/* For the bench of recipes (lua/trial), which speaks of nodes in the same words: the options
 * of tx:create() at `index`, if any; the table that tx:stat() gives. */
struct tx_creation tx_creation_at(lua_State *L, int index);
void tx_stat_push(lua_State *L, const struct stat_view *s);

#endif
