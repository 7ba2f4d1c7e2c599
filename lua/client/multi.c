/* client:multi() runs several operations atomically. Each is a table such as {"set", "/a",
 * "data", version = 3}: its kind, its path, any further argument, and named options. */
#include <stdio.h>

#include "core/base/check.h"
#include "lua/client/module.h"

enum { AT_OPS = 2, AT_OPTIONS, AT_KEPT, OPS_MAX = 100000 };

/* The arguments that each kind of operation takes in addition to its path. */
struct kind {
    const char *name;
    tl_op_kind kind;
    const char *third;            /* the argument after the path; NULL: none */
    const char *const options[8]; /* ends with NULL */
};

static const struct kind KINDS[] = {
    { "create",
      TL_OP_CREATE,
      "data",
      { "ephemeral", "sequential", "parents", "container", "ttl_ms", "linger_ms" } },
    { "set", TL_OP_SET, "data", { "version" } },
    { "put", TL_OP_PUT, "data", { "ttl_ms" } },
    { "delete", TL_OP_DELETE, NULL, { "version" } },
    { "check", TL_OP_CHECK, NULL, { "version" } },
    { "absent", TL_OP_ABSENT, NULL, { NULL } },
    { "guard", TL_OP_GUARD, "token", { NULL } },
    { "alive", TL_OP_ALIVE, NULL, { NULL } },
    { "get", TL_OP_GET, NULL, { NULL } },
    { "stat", TL_OP_STAT, NULL, { NULL } },
    { "touch", TL_OP_TOUCH, NULL, { NULL } },
    { "delete_tree", TL_OP_DELETE_TREE, NULL, { NULL } },
    { "copy", TL_OP_COPY, "to", { NULL } },
};

static const char GUARD_USAGE[] =
    "must be { \"guard\", LOCK } or { \"guard\", PATH, FENCING_TOKEN }";

static _Noreturn void refuse(lua_State *L, lua_Integer number, const char *why)
{
    luaL_argerror(
        L, AT_OPS,
        lua_pushfstring(L, "op " INTEGER_FORMAT " %s", INTEGER_ARGUMENT(number), why));
    abort(); /* not reached */
}

/* Pops a string, and keeps it alive until the call ends. */
static struct bytes keep(lua_State *L)
{
    size_t len;
    const char *text = lua_tolstring(L, -1, &len);

    lua_rawseti(L, AT_KEPT, (lua_Integer) lua_rawlen(L, AT_KEPT) + 1);
    return bytes_of(text, len);
}

static const char *text_of(lua_State *L, lua_Integer number, const char *why)
{
    if (lua_type(L, -1) != LUA_TSTRING) refuse(L, number, why);
    const struct bytes text = keep(L);

    return strlen((const char *) text.ptr) == text.len ? (const char *) text.ptr : "";
}

static const struct kind *kind_of(lua_State *L, int op, lua_Integer number)
{
    lua_rawgeti(L, op, 1);
    const char *name = lua_type(L, -1) == LUA_TSTRING ? lua_tostring(L, -1) : "";

    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        if (strcmp(KINDS[i].name, name) != 0) continue;
        lua_pop(L, 1);
        return &KINDS[i];
    }
    refuse(L, number,
           "must begin with the name of an operation: create, set, put, delete, check, "
           "absent, "
           "guard, alive, get, stat, touch, delete_tree or copy");
}

/* Raises an error if the operation's table has an index above `last`, or an option that this
 * kind of operation does not take. */
static void check_members(lua_State *L, int op, lua_Integer number, const struct kind *kind,
                          lua_Integer last)
{
    for (lua_pushnil(L); lua_next(L, op) != 0; lua_pop(L, 1)) {
        size_t i = 0;

        if (lua_isinteger(L, -2) && lua_tointeger(L, -2) <= last) continue;
        while (kind->options[i] != NULL &&
               (lua_type(L, -2) != LUA_TSTRING ||
                strcmp(kind->options[i], lua_tostring(L, -2)) != 0)) {
            i++;
        }
        if (kind->options[i] != NULL) continue;
        luaL_tolstring(L, -2, NULL);
        refuse(
            L, number,
            lua_pushfstring(L, "(%s) has no option %s", kind->name, lua_tostring(L, -1)));
    }
}

static uint64_t token_of(lua_State *L, lua_Integer number, const char *why)
{
    if (!is_whole_number(L, -1)) refuse(L, number, why);
    const lua_Integer token = lua_tointeger(L, -1);

    lua_pop(L, 1);
    return (uint64_t) token;
}

/* Reads the operation {"guard", lock}, in which the table `lock` has the path and the token. */
static lua_Integer read_grant(lua_State *L, lua_Integer number, tl_op *out)
{
    lua_getfield(L, -1, "token");
    out->token = token_of(L, number, GUARD_USAGE);
    out->token = guard_token(L, out->token);
    lua_getfield(L, -1, "path");
    out->path = text_of(L, number, GUARD_USAGE);
    lua_pop(L, 1);
    return 2;
}

/* Reads the operation's third element. */
static void read_third(lua_State *L, int op, lua_Integer number, const struct kind *kind,
                       tl_op *out)
{
    const int type = lua_rawgeti(L, op, 3);

    if (kind->kind == TL_OP_GUARD) {
        out->token = token_of(L, number, GUARD_USAGE);
    } else if (kind->kind == TL_OP_COPY) {
        out->to = text_of(L, number, "(copy) needs a source path and a destination path");
    } else if (type == LUA_TSTRING) {
        const struct bytes data = keep(L);

        out->data = data.ptr;
        out->len = data.len;
    } else {
        const bool none =
            codec_is_null(L, -1) || (type == LUA_TNIL && out->kind == TL_OP_CREATE);

        if (!none) refuse(L, number, "needs data (a string or null) as its third element");
        lua_pop(L, 1);
    }
}

static void read_op(lua_State *L, int op, lua_Integer number, tl_op *out)
{
    const struct kind *kind = kind_of(L, op, number);
    lua_Integer last = kind->third != NULL ? 3 : 2;

    *out = (tl_op){ .kind = kind->kind, .version = -1 };
    lua_rawgeti(L, op, 2);
    if (kind->kind == TL_OP_ALIVE) {
        out->token = token_of(L, number, "(alive) needs a session id");
    } else if (kind->kind == TL_OP_GUARD && lua_istable(L, -1)) {
        last = read_grant(L, number, out);
    } else {
        out->path = text_of(L, number, "needs a path");
        if (kind->third != NULL) read_third(L, op, number, kind, out);
    }
    check_members(L, op, number, kind, last);
    out->version = option_integer(L, op, "version", -1, INT32_MAX);
    if (kind->kind != TL_OP_CREATE && kind->kind != TL_OP_PUT) return;
    const tl_creation how = create_options(L, op);

    out->flags = how.flags;
    out->ttl_ms = how.ttl_ms;
    out->linger_ms = how.linger_ms;
}

/* Pushes the operation's result: {path, stat}, plus the fields of its kind. */
static void push_told(lua_State *L, const tl_op *op, const tl_node *n)
{
    const bool reads = op->kind == TL_OP_GET || op->kind == TL_OP_STAT;

    push_node(L, n, op->kind == TL_OP_GET && n->exists);
    if (reads) {
        lua_pushboolean(L, n->exists);
        lua_setfield(L, -2, "exists");
    }
    if (op->kind == TL_OP_DELETE_TREE || op->kind == TL_OP_COPY) {
        lua_pushinteger(L, (lua_Integer) n->count);
        lua_setfield(L, -2, "count");
    }
}

static int push_failed(lua_State *L, int code, int failed)
{
    (void) fail(L, code);
    if (failed >= 0) {
        lua_pushinteger(L, failed + 1);
        lua_setfield(L, -2, "failed");
    }
    return 2;
}

/* Pushes the option `release`, which commit.lua has replaced with {path, token, sent, rejected}. */
static const tl_lock *release_push(lua_State *L, tl_lock *lock)
{
    if (lua_isnil(L, AT_OPTIONS) || lua_getfield(L, AT_OPTIONS, "release") == LUA_TNIL)
        return NULL;
    luaL_argcheck(L, lua_istable(L, -1), AT_OPTIONS, "release must be a grant");
    const int at = lua_gettop(L);

    lock->token = (uint64_t) option_integer(L, at, "token", 0, INT64_MAX);
    const char *path = option_text(L, at, "path");

    snprintf(lock->path, sizeof lock->path, "%s", path == NULL ? "" : path);
    lua_settop(L, at);
    return lock;
}

/* multi(ops, {timeout_ms, guard, release}) -> an array of the operations' results, zxid */
int client_multi(lua_State *L)
{
    static const char *const names[] = { "timeout_ms", "guard", "scope", "release", NULL };
    uint64_t zxid = 0;
    tl_lock lock;
    tl_guard guard;
    int failed = -1;

    luaL_checktype(L, AT_OPS, LUA_TTABLE);
    lua_settop(L, AT_OPTIONS);
    options_check(L, AT_OPTIONS, names);
    tl_call_options how = { .size = sizeof how,
                            .timeout_ms = option_ms(L, AT_OPTIONS, "timeout_ms") };
    const lua_Integer count = (lua_Integer) lua_rawlen(L, AT_OPS);

    luaL_argcheck(L, count <= OPS_MAX, AT_OPS,
                  "the transaction has more than 100,000 operations");
    lua_newtable(L); /* this table is at stack index AT_KEPT */
    how.guard = option_guard(L, AT_OPTIONS, &guard);
    tl_op *const ops = lua_newuserdatauv(L, (size_t) count * sizeof *ops + 1, 0);

    for (lua_Integer i = 0; i < count; i++) {
        if (lua_rawgeti(L, AT_OPS, i + 1) != LUA_TTABLE)
            refuse(L, i + 1, "must be a table");
        read_op(L, lua_gettop(L), i + 1, &ops[i]);
        lua_pop(L, 1);
    }
    struct scratch *s = scratch_push(L);
    tl_nodes *nodes = NULL;

    how.release = release_push(L, &lock);
    const int release = lua_gettop(L);
    tl_client *tl = ask_begin(L, AT_OPTIONS);
    const int code =
        tl == NULL ? TL_CLOSED
                   : tl_multi_as(tl, ops, (size_t) count, &how, &nodes, &zxid, &failed);

    s->got = nodes;
    if (how.release != NULL) { /* from here on, an error must not cause a second release */
        lua_pushboolean(L, true);
        lua_setfield(L, release, "sent");
        lua_pushboolean(L, failed == TL_STILL_HELD);
        lua_setfield(L, release, "rejected");
    }
    (void) ask_end(L, code);
    if (code != 0) return push_failed(L, code, failed);
    lua_createtable(L, (int) count, 0);
    for (lua_Integer i = 0; i < count && nodes != NULL; i++) {
        push_told(L, &ops[i], &nodes->at[i]);
        lua_rawseti(L, -2, i + 1);
    }
    scratch_drop(s);
    lua_pushinteger(L, (lua_Integer) zxid);
    return 2;
}
