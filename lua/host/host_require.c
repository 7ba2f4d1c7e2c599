/* host_require.c -- `require "name"` at the top of a recipe. It runs another recipe's
 * source in the same Lua state and returns the result, so recipes can share code without
 * a call.
 *
 * A library is looked up like a recipe (host_sources.c), normally in the transaction's view. A
 * waiting call uses the version from when the call began, unless the library has changed owners
 * since. A Lua state records every source that
 * was loaded into it. */
#include <lauxlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "lua/sandbox/fault.h"
#include "lua/host/host_inside.h"

enum { LIBRARIES_MAX = 16, REQUIRED_BYTES_MAX = 4 * LIBRARIES_MAX * HOST_NAME_BYTES_MAX };

/* The address of this variable is the registry key for the libraries' results. */
static const char LOADED;

/* Returns the library's source, or null bytes. */
static struct bytes find(struct lua_host *h, struct bytes name)
{
    struct script_call call = { .recipe = name,
                                .began = h->from.began,
                                .level = h->from.level };
    struct recipe_source source = { 0 };
    struct bytes text = { 0 };

    if (!host_name_is_legal(name)) return text;
    if (owner_has_changed(h->from.tx, name, call.began)) call.began = 0; /* O4 */
    if (h->from.tx != NULL && source_find(h->from.tx, &call, &h->from.scratch, &source)) {
        return source.text;
    }
    if (h->beside.find != NULL && h->beside.find(h->beside.ctx, name, &text)) return text;
    return (struct bytes){ 0 };
}

bool libraries_hold(struct lua_host *h, const struct recipe_state *s)
{
    struct reader r = reader_of(buf_bytes(&s->libraries));

    while (reader_left(&r) > 0) {
        const struct bytes name = read_bytes(&r, SIZE_MAX),
                           source = read_bytes(&r, SIZE_MAX);

        if (!bytes_equal(find(h, name), source)) return false;
        if (!owner_may_require(h->from.tx, bytes_str(s->name), name)) return false;
    }
    for (r = reader_of(buf_bytes(&s->missing)); reader_left(&r) > 0;) {
        const struct bytes name = read_bytes(&r, SIZE_MAX);

        if (owner_may_require(h->from.tx, bytes_str(s->name), name) &&
            find(h, name).ptr != NULL)
            return false;
    }
    return true;
}

/* The recipe may catch the error. It is then loaded again once the library is available. Each run
 * looks for these names, so their number is limited. */
static void note_missing(struct recipe_state *s, struct bytes name)
{
    size_t count = 0;

    for (struct reader r = reader_of(buf_bytes(&s->missing)); reader_left(&r) > 0;
         count++) {
        if (bytes_equal(read_bytes(&r, SIZE_MAX), name)) return;
    }
    if (count < LIBRARIES_MAX && host_name_is_legal(name)) buf_put_bytes(&s->missing, name);
}

static void push_loaded(lua_State *L)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &LOADED) == LUA_TTABLE) return;
    lua_pop(L, 1);
    lua_newtable(L);
    lua_pushvalue(L, -1);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &LOADED);
}

/* Runs the source of the library named at stack index 1, and pushes its result. */
static void load(lua_State *L, struct recipe_state *s, struct bytes source)
{
    const struct bytes name = bytes_str(lua_tostring(L, 1));

    buf_put_bytes(&s->libraries, name);
    buf_put_bytes(&s->libraries, source);
    sandbox_charge(L, source.len - source.len / SCRIPT_SOURCE_BYTES_PER_FUEL);
    host_push_compiled(L, lua_tostring(L, 1), source);
    host_push_environment(L);
    lua_setupvalue(L, -2, 1);
    sandbox_call_recipe(L, 0, 1);
    if (!lua_istable(L, -1)) {
        fault_raise(L, ERR_SCRIPT_FAILED, "require: the library %s does not return a table",
                    lua_tostring(L, 1));
    }
    about_load_library(L);
}

/* Raises the error for a circular require of the library named at stack index 1. The message
 * shows the cycle by listing the libraries that are still loading. */
static _Noreturn void raise_cycle(lua_State *L, const struct recipe_state *s)
{
    const char *name = lua_tostring(L, 1);
    bool in_cycle = strcmp(s->name, name) == 0;

    lua_pushstring(L, name);
    for (lua_Integer i = 1; lua_rawgeti(L, 2, i) == LUA_TSTRING; i++) {
        const char *library = lua_tostring(L, -1);
        const bool is_loading = lua_getfield(L, 2, library) == LUA_TBOOLEAN;

        lua_pushfstring(L, in_cycle && is_loading ? " -> %s" : "", library);
        in_cycle = in_cycle || strcmp(library, name) == 0;
        lua_replace(L, -3);
        lua_pop(L, 1);
        lua_concat(L, 2);
    }
    fault_raise(L, ERR_SCRIPT_FAILED, "require: %s" HOST_REQUIRE_CYCLE "%s -> %s", name,
                lua_tostring(L, -2), name);
}

/* Records that the recipe requires this library. Missing libraries are recorded too,
 * because storing one later affects the recipe. */
static void note_required(struct lua_host *h, struct bytes name)
{
    if (!host_name_is_legal(name) || h->required.len > REQUIRED_BYTES_MAX) return;
    if (!script_names_have(buf_bytes(&h->required), name))
        buf_put_bytes(&h->required, name);
}

/* Modules often require Lua's own libraries. A recipe with such a name comes first. */
static bool push_standard_library(lua_State *L)
{
    static const char *const names[] = { "math", "string", "table", "utf8" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(names[i], lua_tostring(L, 1)) != 0) continue;
        sandbox_push_environment(L);
        lua_getfield(L, -1, names[i]);
        return true;
    }
    return false;
}

static int require(lua_State *L)
{
    struct recipe_state *s = CONTAINER_OF(sandbox_of(L), struct recipe_state, sandbox);
    struct bytes source;

    luaL_checktype(L, 1, LUA_TSTRING);
    lua_settop(L, 1);
    if (!s->loading) {
        fault_raise(
            L, ERR_SCRIPT_FAILED,
            "require() must be called at the top level of a recipe, not in a function");
    }
    push_loaded(L);
    lua_pushvalue(L, 1);
    if (lua_rawget(L, 2) == LUA_TTABLE) return 1;
    if (!lua_isnil(L, -1) || strcmp(s->name, lua_tostring(L, 1)) == 0) raise_cycle(L, s);
    note_required(s->host, bytes_str(lua_tostring(L, 1)));
    source = find(s->host, bytes_str(lua_tostring(L, 1)));
    if (source.ptr == NULL) {
        note_missing(s, bytes_str(lua_tostring(L, 1)));
        if (push_standard_library(L)) return 1;
        fault_raise(
            L, ERR_NO_RECIPE,
            "require: there is no recipe %s; upload it first with `tidelock recipe put`",
            lua_tostring(L, 1));
    }
    if (!owner_may_require(s->host->from.tx, bytes_str(s->name),
                           bytes_str(lua_tostring(L, 1)))) {
        note_missing(s, bytes_str(lua_tostring(L, 1)));
        if (push_standard_library(L)) return 1;
        fault_raise(
            L, ERR_NOT_PERMITTED,
            "require: cannot load the library %s into the recipe %s, because they have "
            "different owners. Give both the same owner, or use tx:call() instead of "
            "require()",
            lua_tostring(L, 1), s->name);
    }
    /* load() charges the rest. Another owner's source costs no fuel: that owner sets its size. */
    sandbox_charge(L, source.len / SCRIPT_SOURCE_BYTES_PER_FUEL);
    if (lua_rawlen(L, 2) == LIBRARIES_MAX) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "require: a recipe cannot load more than %d libraries", LIBRARIES_MAX);
    }
    lua_pushboolean(L, 1); /* marks the library as loading */
    lua_setfield(L, 2, lua_tostring(L, 1));
    lua_pushvalue(L, 1);
    /* Appends the library's name to the same table, to record the order of loading. */
    lua_rawseti(L, 2, (lua_Integer) lua_rawlen(L, 2) + 1);
    load(L, s, source);
    lua_pushvalue(L, -1);
    lua_setfield(L, 2, lua_tostring(L, 1));
    return 1;
}

static int call_require(lua_State *L)
{
    return sandbox_call_host(L, require);
}

void host_push_environment(lua_State *L)
{
    sandbox_push_environment(L);
    lua_pushcfunction(L, call_require);
    lua_setfield(L, -2, "require");
}
