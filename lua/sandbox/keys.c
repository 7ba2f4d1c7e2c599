#include "lua/sandbox/keys.h"

#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

#include "lua/sandbox/fault.h"
#include "lua/sandbox/sandbox.h"

#define SWAP(a, b)                                                                         \
    do {                                                                                   \
        const struct key c = a;                                                            \
        a = b;                                                                             \
        b = c;                                                                             \
    } while (0)

enum {
    HANDFUL = 8,
    VALUES_MAX =
        1024, /* on the stack, of one table with their keys: 64 may lie in each other */
    STACK_STEP = 8, /* entries that room is reserved for at a time; more would grow the stack */
};

/* The first eight bytes as a number that sorts as they do; zeros for those that lack. */
static uint64_t first_of(const char *str, size_t len)
{
    uint8_t first[8] = { 0 };

    if (len >= sizeof first) return get_u64_be((const uint8_t *) str);
    for (size_t i = 0; i < len; i++) first[i] = (uint8_t) str[i];
    return get_u64_be(first);
}

static int key_cmp(const void *left, const void *right)
{
    const struct key *a = left, *b = right;
    size_t len;
    int order = 0;

    if (a->str == NULL || b->str == NULL) {
        if (a->str != b->str) return a->str == NULL ? -1 : 1;
        return (a->integer > b->integer) - (a->integer < b->integer);
    }
    if (a->first != b->first) return a->first > b->first ? 1 : -1;
    len = a->len < b->len ? a->len : b->len;
    if (len > sizeof a->first) {
        order = memcmp(a->str + sizeof a->first, b->str + sizeof a->first,
                       len - sizeof a->first);
    }
    return order != 0 ? order : (a->len > b->len) - (a->len < b->len);
}

static inline bool is_less(const struct key *a, const struct key *b)
{
    if (a->str != NULL && b->str != NULL && a->first != b->first)
        return a->first < b->first;
    return key_cmp(a, b) < 0;
}

static void sort_handful(struct key *at, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        const struct key key = at[i];
        size_t to = i;

        for (; to > 0 && is_less(&key, &at[to - 1]); to--) at[to] = at[to - 1];
        at[to] = key;
    }
}

/* Around the middle one of three; all keys are different. Returns how many are less. */
static size_t part(struct key *at, size_t n)
{
    size_t low = 0, high = n - 1;
    struct key middle;

    if (is_less(&at[high], &at[low])) SWAP(at[low], at[high]);
    if (is_less(&at[n / 2], &at[low])) SWAP(at[low], at[n / 2]);
    if (is_less(&at[high], &at[n / 2])) SWAP(at[n / 2], at[high]);
    middle = at[n / 2];
    for (;;) {
        while (is_less(&at[++low], &middle)) continue;
        while (is_less(&middle, &at[--high])) continue;
        if (low >= high) return low;
        SWAP(at[low], at[high]);
    }
}

/* A fifth of what qsort() takes for a hundred keys. That is left what somebody has put in
 * an order that makes one of the parts small again and again. */
static void sort(struct key *at, size_t n)
{
    for (int tries = 24; n > HANDFUL; tries--) {
        if (tries == 0) {
            qsort(at, n, sizeof *at, key_cmp);
            return;
        }
        const size_t less = part(at, n);

        if (less > n / 2) {
            sort(at + less, n - less);
            n = less;
        } else {
            sort(at, less);
            at += less;
            n -= less;
        }
    }
    sort_handful(at, n);
}

/* The key on top of the stack's second place, as lua_next() leaves it. */
static struct key key_read(lua_State *L, int index)
{
    struct key key = { 0 };

    if (lua_type(L, index) == LUA_TSTRING) {
        key.str = lua_tolstring(L, index, &key.len);
        key.first = first_of(key.str, key.len);
    } else if (lua_isinteger(L, index)) {
        key.integer = lua_tointeger(L, index);
    } else {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the keys of a table must be integers or strings, not %s",
                    lua_typename(L, lua_type(L, index)));
    }
    return key;
}

static void count(lua_State *L, int table, bool skips_others, struct keys *k)
{
    size_t border = lua_rawlen(L, table);

    k->count = k->others = 0;
    k->sequence = true;
    for (lua_pushnil(L); sandbox_next(L, table) != 0; lua_pop(L, 1)) {
        if (skips_others && !key_is_plain(L, -2)) {
            k->others++;
            continue;
        }
        struct key key = key_read(L, -2);

        if (key.str != NULL || key.integer < 1 || (size_t) key.integer > border) {
            k->sequence = false;
        }
        k->count++;
    }
    if (k->count != border || k->others > 0) k->sequence = false;
}

static void fill(lua_State *L, int table, bool has_others, struct key *at)
{
    size_t i = 0;

    for (lua_pushnil(L); sandbox_next(L, table) != 0; lua_pop(L, 1)) {
        if (!has_others || key_is_plain(L, -2)) at[i++] = key_read(L, -2);
    }
    sort(at, i);
}

static uint64_t price(size_t n)
{
    uint64_t bits = 1;

    while (n >> bits != 0) bits++;
    return n * bits + 1;
}

static void gather(lua_State *L, int table, bool skips_others, struct keys *k)
{
    struct key *at = k->small;
    int index = lua_absindex(L, table);

    luaL_checkstack(L, 6, NULL);
    sandbox_check_stall(L);
    count(L, index, skips_others, k);
    sandbox_charge(L, price(k->count));
    if (k->sequence || k->count <= KEYS_SMALL) {
        lua_pushnil(L);
    } else {
        at = lua_newuserdatauv(L, k->count * sizeof(*at), 0);
    }
    if (!k->sequence) fill(L, index, k->others > 0, at);
    k->at = at;
}

void keys_gather(lua_State *L, int table, struct keys *k)
{
    gather(L, table, false, k);
}

void keys_gather_plain(lua_State *L, int table, struct keys *k)
{
    gather(L, table, true, k);
}

/* Room for twice as many, below the key and the value on top. */
static struct key *move_keys(lua_State *L, const struct key *at, size_t count)
{
    struct key *moved = lua_newuserdatauv(L, 2 * count * sizeof *at, 0);

    memcpy(moved, at, count * sizeof *at);
    lua_insert(L, -3);
    return moved;
}

/* Each key stays below its value, and a copy of it leads to the next one. False: there are
 * too many, and nothing was done. */
static bool gather_members(lua_State *L, int table, struct keys *k)
{
    const int top = lua_gettop(L);
    struct key *at = k->small;
    size_t room = KEYS_SMALL;

    k->count = 0;
    for (lua_pushnil(L); sandbox_next(L, table) != 0; lua_pushvalue(L, -2)) {
        if (k->count == VALUES_MAX) {
            lua_settop(L, top);
            return false;
        }
        if (k->count == room) {
            at = move_keys(L, at, room);
            room *= 2;
        }
        if (k->count % STACK_STEP == 0) luaL_checkstack(L, 2 * STACK_STEP + 8, NULL);
        at[k->count] = key_read(L, -2);
        at[k->count++].value = lua_gettop(L);
    }
    sort(at, k->count);
    sandbox_charge(L, price(k->count));
    k->sequence = k->count == 0;
    k->at = at;
    return true;
}

void keys_gather_pairs(lua_State *L, int table, bool may_be_list, struct keys *k)
{
    if (may_be_list || !gather_members(L, table, k)) keys_gather(L, table, k);
}

void key_push(lua_State *L, const struct key *key)
{
    sandbox_poll(L);
    if (key->str == NULL) {
        lua_pushinteger(L, key->integer);
    } else {
        lua_pushlstring(L, key->str, key->len);
    }
}
