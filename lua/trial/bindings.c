#include "lua/trial/bindings.h"

#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/base/limits.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx.h"
#include "lua/sandbox/value.h"

#define BINDINGS "tidelock.trial"

static struct trial_bindings *bindings_of(lua_State *L)
{
    struct trial_bindings *b;

    lua_getfield(L, LUA_REGISTRYINDEX, BINDINGS);
    b = lua_touserdata(L, -1);
    lua_pop(L, 1);
    return b;
}

static struct trial *trial_of(lua_State *L)
{
    return bindings_of(L)->trial;
}

static struct bytes data_at(lua_State *L, int index)
{
    if (lua_isnoneornil(L, index) || value_is_null(L, index)) return (struct bytes){ 0 };
    return text_at(L, index);
}

/* --- answers --- */

/* "waits"; "done", value; "failed", name, message, details. */
static int push_result(lua_State *L, const struct result *r)
{
    if (r->code == 0) {
        lua_pushliteral(L, "done");
        if (r->value.ptr != NULL) value_push(L, r->value);
        return lua_gettop(L) - 1;
    }
    lua_pushliteral(L, "failed");
    lua_pushstring(L, error_name(r->code));
    text_push(L, r->message);
    if (r->value.ptr == NULL || r->value.len == 0) return 3;
    value_push(L, r->value);
    return 4;
}

/* A create is answered with the path that it created. */
static void push_created(lua_State *L, const struct result *r)
{
    struct result_parts parts = result_parts_of(r);
    struct result_part part;

    for (uint32_t i = 0; i < r->parts_count && result_part_next(&parts, &part) == 0; i++) {
        if (part.kind != WANT_CREATE) continue;
        text_push(L, part.path);
        return;
    }
    lua_pushnil(L);
}

static int state(lua_State *L)
{
    struct result result;

    /* tests.c reports the cause, even if the test catches this error. */
    if (trial_of(L)->endless.len > 0) luaL_error(L, "the recipe's work never finishes");
    if (!trial_answer(trial_of(L), (size_t) luaL_checkinteger(L, 1), &result)) {
        lua_pushliteral(L, "waits");
        return 1;
    }
    lua_settop(L, 1);
    if (result.code != 0 || result.value.ptr != NULL) return push_result(L, &result);
    lua_pushliteral(L, "done");
    push_created(L, &result);
    return 2;
}

/* --- requests --- */

/* "lock.acquire" in two. */
static struct bytes split_name(lua_State *L, int index, struct bytes *function)
{
    const struct bytes name = text_at(L, index);
    const uint8_t *dot = memchr(name.ptr, '.', name.len);

    if (dot == NULL) {
        luaL_error(L, "the function name must be RECIPE.FUNCTION, not %s", name.ptr);
    }
    *function = bytes_of(dot + 1, (size_t) (name.ptr + name.len - dot - 1));
    return bytes_of(name.ptr, (size_t) (dot - name.ptr));
}

static struct bytes encode_args(lua_State *L, int index)
{
    struct buf *args = &bindings_of(L)->args;

    buf_clear(args);
    value_encode(L, index, args);
    return buf_bytes(args);
}

static int call(lua_State *L)
{
    struct request q = { .kind = REQUEST_CALL,
                         .timeout_ms = (uint64_t) luaL_checkinteger(L, 4) };
    const uint64_t session = (uint64_t) luaL_checkinteger(L, 1);

    q.recipe = split_name(L, 2, &q.function);
    q.args = encode_args(L, 3);
    lua_pushinteger(L, (lua_Integer) trial_send(trial_of(L), session, &q));
    return 1;
}

static int query(lua_State *L)
{
    struct query q = { .by = trial_principal(trial_of(L), (uint64_t) luaL_checkinteger(L, 3)) };
    struct result result;

    q.recipe = split_name(L, 1, &q.function);
    q.args = encode_args(L, 2);
    trial_query(trial_of(L), &q, &result);
    lua_settop(L, 1);
    return push_result(L, &result);
}

static int send_want(lua_State *L, const struct want *want)
{
    struct trial_bindings *b = bindings_of(L);
    struct request q = { .kind = REQUEST_WRITE, .single = true, .wants_count = 1 };

    buf_clear(&b->wants);
    want_encode(&b->wants, want);
    q.wants = buf_bytes(&b->wants);
    lua_pushinteger(L, (lua_Integer) trial_send(b->trial,
                                                (uint64_t) luaL_checkinteger(L, 1), &q));
    return 1;
}

static int create(lua_State *L)
{
    const struct tx_creation how = tx_creation_at(L, 4);
    const bool lives = how.ttl_ms > 0 || how.linger_ms > 0 || (how.flags & TX_CONTAINER) != 0;

    if ((how.flags & (TX_TRANSIENT | TX_ATTACHED)) != 0)
        return luaL_error(L, "only a recipe can create a `transient` or `attached` node: call a function that uses tx:create");
    return send_want(L, &(struct want){ .kind = lives ? WANT_CREATE_AS : WANT_CREATE,
                                        .path = text_at(L, 2),
                                        .data = data_at(L, 3),
                                        .flags = how.flags,
                                        .ttl_ms = how.ttl_ms,
                                        .linger_ms = how.linger_ms });
}

static int set(lua_State *L)
{
    return send_want(L, &(struct want){ .kind = WANT_SET,
                                        .path = text_at(L, 2),
                                        .data = data_at(L, 3),
                                        .version = -1 });
}

static int delete(lua_State *L)
{
    return send_want(
        L, &(struct want){ .kind = WANT_DELETE, .path = text_at(L, 2), .version = -1 });
}

static int cancel(lua_State *L)
{
    trial_cancel(trial_of(L), (size_t) luaL_checkinteger(L, 1));
    return 0;
}

/* --- the world --- */

static int open_session(lua_State *L)
{
    const lua_Integer timeout_ms = luaL_checkinteger(L, 1);

    luaL_argcheck(L, timeout_ms > 0, 1,
                  "the session timeout must be a positive number of milliseconds");
    lua_pushinteger(L, (lua_Integer) trial_open_as(trial_of(L), (uint64_t) timeout_ms,
                                                   (uint64_t) luaL_optinteger(L, 2, 0)));
    return 1;
}

static int add_user(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer) trial_add_user(trial_of(L), text_at(L, 1)));
    return 1;
}

static int close_session(lua_State *L)
{
    trial_end(trial_of(L), (uint64_t) luaL_checkinteger(L, 1));
    return 0;
}

static int vanish(lua_State *L)
{
    trial_vanish(trial_of(L), (uint64_t) luaL_checkinteger(L, 1));
    return 0;
}

static int advance(lua_State *L)
{
    const lua_Integer ms = luaL_checkinteger(L, 1);

    luaL_argcheck(L, ms >= 0, 1, "time cannot move backward");
    trial_advance(trial_of(L), (uint64_t) ms);
    return 0;
}

static int leap(lua_State *L)
{
    trial_leap(trial_of(L), luaL_checkinteger(L, 1));
    return 0;
}

static int new_leader(lua_State *L)
{
    trial_new_leader(trial_of(L));
    return 0;
}

static int now(lua_State *L)
{
    lua_pushinteger(L, trial_of(L)->now.wall_ms);
    return 1;
}

static int runs(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer) trial_runs(trial_of(L)));
    return 1;
}

/* Fuel that recipe functions spent until now. */
static int fuel(lua_State *L)
{
    struct host_stats stats;
    uint64_t sum = 0;

    for (size_t i = 0; host_stats(trial_of(L)->host, i, &stats); i++) sum += stats.fuel;
    lua_pushinteger(L, (lua_Integer) sum);
    return 1;
}

/* The runs that said something or failed, the oldest first: host_note_at(). */
static int notes(lua_State *L)
{
    struct bytes note;

    lua_newtable(L);
    for (size_t i = 0; host_note_at(trial_of(L)->host, i, &note); i++) {
        value_push(L, note);
        lua_rawseti(L, -2, (lua_Integer) i + 1);
    }
    return 1;
}

static int say(lua_State *L)
{
    struct buf *said = bindings_of(L)->said;

    buf_put_bytes_raw(said, text_at(L, 1));
    buf_put_u8(said, '\n');
    return 0;
}

static int read_node(lua_State *L)
{
    struct stat_view stat;
    struct node n;

    if (!node_read(trial_view(trial_of(L)), text_at(L, 1), &n)) return 0;
    if (n.data.ptr != NULL) {
        text_push(L, n.data);
    } else {
        lua_pushnil(L);
    }
    stat = node_stat(&n);
    tx_stat_push(L, &stat);
    return 2;
}

static int children(lua_State *L)
{
    struct trial_bindings *b = bindings_of(L);
    lua_Integer count = 0;

    lua_newtable(L);
    luaL_setmetatable(L, VALUE_DECODED);
    buf_clear(&b->name);
    while (node_child_next(trial_view(b->trial), text_at(L, 1), buf_bytes(&b->name),
                           KV_FORWARD, &b->next)) {
        const struct buf reached = b->next;

        b->next = b->name;
        b->name = reached;
        text_push(L, buf_bytes(&b->name));
        lua_rawseti(L, -2, ++count);
    }
    return 1;
}

/* --- sources --- */

static bool find_source(void *ctx, struct bytes name, struct bytes *text)
{
    struct trial_bindings *b = ctx;

    *text = script_node_data(trial_view(b->trial), SCRIPT_DIRECTORY, name);
    return text->ptr != NULL ||
           (b->beside.find != NULL && b->beside.find(b->beside.ctx, name, text));
}

/* The source of a recipe in the tree, or else in the directory under test. */
static int source(lua_State *L)
{
    struct bytes text;

    if (!find_source(bindings_of(L), text_at(L, 1), &text)) return 0;
    text_push(L, text);
    return 1;
}

/* Whether the first recipe requires the second, directly or not. */
static int depends_on(lua_State *L)
{
    struct trial_bindings *b = bindings_of(L);
    const struct bytes name = text_at(L, 1), library = text_at(L, 2);
    struct bytes text;

    buf_clear(&b->next);
    if (find_source(b, name, &text))
        (void) host_describe(name, text, (struct host_beside){ find_source, b }, NULL, &b->next);
    lua_pushboolean(L, script_names_have(buf_bytes(&b->next), library));
    return 1;
}

static const luaL_Reg FUNCTIONS[] = {
    { "state", state },           { "call", call },       { "query", query },
    { "create", create },         { "set", set },         { "delete", delete },
    { "cancel", cancel },         { "open", open_session }, { "close", close_session },
    { "vanish", vanish },         { "advance", advance }, { "new_leader", new_leader },
    { "leap", leap },             { "now", now },         { "runs", runs },
    { "read", read_node },        { "children", children }, { "fuel", fuel },
    { "notes", notes },           { "say", say },           { "add_user", add_user },
    { "source", source },         { "depends_on", depends_on },
    { NULL, NULL },
};

void trial_bindings_push(lua_State *L, struct trial_bindings *b)
{
    lua_pushlightuserdata(L, b);
    lua_setfield(L, LUA_REGISTRYINDEX, BINDINGS);
    lua_newtable(L);
    luaL_setfuncs(L, FUNCTIONS, 0);
}
