/* keys.h -- the keys of a Lua table in an order that does not depend on hashing: integers
 * first, then strings, each ascending. For `pairs` and for maps in MessagePack.
 *
 * Called inside sandbox_call() only; pays its fuel itself. */
#ifndef LUA_SANDBOX_KEYS_H
#define LUA_SANDBOX_KEYS_H

#include <lua.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct key {
    const char *str; /* NULL: an integer */
    size_t len;
    union {
        lua_Integer integer;
        uint64_t
            first; /* of a string: its first bytes, so that numbers are compared, mostly */
    };
    int value; /* by keys_gather_pairs(): where it stands on the stack; 0: it does not */
};

enum { KEYS_SMALL = 32 };

struct keys {
    size_t count;
    size_t others;        /* by keys_gather_plain(): the keys that it has left out */
    bool sequence;        /* exactly 1 .. count: `at` is not filled */
    const struct key *at; /* borrowed: while the table is not changed */
    struct key small[KEYS_SMALL];
};

/* Fills `k` and pushes one value, which holds what `k` needs. Raises on a key that is
 * neither an integer nor a string. */
void keys_gather(lua_State *L, int table, struct keys *k);

/* The same, but it only counts such keys. */
void keys_gather_plain(lua_State *L, int table, struct keys *k);

static inline bool key_is_plain(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING || lua_isinteger(L, index);
}

/* The same for who wants the values, too: unless there are very many they are pushed, so
 * that nobody looks for them again. Of what may be a list they are not. The caller sets the
 * top of the stack back. */
void keys_gather_pairs(lua_State *L, int table, bool may_be_list, struct keys *k);

/* A list is best walked at once, but only its end tells that it is one:
 *
 *     for (lua_pushnil(L); keys_next_of_list(L, table, &at); lua_pop(L, 1)) ...
 *     if (at != lua_rawlen(L, table)) ... it is none: forget what was made, gather the keys
 *
 * `at` begins as 0. Pushes the next key and value; at the end the last key is gone. */
static inline bool keys_next_of_list(lua_State *L, int table, size_t *at)
{
    if (lua_next(L, table) == 0) return false;
    if (lua_isinteger(L, -2) && lua_tointeger(L, -2) == (lua_Integer) *at + 1) {
        ++*at;
        return true;
    }
    lua_pop(L, 2);
    *at = SIZE_MAX;
    return false;
}

/* Strings sort last. */
static inline bool keys_have_string(const struct keys *k)
{
    return !k->sequence && k->count > 0 && k->at[k->count - 1].str != NULL;
}

void key_push(lua_State *L, const struct key *key);

#endif
