#include "lua/sandbox/nulls.h"

#include <lauxlib.h>

#include "lua/sandbox/metatables.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

enum { MEMBER_FUEL = 4 };

static char NULLS; /* the metatable's key for the table of null members */

/* Returns false, and pushes nothing, if the table has none. */
static bool push_nulls(lua_State *L, int table)
{
    if (!metatables_push_own(L, table)) return false;
    if (lua_rawgetp(L, -1, &NULLS) == LUA_TNIL) {
        lua_pop(L, 2);
        return false;
    }
    lua_remove(L, -2);
    return true;
}

/* The __newindex of a map with null members. */
static int assign(lua_State *L)
{
    sandbox_charge(L, MEMBER_FUEL);
    lua_pushvalue(L, 2);
    lua_insert(L, 3);
    lua_rawset(L, 1);
    (void) push_nulls(L, 1);
    lua_insert(L, 2);
    lua_pushnil(L);
    lua_rawset(L, 2);
    return 0;
}

static void push_new_nulls(lua_State *L, int map)
{
    lua_createtable(L, 0, 1);
    lua_createtable(L, 0, 2);
    lua_pushvalue(L, -2);
    lua_rawsetp(L, -2, &NULLS);
    lua_pushcfunction(L, assign);
    lua_setfield(L, -2, "__newindex");
    lua_setmetatable(L, map);
}

static bool has_key(lua_State *L, int table, int key)
{
    lua_pushvalue(L, key);
    const bool found = lua_rawget(L, table) != LUA_TNIL;

    lua_pop(L, 1);
    return found;
}

bool nulls_add_member(lua_State *L, int map)
{
    const int value = lua_gettop(L), key = value - 1, nulls = value + 1;
    const bool has_nulls = push_nulls(L, map);

    if (has_key(L, map, key) || (has_nulls && has_key(L, nulls, key))) {
        lua_settop(L, key);
        return false;
    }
    if (!lua_isnil(L, value)) {
        if (has_nulls) lua_pop(L, 1);
        lua_rawset(L, map);
        return true;
    }
    if (!has_nulls) push_new_nulls(L, map);
    lua_pushvalue(L, key);
    value_push_null(L);
    lua_rawset(L, nulls);
    lua_settop(L, key - 1);
    return true;
}

bool nulls_are_kept(lua_State *L, int table)
{
    if (!push_nulls(L, table)) return false;
    lua_pop(L, 1);
    return true;
}

static void copy_members(lua_State *L, int from, int to)
{
    for (lua_pushnil(L); sandbox_next(L, from) != 0;) {
        sandbox_charge(L, MEMBER_FUEL);
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        sandbox_set_entry(L, to);
    }
}

void nulls_push_explicit(lua_State *L, int table)
{
    const int copy = lua_gettop(L) + 1;

    luaL_checkstack(L, 12, NULL);
    lua_newtable(L);
    (void) push_nulls(L, table);
    copy_members(L, copy + 1, copy);
    lua_pop(L, 1);
    copy_members(L, table, copy);
}
