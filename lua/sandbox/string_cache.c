#include "lua/sandbox/string_cache.h"

#include <assert.h>
#include <lauxlib.h>

enum { PLACE_SHIFT = 59 };
static_assert(STRING_CACHE_MAX == 1 << (64 - PLACE_SHIFT), "there is a place for each");

void string_cache_init(struct string_cache *k, lua_State *L)
{
    *k = (struct string_cache){ .first = lua_gettop(L) + 1 };
    luaL_checkstack(L, STRING_CACHE_MAX + 8, NULL);
    lua_settop(L, k->first + STRING_CACHE_MAX - 1);
}

void string_cache_fini(struct string_cache *k, lua_State *L)
{
    lua_replace(L, k->first);
    lua_settop(L, k->first);
}

/* The lowest `len` bytes. */
static uint64_t cut(uint64_t eight, size_t len)
{
    return len >= 8 ? eight : eight & (((uint64_t) 1 << 8 * len) - 1);
}

const char *string_cache_push(struct string_cache *k, lua_State *L, struct bytes text,
                              size_t len)
{
    if (len > STRING_CACHE_BYTES_MAX || text.len <= STRING_CACHE_BYTES_MAX) {
        lua_pushlstring(L, (const char *) text.ptr, len);
        return NULL;
    }
    struct cached_string s = { .low = cut(get_u64(text.ptr), len),
                               .high = len > 8 ? cut(get_u64(text.ptr + 8), len - 8) : 0,
                               .len = len };
    const uint64_t mixed = (s.low ^ s.high * 31 ^ len) * 0x9e3779b97f4a7c15u;
    const int place = (int) (mixed >> PLACE_SHIFT);
    struct cached_string *known = &k->strings[place];

    if (known->text != NULL && known->low == s.low && known->high == s.high &&
        known->len == len) {
        lua_pushvalue(L, k->first + place);
        return known->text;
    }
    s.text = lua_pushlstring(L, (const char *) text.ptr, len);
    lua_copy(L, -1, k->first + place);
    *known = s;
    return s.text;
}
