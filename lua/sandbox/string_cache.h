/* string_cache.h -- short strings that came before in a text that is read.
 *
 * Lua has one copy of each short string, and looks for it by a hash of all its bytes. Most
 * of structured data are names that came a moment ago: here these stand on Lua's stack, and
 * are found by two comparisons. It is worth its room for texts of some hundred bytes. */
#ifndef LUA_SANDBOX_STRING_CACHE_H
#define LUA_SANDBOX_STRING_CACHE_H

#include <lua.h>

#include "core/base/bytes.h"

enum {
    STRING_CACHE_MAX = 32,
    STRING_CACHE_BYTES_MAX = 15, /* of a string */
    STRING_CACHE_TEXT_MIN = 256, /* for less text there is nothing to win */
};

struct string_cache {
    int first; /* where the first one stands on the stack */
    struct cached_string {
        uint64_t low, high; /* its bytes; zeros behind them */
        size_t len;
        const char *text; /* as Lua has it; NULL: there is none */
    } strings[STRING_CACHE_MAX];
};

/* Takes STRING_CACHE_MAX places on the stack; string_cache_fini() leaves the value on top in their place.
 */
void string_cache_init(struct string_cache *k, lua_State *L);
void string_cache_fini(struct string_cache *k, lua_State *L);

/* Pushes the string of `len` bytes at `text.ptr`, behind which the rest of the text is.
 * Returns it as Lua has it, or NULL: it is long, and another one may be equal to it. */
const char *string_cache_push(struct string_cache *k, lua_State *L, struct bytes text,
                              size_t len);

#endif
