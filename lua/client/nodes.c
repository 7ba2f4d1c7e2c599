/* The methods on nodes, which correspond to the functions of tidelock.h. multi() is in multi.c. */
#include <lauxlib.h>

#include "core/rpc/methods.h"
#include "lua/client/module.h"

void push_stat(lua_State *L, const tl_stat *stat)
{
    lua_createtable(L, 0, STAT_FIELDS_COUNT);
#define F(member, name)                                                                    \
    lua_pushinteger(L, (lua_Integer) stat->member);                                        \
    lua_setfield(L, -2, name);
    STAT_FIELDS(F)
#undef F
}

/* --- the tree --- */

/* get(path, options) -> data, stat */
static int client_get(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    struct scratch *s = scratch_push(L);
    tl_client *tl = ask_begin(L, 3);
    char *data = NULL;
    size_t len = 0;
    tl_stat stat;
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_get_as(tl, path, &how, &data, &len, &stat));

    s->got = data;
    if (code != 0) return fail(L, code);
    if (data == NULL) {
        codec_push_null(L);
    } else {
        lua_pushlstring(L, data, len);
    }
    scratch_drop(s);
    push_stat(L, &stat);
    return 2;
}

static int client_stat(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    tl_client *tl = ask_begin(L, 3);
    tl_stat stat;
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_get_stat_as(tl, path, &how, &stat));

    if (code != 0) return fail(L, code);
    push_stat(L, &stat);
    return 1;
}

static int client_set(lua_State *L)
{
    static const char *const names[] = { "version", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    const struct bytes data = argument_data(L, 3, "data");
    tl_guard guard;
    tl_stat stat;

    options_check(L, 4, names);
    const lua_Integer version = option_integer(L, 4, "version", -1, INT32_MAX);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    tl_client *tl = ask_begin(L, 4);
    const int code = ask_end(
        L, tl == NULL ? TL_CLOSED
                      : tl_set(tl, path, data.ptr, data.len, version, guarded, &stat));

    if (code != 0) return fail(L, code);
    push_stat(L, &stat);
    return 1;
}

static int client_put(lua_State *L)
{
    static const char *const names[] = { "ttl_ms", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    const struct bytes data = argument_data(L, 3, "data");
    tl_guard guard;
    tl_stat stat;

    options_check(L, 4, names);
    const uint64_t ttl_ms = create_options(L, 4).ttl_ms;
    const tl_guard *guarded = option_guard(L, 4, &guard);
    tl_client *tl = ask_begin(L, 4);
    const int code = ask_end(
        L, tl == NULL ? TL_CLOSED
                      : tl_put(tl, path, data.ptr, data.len, ttl_ms, guarded, &stat));

    if (code != 0) return fail(L, code);
    push_stat(L, &stat);
    return 1;
}

unsigned create_flags(lua_State *L, int arg)
{
    return (option_flag(L, arg, "ephemeral") ? TL_EPHEMERAL : 0u) |
           (option_flag(L, arg, "sequential") ? TL_SEQUENTIAL : 0u) |
           (option_flag(L, arg, "parents") ? TL_PARENTS : 0u) |
           (option_flag(L, arg, "container") ? TL_CONTAINER : 0u);
}

tl_creation create_options(lua_State *L, int arg)
{
    const lua_Integer ttl_ms = option_integer(L, arg, "ttl_ms", 0, INT64_MAX);
    const lua_Integer linger_ms = option_integer(L, arg, "linger_ms", 0, INT64_MAX);

    return (tl_creation){ create_flags(L, arg), (uint64_t) ttl_ms, (uint64_t) linger_ms };
}

static int client_create(lua_State *L)
{
    static const char *const names[] = { "ephemeral", "sequential", "parents",
                                         "container", "ttl_ms",     "linger_ms",
                                         "guard",     "scope",      NULL };
    const char *path = argument_text(L, 2, "path");
    struct bytes data = { 0 };
    char *created = NULL;
    tl_guard guard;
    tl_stat stat;

    if (!lua_isnoneornil(L, 3)) data = argument_data(L, 3, "data");
    options_check(L, 4, names);
    const tl_creation how = create_options(L, 4);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    struct scratch *s = scratch_push(L);
    tl_client *tl = ask_begin(L, 4);
    const int code = ask_end(L, tl == NULL ? TL_CLOSED
                                           : tl_create_as(tl, path, data.ptr, data.len,
                                                          &how, guarded, &created, &stat));

    s->got = created;
    if (code != 0) return fail(L, code);
    lua_pushstring(L, created);
    scratch_drop(s);
    push_stat(L, &stat);
    return 2;
}

static int client_delete(lua_State *L)
{
    static const char *const names[] = { "version", "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    tl_guard guard;

    options_check(L, 3, names);
    const lua_Integer version = option_integer(L, 3, "version", -1, INT32_MAX);
    const tl_guard *guarded = option_guard(L, 3, &guard);
    tl_client *tl = ask_begin(L, 3);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_delete(tl, path, version, guarded));

    if (code != 0) return fail(L, code);
    lua_pushboolean(L, 1);
    return 1;
}

void push_names(lua_State *L, const char *at, size_t count)
{
    lua_createtable(L, (int) count, 0);
    for (size_t i = 1; i <= count; i++) {
        lua_pushstring(L, at);
        lua_rawseti(L, -2, (lua_Integer) i);
        at += strlen(at) + 1;
    }
}

static int client_children(lua_State *L)
{
    static const char *const names[] = { "after", "limit", OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;
    char *list = NULL;
    size_t count = 0;
    bool more = false;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    const unsigned limit = (unsigned) option_integer(L, 3, "limit", 0, UINT32_MAX);
    const char *after = option_text(L, 3, "after");
    struct scratch *s = scratch_push(L);
    tl_client *tl = ask_begin(L, 3);
    const int code = ask_end(
        L, tl == NULL ? TL_CLOSED
                      : tl_children_as(tl, path, after, limit, &how, &list, &count, &more));

    s->got = list;
    if (code != 0) return fail(L, code);
    push_names(L, list, count);
    scratch_drop(s);
    lua_pushboolean(L, more);
    return 2;
}

/* --- many nodes --- */

static int client_touch(lua_State *L)
{
    static const char *const names[] = { "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    tl_guard guard;
    tl_stat stat;

    options_check(L, 3, names);
    const tl_guard *guarded = option_guard(L, 3, &guard);
    tl_client *tl = ask_begin(L, 3);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_touch(tl, path, guarded, &stat));

    if (code != 0) return fail(L, code);
    push_stat(L, &stat);
    return 1;
}

static int client_delete_tree(lua_State *L)
{
    static const char *const names[] = { "guard", "scope", NULL };
    const char *path = argument_text(L, 2, "path");
    uint64_t deleted = 0;
    tl_guard guard;

    options_check(L, 3, names);
    const tl_guard *guarded = option_guard(L, 3, &guard);
    tl_client *tl = ask_begin(L, 3);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_delete_tree(tl, path, guarded, &deleted));

    if (code != 0) return fail(L, code);
    lua_pushinteger(L, (lua_Integer) deleted);
    return 1;
}

static int client_copy(lua_State *L)
{
    static const char *const names[] = { "guard", "scope", NULL };
    const char *from = argument_text(L, 2, "from"), *to = argument_text(L, 3, "to");
    uint64_t copied = 0;
    tl_guard guard;

    options_check(L, 4, names);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    tl_client *tl = ask_begin(L, 4);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_copy(tl, from, to, guarded, &copied));

    if (code != 0) return fail(L, code);
    lua_pushinteger(L, (lua_Integer) copied);
    return 1;
}

void push_node(lua_State *L, const tl_node *n, bool data)
{
    lua_createtable(L, 0, 3);
    lua_pushstring(L, n->path);
    lua_setfield(L, -2, "path");
    push_stat(L, &n->stat);
    lua_setfield(L, -2, "stat");
    if (!data) return;
    if (n->data == NULL) {
        codec_push_null(L);
    } else {
        lua_pushlstring(L, n->data, n->len);
    }
    lua_setfield(L, -2, "data");
}

static int client_tree(lua_State *L)
{
    static const char *const names[] = { "after", "limit",          "data",
                                         "depth", OPTIONS_OF_READS, NULL };
    const char *path = argument_text(L, 2, "path");
    tl_call_options how;
    tl_nodes *nodes = NULL;
    bool more = false;

    options_check(L, 3, names);
    option_reads(L, 3, &how);
    how.depth = (uint32_t) option_integer(L, 3, "depth", 0, UINT32_MAX);
    const unsigned limit = (unsigned) option_integer(L, 3, "limit", 0, UINT32_MAX);
    const char *after = option_text(L, 3, "after");
    const bool data = option_flag(L, 3, "data");
    struct scratch *s = scratch_push(L);
    tl_client *tl = ask_begin(L, 3);
    const int code = ask_end(
        L, tl == NULL ? TL_CLOSED
                      : tl_tree_as(tl, path, after, limit, data, &how, &nodes, &more));

    s->got = nodes;
    if (code != 0) return fail(L, code);
    lua_createtable(L, (int) nodes->count, 0);
    for (size_t i = 0; i < nodes->count; i++) {
        push_node(L, &nodes->at[i], data);
        lua_rawseti(L, -2, (lua_Integer) i + 1);
    }
    scratch_drop(s);
    lua_pushboolean(L, more);
    return 2;
}

/* put_recipes(directory, options) */
static int client_put_recipes(lua_State *L)
{
    static const char *const names[] = { "scope", NULL };
    const char *directory = argument_text(L, 2, "directory");
    size_t stored = 0;

    if (lua_istable(L, 1))
        return luaL_error(
            L, "put_recipes() is not available on an event-loop client, because it "
               "blocks. Call it on a client from tidelock.connect()");
    options_check(L, 3, names);
    tl_client *tl = ask_begin(L, 3);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_put_recipes(tl, directory, &stored));

    if (code != 0) return fail(L, code);
    lua_pushinteger(L, (lua_Integer) stored);
    return 1;
}

static int client_quota(lua_State *L)
{
    static const char *const names[] = { "nodes", "bytes", "scope", NULL };
    const char *path = argument_text(L, 2, "path");

    options_check(L, 3, names);
    uint64_t nodes = (uint64_t) option_integer(L, 3, "nodes", -1, LUA_MAXINTEGER);
    uint64_t bytes = (uint64_t) option_integer(L, 3, "bytes", -1, LUA_MAXINTEGER);

    /* An omitted limit stays, but omitting both removes the quota. */
    if (nodes == UINT64_MAX && bytes == UINT64_MAX) nodes = bytes = 0;
    tl_client *tl = ask_begin(L, 3);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED : tl_quota_set(tl, path, nodes, bytes));

    if (code != 0) return fail(L, code);
    lua_pushboolean(L, 1);
    return 1;
}

const luaL_Reg NODE_METHODS[] = {
    { "get", client_get },
    { "set", client_set },
    { "create", client_create },
    { "delete", client_delete },
    { "stat", client_stat },
    { "children", client_children },
    { "put", client_put },
    { "touch", client_touch },
    { "delete_tree", client_delete_tree },
    { "copy", client_copy },
    { "tree", client_tree },
    { "multi", client_multi },
    { "put_recipes", client_put_recipes },
    { "quota", client_quota },
    { NULL, NULL },
};
