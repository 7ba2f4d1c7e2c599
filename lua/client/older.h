/* older.h -- emulates the parts of Lua 5.4's C API that the module uses, for Lua 5.1, LuaJIT,
 * 5.2 and 5.3.
 *
 * Before 5.3, numbers are doubles: a whole number counts as an integer, and is inexact above
 * 2^53. Before 5.4 there is no <close>, so objects are closed by close() or by the garbage
 * collector. */
#ifndef LUA_CLIENT_OLDER_H
#define LUA_CLIENT_OLDER_H

#include <lauxlib.h>
#include <lua.h>

#if LUA_VERSION_NUM >= 503
#define INTEGER_FORMAT      "%I"
#define INTEGER_ARGUMENT(n) (n)
#else
/* In these Lua versions, "%f" prints whole numbers without a decimal point. */
#define INTEGER_FORMAT      "%f"
#define INTEGER_ARGUMENT(n) ((lua_Number) (n))
#endif

#if LUA_VERSION_NUM < 504

/* Emulates a userdata's user value with a table. */
static inline void *older_newuserdata(lua_State *L, size_t size, int values)
{
    void *got = lua_newuserdata(L, size);

    if (values == 0) return got;
    lua_newtable(L);
#if LUA_VERSION_NUM == 501
    lua_setfenv(L, -2);
#else
    lua_setuservalue(L, -2);
#endif
    return got;
}

static inline void older_own_table(lua_State *L, int index)
{
#if LUA_VERSION_NUM == 501
    lua_getfenv(L, index);
#else
    lua_getuservalue(L, index);
#endif
}

static inline void older_setvalue(lua_State *L, int index)
{
    older_own_table(L, index);
    lua_insert(L, -2);
    lua_rawseti(L, -2, 1);
    lua_pop(L, 1);
}

static inline void older_getvalue(lua_State *L, int index)
{
    older_own_table(L, index);
    lua_rawgeti(L, -1, 1);
    lua_remove(L, -2);
}

#define lua_newuserdatauv(L, size, values) older_newuserdata(L, size, values)
#define lua_setiuservalue(L, index, n)     older_setvalue(L, index)
#define lua_getiuservalue(L, index, n)     older_getvalue(L, index)
#endif

#if LUA_VERSION_NUM < 503
#define LUA_MAXINTEGER  ((lua_Integer) 1 << 53)
#define OLDER_WHOLE_MAX 9007199254740992.0 /* 2^53 */

static inline int older_isinteger(lua_State *L, int index)
{
    const lua_Number n = lua_tonumber(L, index);

    return lua_type(L, index) == LUA_TNUMBER && n >= -OLDER_WHOLE_MAX &&
           n <= OLDER_WHOLE_MAX && n == (lua_Number) (lua_Integer) n;
}

static inline int older_getfield(lua_State *L, int index, const char *name)
{
    lua_getfield(L, index, name);
    return lua_type(L, -1);
}

static inline int older_rawgeti(lua_State *L, int index, int n)
{
    lua_rawgeti(L, index, n);
    return lua_type(L, -1);
}

#define lua_isinteger(L, index)      older_isinteger(L, index)
#define lua_getfield(L, index, name) older_getfield(L, index, name)
#define lua_rawgeti(L, index, n)     older_rawgeti(L, index, (int) (n))
#define lua_rawseti(L, index, n)     lua_rawseti(L, index, (int) (n))
#endif

#if LUA_VERSION_NUM == 501
#define LUA_OK 0
typedef size_t lua_Unsigned;
#define lua_rawlen(L, index)                       lua_objlen(L, index)
#define lua_absindex(L, index)                     ((index) > 0 ? (index) : lua_gettop(L) + (index) + 1)
#define luaL_checkversion(L)                       ((void) (L))
#define luaL_newlib(L, methods)                    (lua_newtable(L), luaL_setfuncs(L, methods, 0))
#define luaL_loadbufferx(L, text, len, name, mode) luaL_loadbuffer(L, text, len, name)

static inline void older_setfuncs(lua_State *L, const luaL_Reg *functions)
{
    for (; functions->name != NULL; functions++) {
        lua_pushcfunction(L, functions->func);
        lua_setfield(L, -2, functions->name);
    }
}

static inline void older_setmetatable(lua_State *L, const char *name)
{
    luaL_getmetatable(L, name);
    lua_setmetatable(L, -2);
}

static inline const char *older_tolstring(lua_State *L, int index)
{
    if (!luaL_callmeta(L, index, "__tostring")) {
        if (lua_isstring(L, index)) {
            lua_pushvalue(L, index);
        } else {
            lua_pushstring(L, luaL_typename(L, index));
        }
    }
    return lua_tostring(L, -1);
}

#define luaL_setfuncs(L, functions, values) older_setfuncs(L, functions)
#define luaL_setmetatable(L, name)          older_setmetatable(L, name)
#define luaL_tolstring(L, index, len)       older_tolstring(L, index)
#endif

#endif
