/* text.h -- converts between Lua strings and bytes. The bytes live as long as the
 * string. */
#ifndef LUA_SANDBOX_TEXT_H
#define LUA_SANDBOX_TEXT_H

#include <lauxlib.h>

#include "core/base/bytes.h"

static inline void text_push(lua_State *L, struct bytes text)
{
    lua_pushlstring(L, (const char *) text.ptr, text.len);
}

/* Converts a number to a string. Any other value that is not a string raises an error. */
static inline struct bytes text_at(lua_State *L, int index)
{
    size_t len;
    const char *text = luaL_checklstring(L, index, &len);

    return bytes_of(text, len);
}

/* Like text_at(), but a number also raises an error. */
static inline struct bytes text_strictly_at(lua_State *L, int index)
{
    size_t len;

    if (lua_type(L, index) != LUA_TSTRING)
        luaL_checktype(L, index, LUA_TSTRING); /* This call raises the type error. */
    const char *text = lua_tolstring(L, index, &len);

    return bytes_of(text, len);
}

#endif
