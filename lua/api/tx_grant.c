/* tx_grant.c -- the life of a holder's node: tx:grant(), tx:release(), tx:revoke(), tx:remaining(),
 * and the two functions that the server supplies for a declared grant.
 *
 * A release by another session starts the delay only if the holder chose one. The node has no
 * field for that choice, so only the default delay is stored as exactly DEFAULT_DELAY_MS.
 *
 * Invariant: a grant with a time limit expires only after every `remaining` that was returned for
 * it has passed, counted from the sending of that call. */
#include "lua/api/tx_grant.h"

#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/creators.h"
#include "core/tree/grant_record.h"
#include "core/tree/node_lease.h"
#include "core/tree/tx_revoke.h"
#include "lua/api/tx_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

enum { AT_PATH = 2, AT_DATA, AT_OPTIONS, AT_GRANT = AT_PATH, AT_GRACE }; /* on the stack */
enum { DEFAULT_DELAY_MS = 5000, HOLD_MS_MIN = 100 };
#define HOLD_MS_MAX INT64_C(2592000000) /* 30 days */
/* The holder's timer may fire this late, and its clock may be slow by one part in DRIFT. */
enum { GRACE_MS = 250, DRIFT = 500 };

/* --- granting --- */

/* Pops the value. Returns `otherwise` for nil. */
static int64_t take_ms(lua_State *L, const char *name, lua_Integer min, lua_Integer max,
                       int64_t otherwise)
{
    lua_Integer ms = otherwise;

    if (!lua_isnil(L, -1) && !value_is_null(L, -1) &&
        (!value_to_integer(L, -1, &ms) || ms < min || ms > max)) {
        fault_raise(L, ERR_BAD_OPTION, "`%s` must be %I to %I milliseconds", name, min,
                    max);
    }
    lua_pop(L, 1);
    return ms;
}

void grant_options_read(lua_State *L, int table, unsigned which, struct grant_options *o)
{
    if (which & GRANT_DELAY) {
        lua_getfield(L, table, "delay");
        o->delay = take_ms(L, "delay", 0, LINGER_MS_MAX, o->delay);
    }
    if (which & GRANT_MAX_HOLD) {
        lua_getfield(L, table, "max_hold");
        o->max_hold = take_ms(L, "max_hold", HOLD_MS_MIN, HOLD_MS_MAX, o->max_hold);
    }
    if (which & GRANT_MIN_HOLD) {
        lua_getfield(L, table, "min_hold");
        o->min_hold = take_ms(L, "min_hold", 0, HOLD_MS_MAX, o->min_hold);
    }
}

/* Other keys are ignored, so a recipe can pass its arguments. */
static struct grant_options options_of(lua_State *L, const struct tx_run *run)
{
    struct grant_options o = run->supplied;

    if (lua_isnoneornil(L, AT_OPTIONS)) return o;
    luaL_checktype(L, AT_OPTIONS, LUA_TTABLE);
    grant_options_read(L, AT_OPTIONS, GRANT_DELAY | GRANT_MAX_HOLD | GRANT_MIN_HOLD, &o);
    return o;
}

static struct tx_creation holder_creation(const struct grant_options *o)
{
    struct tx_creation how = { .flags = TX_EPHEMERAL | TX_PARENTS | TX_TRANSIENT,
                               .linger_ms = DEFAULT_DELAY_MS };
    const int64_t delay = o->delay, hold = o->max_hold;

    if (delay >= 0) how.linger_ms = (uint64_t) (delay + (delay == DEFAULT_DELAY_MS));
    if (hold >= 0) how.lease_ms = (uint64_t) (hold + (hold + DRIFT - 1) / DRIFT + GRACE_MS);
    return how;
}

/* The batch may be older than the caller's request, as in tx_lease_left_ms(). */
static void store_min_hold(lua_State *L, struct tx_run *run, struct bytes path, uint64_t ms)
{
    struct tx *t = run->tx;
    const struct grant_record record = { .path = path,
                                         .until_ms = t->clock_ms + t->clock_lag_ms + ms };

    sandbox_charge(L, TX_WRITE_FUEL);
    tx_raise_if(L, grant_record_put(t, t->zxid, &record), AT_PATH);
}

/* Pushes nil if the node has no time limit. */
static void push_remaining(lua_State *L, struct tx_run *run, struct bytes path)
{
    const int64_t lease_ms = tx_lease_left_ms(run->tx, path);

    if (lease_ms < 0) lua_pushnil(L);
    else if (lease_ms < GRACE_MS) lua_pushinteger(L, 0);
    else lua_pushinteger(L, (lease_ms - GRACE_MS) * DRIFT / (DRIFT + 1));
}

int tx_object_grant(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = text_strictly_at(L, AT_PATH), data = tx_data_at(L, AT_DATA);
    const struct grant_options options = options_of(L, run);
    const struct tx_creation how = holder_creation(&options);

    tx_charge_writes(L, run, 1);
    tx_charge_ancestors(L, path);
    /* A built-in recipe has looked the delay up already. */
    if (!run->is_built_in) delays_enforce(L, run, path);
    const int err = tx_create_as(run->tx, path, data, &how, &run->name);

    if (err == ERR_SESSION_EXPIRED) tx_raise_no_session(L, AT_PATH);
    tx_raise_if(L, err, AT_PATH);
    run->has_granted = true;
    buf_put_bytes(&run->granted, path);
    if (options.min_hold > 0) store_min_hold(L, run, path, (uint64_t) options.min_hold);
    lua_createtable(L, 0, 4);
    lua_pushvalue(L, AT_PATH);
    lua_setfield(L, -2, "path");
    lua_pushinteger(L, (lua_Integer) run->tx->zxid);
    lua_setfield(L, -2, "token");
    if (how.lease_ms == 0) return 1;
    push_remaining(L, run, path);
    lua_setfield(L, -2, "remaining");
    return 1;
}

int tx_object_remaining(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);

    tx_charge_read(L, run, TX_READ_FUEL);
    push_remaining(L, run, path);
    return 1;
}

/* --- ending a grant --- */

bool grant_name_is_called(struct bytes name, const struct script_call *call)
{
    return bytes_equal(bytes_cut(&name, '.'), call->recipe) &&
           bytes_equal(name, call->function);
}

/* Reads the ephemeral node whose path is at `index`. A null `token` matches any. */
static bool read_holder(lua_State *L, int index, const lua_Integer *token, struct node *n)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, index);

    tx_charge_read(L, run, TX_READ_FUEL);
    return tx_read(run->tx, path, n) && n->owner != 0 &&
           (token == NULL || n->czxid == (uint64_t) *token);
}

/* Deletes the holder's node `n`, whose path is at `index`. */
typedef void end_fn(lua_State *L, int index, const struct node *n);

/* The arguments are those of tx:call(). */
static int call_other(lua_State *L)
{
    struct tx_run *run = lua_touserdata(L, 1);

    run->call_other(L, run);
    return 0;
}

/* Pushes the arguments of a release, for the holder's node at `index`. */
static void push_release_arguments(lua_State *L, int index, uint64_t token,
                                   struct bytes paths)
{
    struct reader each = reader_of(paths);

    lua_createtable(L, 0, 3);
    lua_pushvalue(L, index);
    lua_setfield(L, -2, "path");
    lua_pushinteger(L, (lua_Integer) token);
    lua_setfield(L, -2, "token");
    if (paths.len == 0) return;
    lua_newtable(L);
    for (lua_Integer i = 1; reader_left(&each) > 0 && !each.bad; i++) {
        text_push(L, read_bytes(&each, LONG_PATH_BYTES_MAX));
        lua_rawseti(L, -2, i);
    }
    lua_setfield(L, -2, "paths");
}

static bool is_of_recipe(struct bytes name, struct bytes recipe)
{
    return bytes_equal(bytes_cut(&name, '.'), recipe);
}

/* If the running recipe got the node from another recipe, calls that recipe's release. */
static bool release_by_inner(lua_State *L, struct tx_run *run, int index, uint64_t token)
{
    struct grant_record record;
    struct grant_giver own, inner;

    if (!grant_record_find(&run->tx->over.view, text_at(L, index), token, &record))
        return false;
    struct reader givers = reader_of(record.givers);

    do {
        if (!grant_giver_next(&givers, &own)) return false;
    } while (!is_of_recipe(own.release, run->call->recipe));
    givers = reader_of(record.givers);
    do {
        if (!grant_giver_next(&givers, &inner)) return false;
    } while (!bytes_equal(inner.release, own.inner_release));
    sandbox_charge(L, TX_CALL_FUEL + record.givers.len / TX_PATH_BYTES_OF_FUEL);
    lua_pushcfunction(L, call_other);
    lua_pushlightuserdata(L, run);
    text_push(L, inner.release);
    push_release_arguments(L, index, token, inner.paths);
    lua_call(L, 3, 0);
    return true;
}

static void release_node(lua_State *L, int index, const struct node *n)
{
    struct tx_run *run = tx_run_of(L);
    const bool has_default = node_linger_ms(n->life, n->life_ms) == DEFAULT_DELAY_MS;

    tx_charge_writes(L, run, 1);
    if (!run->is_built_in && release_by_inner(L, run, index, n->czxid)) return;
    tx_raise_if(
        L,
        (has_default ? tx_delete_without_delay : tx_delete)(run->tx, text_at(L, index), -1),
        index);
}

static bool is_supplied_release(struct bytes name)
{
    (void) bytes_cut(&name, '.');
    (void) bytes_cut(&name, '.');
    return name.len > 0;
}

/* Pops a list of paths, each as buf_put_bytes(). The one at the index `done` is skipped. */
static void release_listed(lua_State *L, lua_Integer token, int done)
{
    struct node n;

    for (struct reader each = reader_of(text_at(L, -1));
         reader_left(&each) > 0 && !each.bad;) {
        text_push(L, read_bytes(&each, LONG_PATH_BYTES_MAX));
        if (!lua_rawequal(L, -1, done) && read_holder(L, lua_gettop(L), &token, &n))
            release_node(L, lua_gettop(L), &n);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

/* The server's release must not bypass the function that a grant names in `release_with`. If it stands in
 * for that function, it ends all that the giving run took, as the end of the session would. */
static void release_if_own(lua_State *L, int index, const struct node *n)
{
    const struct tx_run *run = tx_run_of(L);
    const struct script_call *call = run->call;
    struct grant_record record;
    struct grant_giver g, first = { 0 };
    struct bytes nodes = BYTES_LIT("");
    bool is_own = false;

    if (!grant_record_find(&run->tx->over.view, text_at(L, index), n->czxid, &record))
        record.givers = BYTES_LIT("");
    for (struct reader givers = reader_of(record.givers); grant_giver_next(&givers, &g);) {
        if (first.release.len == 0) first = g;
        if (grant_name_is_called(g.release, call) && g.nodes.len > 0) nodes = g.nodes;
        is_own |= grant_name_is_called(g.release, call) ||
                  (is_of_recipe(g.release, call->recipe) && is_supplied_release(g.release));
    }
    if (first.release.len > 0 && !is_own) {
        text_push(L, first.release);
        fault_raise(L, ERR_BAD_PARAMS, "%s: this grant must be released with %s",
                    lua_tostring(L, index), lua_tostring(L, -1));
    }
    text_push(L, nodes);
    release_node(L, index, n);
    release_listed(L, (lua_Integer) n->czxid, index);
}

/* An owner writes its recipe's code, so that code must have created the node. */
static void revoke_node(lua_State *L, int index, const struct node *n)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = text_at(L, index);
    const bool is_manager = run->owner[0] == '\0' || creators_may_share(run->tx, path);

    (void) n;
    tx_charge_writes(L, run, 1);
    tx_raise_if(L,
                tx_revoke(run->tx, path, is_manager, (uint64_t) lua_tointeger(L, AT_GRACE)),
                index);
}

/* Pushes the grant's `path`, and returns its token. */
static lua_Integer read_grant(lua_State *L)
{
    lua_Integer token = 0;

    if (!lua_istable(L, AT_GRANT) || lua_getfield(L, AT_GRANT, "token") == LUA_TNIL ||
        !value_to_integer(L, -1, &token) ||
        lua_getfield(L, AT_GRANT, "path") != LUA_TSTRING)
        fault_raise(L, ERR_BAD_PARAMS, "pass the `path` and the `token` of the grant");
    return token;
}

/* Of the node whose path is on top of the stack. */
static bool end_node(lua_State *L, const lua_Integer *token, end_fn *end,
                     uint64_t *delay_ms)
{
    struct node n;

    if (!read_holder(L, lua_gettop(L), token, &n)) return false;
    *delay_ms = node_linger_ms(n.life, n.life_ms);
    end(L, lua_gettop(L), &n);
    return true;
}

static void keep_node(lua_State *L, int index, const struct node *n)
{
    (void) L, (void) index, (void) n;
}

/* The grant's `path` and `paths` are on top of the stack. */
static bool end_nodes(lua_State *L, lua_Integer token, end_fn *end, uint64_t *delay_ms)
{
    const int paths = lua_gettop(L), path = paths - 1;

    lua_pushvalue(L, path);
    bool all = end_node(L, &token, end, delay_ms);

    for (lua_Integer i = 1; lua_istable(L, paths) && lua_rawgeti(L, paths, i) != LUA_TNIL;
         i++) {
        sandbox_charge(L, TX_TIME_FUEL);
        if (!lua_rawequal(L, -1, path)) all = end_node(L, &token, end, delay_ms) && all;
        lua_pop(L, 1);
    }
    lua_settop(L, paths);
    return all;
}

/* The argument is a grant, or the path of one node. Returns whether all nodes were held. */
static bool end_grant(lua_State *L, end_fn *end, uint64_t *delay_ms)
{
    lua_settop(L, AT_GRACE);
    lua_pushvalue(L, AT_GRANT);
    if (lua_type(L, AT_GRANT) == LUA_TSTRING) return end_node(L, NULL, end, delay_ms);
    const lua_Integer token = read_grant(L);

    if (lua_getfield(L, AT_GRANT, "paths") != LUA_TTABLE)
        return end_nodes(L, token, end, delay_ms);
    /* They are counted first, because an inner release can delete several of them. */
    const bool all = end_nodes(L, token, keep_node, delay_ms);

    (void) end_nodes(L, token, end, delay_ms);
    return all;
}

int tx_object_release(lua_State *L)
{
    uint64_t delay_ms = DEFAULT_DELAY_MS;

    lua_pushboolean(L, end_grant(L, release_node, &delay_ms));
    if (delay_ms == DEFAULT_DELAY_MS) return 1;
    lua_pushinteger(L, (lua_Integer) delay_ms);
    return 2;
}

/* A misspelled option must not take the grant away at once. */
static int64_t read_grace(lua_State *L)
{
    if (lua_isnoneornil(L, AT_GRACE)) return 0;
    bool is_valid = lua_istable(L, AT_GRACE);

    for (lua_pushnil(L); is_valid && sandbox_next(L, AT_GRACE) != 0; lua_pop(L, 1))
        is_valid = lua_type(L, -2) == LUA_TSTRING &&
                   bytes_equal(text_at(L, -2), BYTES_LIT("grace"));
    if (!is_valid)
        fault_raise(L, ERR_BAD_OPTION,
                    "tx:revoke: the only option is `grace`, as in { grace = 30000 }");
    lua_getfield(L, AT_GRACE, "grace");
    return take_ms(L, "grace", 0, HOLD_MS_MAX, 0);
}

int tx_object_revoke(lua_State *L)
{
    const int64_t grace_ms = read_grace(L);
    uint64_t delay_ms;

    lua_settop(L, AT_GRANT);
    lua_pushinteger(L, grace_ms);
    lua_pushboolean(L, end_grant(L, revoke_node, &delay_ms));
    return 1;
}

/* --- the functions that the server supplies --- */

static int return_field(lua_State *L, const char *name)
{
    lua_createtable(L, 0, 1);
    lua_insert(L, -2);
    lua_setfield(L, -2, name);
    return 1;
}

static int supplied_release(lua_State *L)
{
    uint64_t delay_ms;

    (void) read_grant(L); /* a caller needs the token */
    lua_pushboolean(L, end_grant(L, release_if_own, &delay_ms));
    return return_field(L, "released");
}

static int supplied_remaining(lua_State *L)
{
    const lua_Integer token = read_grant(L);
    struct node n;

    if (read_holder(L, lua_gettop(L), &token, &n))
        push_remaining(L, tx_run_of(L), text_at(L, -1));
    else lua_pushinteger(L, 0);
    return return_field(L, "remaining");
}

static int call_supplied(lua_State *L)
{
    return sandbox_call_host(L, lua_tocfunction(L, lua_upvalueindex(2)));
}

void grant_push_function(lua_State *L, struct tx_run *run, enum grant_supplied which)
{
    tx_object_push(L, run);
    lua_pushcfunction(L, which == GRANT_RELEASE ? supplied_release : supplied_remaining);
    lua_pushcclosure(L, call_supplied, 2);
}
