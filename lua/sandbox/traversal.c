#include "lua/sandbox/traversal.h"

#include <lauxlib.h>
#include <stdlib.h>

#include "core/base/errors.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/metatables.h"
#include "lua/sandbox/sandbox.h"

enum { STEP_FUEL = 8, OTHER_KEY_FUEL = 40 };

/* --- the order --- */

/* A key that is neither an integer nor a string. */
struct other_key {
    int rank;
    lua_Number order;
    lua_Integer found_as;
};

static int other_key_cmp(const void *left, const void *right)
{
    const struct other_key *a = left, *b = right;

    return a->rank != b->rank ? a->rank - b->rank
                              : (a->order > b->order) - (a->order < b->order);
}

static struct other_key other_key_read(lua_State *L, int index, lua_Integer found_as)
{
    switch (lua_type(L, index)) {
    case LUA_TNUMBER:
        return (struct other_key){ 0, lua_tonumber(L, index), found_as };
    case LUA_TBOOLEAN:
        return (struct other_key){ 1, lua_toboolean(L, index), found_as };
    case LUA_TTABLE:
        return (struct other_key){ 2, (lua_Number) sandbox_table_serial(L, index),
                                   found_as };
    default:
        fault_raise(
            L, ERR_SCRIPT_FAILED,
            "cannot traverse a table that has a %s as a key, because such keys have "
            "no fixed order: keep them in a list",
            luaL_typename(L, index));
    }
}

/* Appends the table's other keys to the list on top, which holds those of `k`. */
static void append_others(lua_State *L, int table, const struct keys *k)
{
    const int list = lua_gettop(L), found = list + 2;
    lua_Integer count = 0;

    sandbox_charge(L, k->count + k->others * OTHER_KEY_FUEL);
    struct other_key *at = lua_newuserdatauv(L, k->others * sizeof *at, 0);

    lua_newtable(L);
    for (lua_pushnil(L); sandbox_next(L, table) != 0; lua_settop(L, found + 1)) {
        if (key_is_plain(L, -2)) continue;
        at[count] = other_key_read(L, -2, count + 1);
        lua_pushvalue(L, -2);
        lua_rawseti(L, found, ++count);
    }
    qsort(at, k->others, sizeof *at, other_key_cmp);
    for (size_t i = 0; i < k->others; i++) {
        lua_rawgeti(L, found, at[i].found_as);
        lua_rawseti(L, list, (lua_Integer) (k->count + i + 1));
    }
    lua_settop(L, list);
}

/* Pushes the list of the table's keys, or nil if they are 1 to n, and returns their number. */
static lua_Integer push_keys(lua_State *L, int table)
{
    struct keys k;

    keys_gather_plain(L, table, &k);
    if (k.sequence) lua_pushnil(L);
    else lua_newtable(L);
    for (size_t i = 0; !k.sequence && i < k.count; i++) {
        key_push(L, &k.at[i]);
        lua_rawseti(L, -2, (lua_Integer) i + 1);
    }
    if (k.others > 0) append_others(L, table, &k);
    return (lua_Integer) (k.count + k.others);
}

/* --- pairs --- */

/* Upvalues: the table, its keys or nil for a sequence, the place reached, their number. */
static int pairs_next(lua_State *L)
{
    lua_Integer at = lua_tointeger(L, lua_upvalueindex(3));
    const lua_Integer count = lua_tointeger(L, lua_upvalueindex(4));

    while (at < count) {
        lua_pushinteger(L, ++at);
        lua_copy(L, -1, lua_upvalueindex(3));
        if (!lua_isnil(L, lua_upvalueindex(2))) lua_rawget(L, lua_upvalueindex(2));
        lua_pushvalue(L, -1);
        if (lua_rawget(L, lua_upvalueindex(1)) != LUA_TNIL) return 2;
        lua_pop(L, 2); /* removed since */
    }
    lua_pushnil(L);
    return 1;
}

static int push_iterator(lua_State *L)
{
    const lua_Integer count = push_keys(L, 1);

    lua_pushvalue(L, 1);
    lua_insert(L, -2);
    lua_pushinteger(L, 0);
    lua_pushinteger(L, count);
    lua_pushcclosure(L, pairs_next, 4);
    return 1;
}

/* Sorting the keys can allocate in the C library, so it is not preemptible. */
int traversal_pairs(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    if (!metatables_push_method(L, 1, "__pairs"))
        return sandbox_call_host(L, push_iterator);
    sandbox_charge(L, STEP_FUEL);
    lua_insert(L, 1);
    lua_call(L, 1, 3);
    return 3;
}

/* --- next --- */

static char WALKS; /* its address is the registry's key for the walks, by table */

/* The keys that `next` has seen in one table. Its user values are the tables KEYS and PLACES. */
struct traversal {
    lua_Integer first; /* the keys before this place have been found removed */
    lua_Integer last;
};

enum { TABLE = 1, KEY, ALL_WALKS, WALK, KEYS, PLACES }; /* on the stack */

/* Returns NULL if the table has no walk yet. */
static struct traversal *push_walk(lua_State *L)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &WALKS) == LUA_TNIL) {
        lua_newtable(L);
        lua_copy(L, -1, ALL_WALKS);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &WALKS);
    }
    lua_pushvalue(L, TABLE);
    if (lua_rawget(L, ALL_WALKS) == LUA_TNIL) return NULL;
    lua_getiuservalue(L, WALK, 1);
    lua_getiuservalue(L, WALK, 2);
    return lua_touserdata(L, WALK);
}

static struct traversal *push_new_walk(lua_State *L)
{
    lua_settop(L, ALL_WALKS);
    struct traversal *w = lua_newuserdatauv(L, sizeof *w, 2);

    *w = (struct traversal){ .first = 1 };
    for (int i = 1; i <= 2; i++) {
        lua_newtable(L);
        lua_pushvalue(L, -1);
        lua_setiuservalue(L, WALK, i);
    }
    lua_pushvalue(L, TABLE);
    lua_pushvalue(L, WALK);
    lua_rawset(L, ALL_WALKS);
    return w;
}

/* Returns 0 for an unknown key. */
static lua_Integer place_of(lua_State *L, int key)
{
    lua_pushvalue(L, key);
    lua_rawget(L, PLACES);
    const lua_Integer place = lua_tointeger(L, -1);

    lua_pop(L, 1);
    return place;
}

static void append_new_keys(lua_State *L, struct traversal *w)
{
    const lua_Integer count = push_keys(L, TABLE);
    const int list = lua_gettop(L);

    for (lua_Integer i = 1; i <= count; i++, lua_settop(L, list)) {
        sandbox_charge(L, STEP_FUEL);
        lua_pushinteger(L, i);
        if (!lua_isnil(L, list)) lua_rawget(L, list);
        if (place_of(L, list + 1) >= w->first) continue;
        lua_pushvalue(L, list + 1);
        lua_rawseti(L, KEYS, ++w->last);
        lua_pushinteger(L, w->last);
        sandbox_set_entry(L, PLACES);
    }
    lua_settop(L, PLACES);
}

/* Pushes the first key after `place` that the table still has, and its value. */
static bool push_entry_after(lua_State *L, struct traversal *w, lua_Integer place)
{
    for (lua_Integer i = place < w->first ? w->first : place + 1; i <= w->last; i++) {
        sandbox_charge(L, STEP_FUEL);
        lua_rawgeti(L, KEYS, i);
        lua_pushvalue(L, -1);
        if (lua_rawget(L, TABLE) != LUA_TNIL) return true;
        lua_pop(L, 2);
        if (i == w->first) w->first++;
    }
    return false;
}

/* A table with fewer than two keys needs no walk. Pushes its key and value, or two nils. */
static bool push_only_entry(lua_State *L)
{
    sandbox_check_stall(L); /* the table may have been large */
    lua_settop(L, ALL_WALKS);
    lua_pushnil(L);
    if (sandbox_next(L, TABLE) == 0) {
        lua_settop(L, ALL_WALKS + 2);
        return true;
    }
    lua_pushvalue(L, -2);
    return sandbox_next(L, TABLE) == 0;
}

/* Returns the number of results: 2, or 0 at the end. */
static int push_next_entry(lua_State *L)
{
    struct traversal *w = push_walk(L);

    if (w == NULL && push_only_entry(L)) {
        if (lua_isnil(L, -2) || lua_rawequal(L, KEY, -2)) return 0;
        if (lua_isnil(L, KEY)) return 2;
    }
    if (w == NULL) w = push_new_walk(L);
    if (!lua_isnil(L, KEY) && place_of(L, KEY) == 0) append_new_keys(L, w);
    const lua_Integer place = place_of(L, KEY), last = w->last;

    if (!lua_isnil(L, KEY) && place == 0) return luaL_error(L, "invalid key to 'next'");
    if (push_entry_after(L, w, place)) return 2;
    append_new_keys(L, w);
    return push_entry_after(L, w, last) ? 2 : 0;
}

int traversal_next(lua_State *L)
{
    sandbox_charge(L, STEP_FUEL);
    luaL_checktype(L, TABLE, LUA_TTABLE);
    lua_settop(L, KEY);
    if (sandbox_call_host(L, push_next_entry) == 2) return 2;
    lua_pushnil(L);
    return 1;
}
