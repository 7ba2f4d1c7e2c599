/* text.h -- strings of Lua as bytes, which live as long as the string does; and back. */
#ifndef LUA_SANDBOX_TEXT_H
#define LUA_SANDBOX_TEXT_H

#include <lauxlib.h>

#include "core/base/bytes.h"

static inline void text_push(lua_State *L, struct bytes text)
{
    lua_pushlstring(L, (const char *) text.ptr, text.len);
}

/* A number becomes a string; anything else raises. */
static inline struct bytes text_at(lua_State *L, int index)
{
    size_t len;
    const char *text = luaL_checklstring(L, index, &len);

    return bytes_of(text, len);
}

/* A number raises, too. */
static inline struct bytes text_strictly_at(lua_State *L, int index)
{
    luaL_checktype(L, index, LUA_TSTRING);
    return text_at(L, index);
}

#endif
