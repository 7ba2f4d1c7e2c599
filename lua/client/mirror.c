/* Reads from a mirror's memory. tidelock.lua adds the reads from a server, which may yield. */
#include "lua/client/module.h"

#define MIRROR "tidelock.mirror"

struct lua_mirror {
    tl_mirror *mirror; /* NULL after close() */
};

/* NULL if the mirror or its client, which then has freed it, is closed. Valid until Lua runs. */
static tl_mirror *mirror_open(lua_State *L)
{
    const struct lua_mirror *m = luaL_checkudata(L, 1, MIRROR);

    lua_getiuservalue(L, 1, 1);
    const bool is_open = client_open(L, -1) != NULL;

    lua_pop(L, 1);
    return is_open ? m->mirror : NULL;
}

/* get(path) -> data, mzxid. err.code is "stale" if only a server can answer. */
static int mirror_get(lua_State *L)
{
    const char *path = argument_text(L, 2, "path");
    struct scratch *s = scratch_push(L);
    tl_mirror *m = mirror_open(L);
    char *data = NULL;
    size_t len = 0;
    uint64_t mzxid = 0;
    const int code =
        m == NULL ? TL_CLOSED : tl_mirror_try_get(m, path, &data, &len, &mzxid);

    s->got = data;
    if (code != 0) return fail(L, code);
    if (data == NULL) {
        codec_push_null(L);
    } else {
        lua_pushlstring(L, data, len);
    }
    scratch_drop(s);
    lua_pushinteger(L, (lua_Integer) mzxid);
    return 2;
}

static int mirror_exists(lua_State *L)
{
    const char *path = argument_text(L, 2, "path");
    tl_mirror *m = mirror_open(L);
    const int code = m == NULL ? TL_CLOSED : tl_mirror_try_get(m, path, NULL, NULL, NULL);

    if (code != 0 && code != TL_NO_NODE) return fail(L, code);
    lua_pushboolean(L, code == 0);
    return 1;
}

static int mirror_children(lua_State *L)
{
    const char *path = argument_text(L, 2, "path");
    struct scratch *s = scratch_push(L);
    tl_mirror *m = mirror_open(L);
    char *names = NULL;
    size_t count = 0;
    const int code =
        m == NULL ? TL_CLOSED : tl_mirror_try_children(m, path, &names, &count);

    s->got = names;
    if (code != 0) return fail(L, code);
    push_names(L, names, count);
    scratch_drop(s);
    return 1;
}

static void set_count(lua_State *L, const char *name, uint64_t count)
{
    lua_pushinteger(L, (lua_Integer) count);
    lua_setfield(L, -2, name);
}

static int mirror_stats(lua_State *L)
{
    tl_mirror *m = mirror_open(L);
    tl_mirror_stats stats = { .problem = TL_CLOSED };

    if (m != NULL) tl_mirror_get_stats(m, &stats);
    lua_createtable(L, 0, 4);
    set_count(L, "local_reads", stats.local_reads);
    set_count(L, "server_reads", stats.server_reads);
    set_count(L, "bytes", stats.bytes);
    if (stats.problem == 0) return 1;
    lua_pushstring(L, tl_error_name(stats.problem));
    lua_setfield(L, -2, "problem");
    return 1;
}

static int mirror_close(lua_State *L)
{
    struct lua_mirror *m = luaL_checkudata(L, 1, MIRROR);

    tl_mirror_close(mirror_open(L));
    m->mirror = NULL;
    lua_pushboolean(L, 1);
    return 1;
}

/* (client, path, options) */
static int mirror_new(lua_State *L)
{
    static const char *const names[] = { "max_staleness_ms", "linearizable", "max_bytes",
                                         NULL };
    (void) client_open(L, 1); /* checks the type */
    const char *path = argument_text(L, 2, "path");

    options_check(L, 3, names);
    const tl_mirror_options options = {
        .max_staleness_ms =
            (uint32_t) option_integer(L, 3, "max_staleness_ms", 0, UINT32_MAX),
        .linearizable = option_flag(L, 3, "linearizable"),
        .max_bytes = (uint64_t) option_integer(L, 3, "max_bytes", 0, LUA_MAXINTEGER),
    };
    struct lua_mirror *m = lua_newuserdatauv(L, sizeof *m, 1);

    m->mirror = NULL;
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1); /* the client lives as long as its mirrors */
    luaL_setmetatable(L, MIRROR);
    tl_client *tl = client_open(L, 1);
    const int code =
        tl == NULL ? TL_CLOSED : tl_mirror_open(tl, path, &options, &m->mirror);

    return code == 0 ? 1 : fail(L, code);
}

void mirror_setup(lua_State *L, int module)
{
    static const luaL_Reg methods[] = {
        { "get", mirror_get },           { "exists", mirror_exists },
        { "children", mirror_children }, { "stats", mirror_stats },
        { "close", mirror_close },       { NULL, NULL }
    };

    luaL_newmetatable(L, MIRROR);
    lua_pushcfunction(L, mirror_close);
    lua_setfield(L, -2, "__gc");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable"); /* finalizers are called once, by the collector */
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
    lua_pushcfunction(L, mirror_new);
    lua_setfield(L, module, "open_mirror");
}
