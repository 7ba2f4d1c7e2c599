#include "lua/sandbox/value.h"

#include <lauxlib.h>

#include "core/base/utf8.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/metatables.h"
#include "lua/sandbox/nulls.h"

static void make_mark(lua_State *L, const char *mark)
{
    luaL_newmetatable(L, mark);
    lua_pop(L, 1);
}

void value_setup(lua_State *L)
{
    make_mark(L, VALUE_ARRAY);
    make_mark(L, VALUE_MAP);
    make_mark(L, VALUE_BINARY);
    make_mark(L, VALUE_DECODED);
}

void value_push_null(lua_State *L)
{
    lua_pushlightuserdata(L, NULL);
}

bool value_is_null(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TLIGHTUSERDATA && lua_touserdata(L, index) == NULL;
}

bool value_has_mark(lua_State *L, int index, const char *mark)
{
    bool marked;

    if (lua_type(L, index) != LUA_TTABLE || !metatables_push_own(L, index)) return false;
    luaL_getmetatable(L, mark);
    marked = lua_rawequal(L, -1, -2);
    lua_pop(L, 2);
    return marked;
}

enum value_mark value_prepare_table(lua_State *L, int *table)
{
    const int index = *table;

    if (!lua_getmetatable(L, index)) return MARK_NONE;
    lua_pop(L, 1);
    if (value_has_mark(L, index, VALUE_DECODED)) return MARK_DECODED;
    if (value_has_mark(L, index, VALUE_ARRAY)) return MARK_ARRAY;
    if (value_has_mark(L, index, VALUE_MAP)) return MARK_MAP;
    if (value_has_mark(L, index, VALUE_BINARY)) return MARK_BINARY;
    if (!nulls_are_kept(L, index)) return MARK_NONE;
    nulls_push_explicit(L, index);
    *table = lua_gettop(L);
    return MARK_MAP;
}

void value_check_key(lua_State *L, int table, lua_Integer key)
{
    lua_pushfstring(L, "%I", key);
    if (lua_rawget(L, table) != LUA_TNIL) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "a table has both the keys %I and \"%I\", which JSON and clients "
                    "cannot tell apart: use one type of key",
                    key, key);
    }
    lua_pop(L, 1);
}

void value_put_text(struct buf *out, struct bytes text, size_t len_max)
{
    const size_t first = out->len, len = text.len < len_max ? text.len : len_max;
    size_t at = 0;

    buf_put(out, text.ptr, len);
    while (at < len) {
        const size_t step = utf8_step(bytes_of(text.ptr + at, text.len - at));

        if (at + step > len) break;
        if (step == 0) out->ptr[first + at++] = '?';
        at += step;
    }
    out->len = first + at;
}
