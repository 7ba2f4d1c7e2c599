/* scope.c -- scopes, which give a deadline and a cancellation to the calls that name them. */
#include "core/base/os_time.h"
#include "lua/client/module.h"

#define SCOPE "tidelock.scope"

int scope_new(lua_State *L)
{
    (void) client_open(L, 1); /* it is one */
    const lua_Integer timeout_ms = luaL_optinteger(L, 2, TL_FOREVER);

    luaL_argcheck(L, timeout_ms >= 0 && timeout_ms <= UINT32_MAX, 2,
                  "timeout_ms must be 0 to 4294967295");
    tl_scope_init(lua_newuserdatauv(L, sizeof(tl_scope), 1),
                  timeout_ms == 0 ? 1 : (uint32_t) timeout_ms);
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1);
    luaL_setmetatable(L, SCOPE);
    return 1;
}

static bool is_scope(lua_State *L, int index)
{
    if (lua_type(L, index) != LUA_TUSERDATA || !lua_getmetatable(L, index)) return false;
    luaL_getmetatable(L, SCOPE);
    const bool is = lua_rawequal(L, -1, -2);

    lua_pop(L, 2);
    return is;
}

tl_scope *option_scope(lua_State *L, int arg)
{
    if (arg == 0 || lua_isnoneornil(L, arg)) return NULL;
    if (lua_getfield(L, arg, "scope") == LUA_TNIL) {
        lua_pop(L, 1);
        return NULL;
    }
    luaL_argcheck(L, is_scope(L, -1), arg,
                  "the option `scope` must be an object that client:scope() returned");
    return lua_touserdata(L, -1);
}

lua_Integer scope_left_ms(const tl_scope *scope)
{
    const uint64_t now_ms = os_ms(CLOCK_BOOTTIME);

    if (scope == NULL || scope->deadline_ms == UINT64_MAX) return -1;
    return scope->deadline_ms > now_ms ? (lua_Integer) (scope->deadline_ms - now_ms) : 0;
}

static int scope_cancel(lua_State *L)
{
    tl_scope *scope = luaL_checkudata(L, 1, SCOPE);

    lua_getiuservalue(L, 1, 1);
    tl_client *tl = client_open(L, -1);

    if (tl != NULL) tl_scope_cancel(tl, scope);
    scope->cancelled = 1; /* also when the client is closed */
    return 0;
}

static int scope_error(lua_State *L)
{
    const int code = tl_scope_error(luaL_checkudata(L, 1, SCOPE));

    if (code == 0) {
        lua_pushnil(L);
    } else {
        (void) fail_plainly(L, code);
    }
    return 1;
}

static int scope_left(lua_State *L)
{
    const lua_Integer left_ms = scope_left_ms(luaL_checkudata(L, 1, SCOPE));

    lua_pushinteger(L, left_ms < 0 ? TL_FOREVER : left_ms);
    return 1;
}

uint32_t argument_sleep(lua_State *L)
{
    static const char *const names[] = { "scope", NULL };
    const lua_Integer ms = luaL_checkinteger(L, 2);

    luaL_argcheck(L, ms >= 0 && ms <= UINT32_MAX, 2, "ms must be 0 to 4294967295");
    options_check(L, 3, names);
    return (uint32_t) ms;
}

void scope_setup(lua_State *L)
{
    static const luaL_Reg methods[] = { { "cancel", scope_cancel },
                                        { "error", scope_error },
                                        { "left_ms", scope_left },
                                        { NULL, NULL } };

    luaL_newmetatable(L, SCOPE);
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}
