#include "lua/sandbox/wait.h"

static char wait_marker; /* only its address matters */

void tx_object_push_wait(lua_State *L)
{
    lua_pushlightuserdata(L, &wait_marker);
}

bool tx_object_is_wait(lua_State *L, int index)
{
    if (lua_type(L, index) != LUA_TLIGHTUSERDATA) return false;
    return lua_touserdata(L, index) == &wait_marker;
}
