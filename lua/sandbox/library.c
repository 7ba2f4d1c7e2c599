#include "lua/sandbox/library.h"

#include <lauxlib.h>
#include <lualib.h>
#include <string.h>

#include "core/base/check.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/json.h"
#include "lua/sandbox/metatables.h"
#include "lua/sandbox/nulls.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/strings.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/traversal.h"
#include "lua/sandbox/wait.h"
#include "lua/sandbox/value.h"

/* What a function of Lua's own library costs beyond what it allocates. */
enum price {
    PRICE_NONE = 0, /* bounded by what it allocates, or constant */
    PRICE_ARGUMENTS, /* by their number */
    PRICE_NUMBERS,   /* ... and by the length of strings among them, which it parses or compares */
    PRICE_CALLS,     /* it will be called again and again */
    PRICE_TEXT,      /* by the length of its first argument */
    PRICE_SPAN,      /* ... if it is asked for a span of it */
    PRICE_INSERT,    /* by the length of the list, if it must shift */
    PRICE_REMOVE,
    PRICE_CONCAT, /* by the number of elements asked for */
    PRICE_UNPACK,
    PRICE_SORT,
    PRICE_MOVE,
    PRICE_RESULT, /* by the length of what it gives, beside that of its arguments */
};

struct entry {
    const char *name;
    enum price price;
};

static const struct entry ENTRIES_BASE[] = {
    { "assert", PRICE_NONE }, { "error", PRICE_NONE },    { "ipairs", PRICE_CALLS },
    { "type", PRICE_NONE },   { "tonumber", PRICE_TEXT }, { "select", PRICE_ARGUMENTS },
    { "rawget", PRICE_NONE }, { "rawlen", PRICE_NONE },   { "rawequal", PRICE_NONE },
    { "_VERSION", PRICE_NONE }, { NULL, PRICE_NONE },
};

static const struct entry ENTRIES_MATH[] = {
    { "abs", PRICE_NONE },        { "acos", PRICE_NONE },       { "asin", PRICE_NONE },
    { "atan", PRICE_NONE },       { "ceil", PRICE_NONE },       { "cos", PRICE_NONE },
    { "deg", PRICE_NONE },        { "exp", PRICE_NONE },        { "floor", PRICE_NONE },
    { "fmod", PRICE_NONE },       { "huge", PRICE_NONE },       { "log", PRICE_NONE },
    { "max", PRICE_NUMBERS },     { "maxinteger", PRICE_NONE }, { "min", PRICE_NUMBERS },
    { "mininteger", PRICE_NONE }, { "modf", PRICE_NONE },       { "pi", PRICE_NONE },
    { "rad", PRICE_NONE },        { "sin", PRICE_NONE },        { "sqrt", PRICE_NONE },
    { "tan", PRICE_NONE },        { "tointeger", PRICE_NONE },  { "type", PRICE_NONE },
    { "ult", PRICE_NONE },        { NULL, PRICE_NONE },
};

static const struct entry ENTRIES_STRING[] = {
    { "byte", PRICE_SPAN },  { "char", PRICE_NUMBERS },   { "len", PRICE_NONE },
    { "lower", PRICE_NONE }, { "reverse", PRICE_NONE },   { "sub", PRICE_NONE },
    { "upper", PRICE_NONE }, { "pack", PRICE_RESULT },    { "packsize", PRICE_TEXT },
    { "unpack", PRICE_TEXT }, { NULL, PRICE_NONE },
};

static const struct entry ENTRIES_TABLE[] = {
    { "concat", PRICE_CONCAT }, { "insert", PRICE_INSERT }, { "pack", PRICE_ARGUMENTS },
    { "remove", PRICE_REMOVE }, { "sort", PRICE_SORT },     { "unpack", PRICE_UNPACK },
    { "move", PRICE_MOVE },     { NULL, PRICE_NONE },
};

static const struct entry ENTRIES_UTF8[] = {
    { "char", PRICE_NUMBERS },   { "codepoint", PRICE_TEXT }, { "len", PRICE_TEXT },
    { "offset", PRICE_TEXT },    { NULL, PRICE_NONE },
};

/* --- prices --- */

static uint64_t text_price(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING ? lua_rawlen(L, index) : 0;
}

static uint64_t texts_price(lua_State *L)
{
    uint64_t len = 0;

    for (int i = lua_gettop(L); i > 0; i--) len += text_price(L, i);
    return len;
}

static uint64_t list_price(lua_State *L)
{
    return lua_type(L, 1) == LUA_TTABLE ? lua_rawlen(L, 1) : 0;
}

/* Of string.byte(text, i, j): how many bytes at most. */
static uint64_t span_price(lua_State *L)
{
    lua_Integer i = lua_tointeger(L, 2), j = lua_tointeger(L, 3);
    uint64_t len = text_price(L, 1);

    if (lua_gettop(L) < 3) return 0;
    if (i <= 0 || j <= 0) return len;
    return j < i ? 0 : (uint64_t) (j - i) < len ? (uint64_t) (j - i) : len;
}

/* Elements from the number at `first`, else 1, to the next one, else the list's end. */
static uint64_t range_price(lua_State *L, int first)
{
    lua_Integer i = lua_isnoneornil(L, first) ? 1 : lua_tointeger(L, first);
    lua_Integer j = lua_isnoneornil(L, first + 1) ? (lua_Integer) list_price(L)
                                                  : lua_tointeger(L, first + 1);

    return j < i ? 0 : (uint64_t) j - (uint64_t) i;
}

/* Ranges are the caller's: their length may be near the largest number. */
static uint64_t times(uint64_t count, uint64_t price)
{
    return count > UINT64_MAX / price ? UINT64_MAX : count * price;
}

static uint64_t sort_price(lua_State *L)
{
    uint64_t count = list_price(L), price = count;

    for (uint64_t n = count; n > 1; n /= 2) price += count;
    return times(price, 3);
}

static uint64_t price_of(lua_State *L, enum price price)
{
    switch (price) {
    case PRICE_NONE: break;
    case PRICE_CALLS: return 5;
    case PRICE_ARGUMENTS: return (uint64_t) lua_gettop(L) / 8;
    case PRICE_NUMBERS: return (uint64_t) lua_gettop(L) / 8 + texts_price(L);
    case PRICE_TEXT: return text_price(L, 1) / 2;
    case PRICE_RESULT: return text_price(L, 1) / 2 + texts_price(L) / SANDBOX_FUEL_BYTES;
    case PRICE_SPAN: return span_price(L);
    case PRICE_INSERT: return lua_gettop(L) < 3 ? 0 : list_price(L);
    case PRICE_REMOVE: return lua_gettop(L) < 2 ? 0 : list_price(L);
    case PRICE_CONCAT: return times(range_price(L, 3), 6);
    case PRICE_UNPACK: return range_price(L, 2);
    case PRICE_SORT: return sort_price(L);
    case PRICE_MOVE: return range_price(L, 2);
    }
    return 0;
}

/* Upvalues: the library's function, its price. It runs in this very frame, so that its
 * errors name the recipe's line. */
static int priced(lua_State *L)
{
    const lua_CFunction function = lua_tocfunction(L, lua_upvalueindex(1));
    const enum price price = (enum price) lua_tointeger(L, lua_upvalueindex(2));
    int results;

    if (price >= PRICE_INSERT && price <= PRICE_SORT) metatables_meter_list(L, 1);
    sandbox_charge(L, price_of(L, price));
    results = function(L);
    if (price == PRICE_RESULT) sandbox_charge(L, text_price(L, -1) / 4);
    return results;
}

/* --- our own functions: base --- */

enum { CATCH_FUEL = 40, TEXT_FUEL = 10 };

/* Replaces the function at `first` and its arguments by the results of pcall, and returns their number. */
static int call_protected(lua_State *L, int first)
{
    const bool is_preemptible = sandbox_of(L)->is_preemptible;
    int status;

    luaL_checkany(L, first);
    lua_pushboolean(L, 1);
    lua_insert(L, first);
    status = lua_pcall(L, lua_gettop(L) - first - 1, LUA_MULTRET, 0);
    sandbox_set_preemptible(sandbox_of(L), is_preemptible);
    sandbox_after_pcall(L, status);
    if (status == LUA_OK) return lua_gettop(L) - first + 1;
    sandbox_charge(L, CATCH_FUEL);
    sandbox_check_stall(L); /* a failed sandbox_call_host() has not checked */
    if (tx_object_is_wait(L, -1)) lua_error(L); /* a wait below tx:call(): no error */
    lua_pushboolean(L, 0);
    lua_replace(L, first);
    return 2;
}

static int base_pcall(lua_State *L)
{
    return call_protected(L, 1);
}

/* The handler runs after the stack has unwound, which only a traceback could reveal. */
static int base_xpcall(lua_State *L)
{
    luaL_checktype(L, 2, LUA_TFUNCTION);
    lua_pushvalue(L, 2);
    lua_copy(L, 1, 2);
    lua_replace(L, 1);
    const int results = call_protected(L, 2);

    if (lua_toboolean(L, 2)) return results;
    lua_pushvalue(L, 1);
    lua_insert(L, 3);
    (void) call_protected(L, 3);
    lua_settop(L, 4);
    lua_remove(L, 3);
    return 2;
}

static int base_tostring(lua_State *L)
{
    sandbox_charge(L, TEXT_FUEL);
    luaL_checkany(L, 1);
    fault_push_text(L, 1);
    return 1;
}

static int refuse_write(lua_State *L)
{
    return luaL_error(L, "built-in libraries, such as `string` and `table`, cannot "
                         "be changed");
}

/* Built-in Lua code shares a state with recipes, and relies on the libraries. */
static int base_rawset(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_checkany(L, 3);
    if (luaL_getmetafield(L, 1, "__newindex") != LUA_TNIL && lua_tocfunction(L, -1) == refuse_write)
        return refuse_write(L);
    lua_settop(L, 3);
    lua_rawset(L, 1);
    return 1;
}

/* Marks the table at 1, a new one without an argument. */
static int mark(lua_State *L, const char *name, const char *mark_name)
{
    if (lua_isnone(L, 1)) lua_newtable(L);
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_settop(L, 1);
    if (value_has_mark(L, 1, mark_name)) return 1;
    if (!value_has_mark(L, 1, VALUE_DECODED) && metatables_push_own(L, 1)) {
        luaL_error(L, "%s: the argument must be a table without a metatable", name);
    }
    luaL_getmetatable(L, mark_name);
    metatables_set_own(L, 1);
    return 1;
}

static int base_array(lua_State *L)
{
    return mark(L, "array", VALUE_ARRAY);
}

static int base_map(lua_State *L)
{
    if (lua_gettop(L) == 1 && nulls_are_kept(L, 1)) return 1; /* it is a map already */
    return mark(L, "map", VALUE_MAP);
}

static int base_binary(lua_State *L)
{
    luaL_checktype(L, 1, LUA_TSTRING);
    lua_createtable(L, 1, 0);
    lua_pushvalue(L, 1);
    lua_rawseti(L, -2, 1);
    luaL_setmetatable(L, VALUE_BINARY);
    return 1;
}

static const luaL_Reg OWN_BASE[] = {
    { "array", base_array },            { "binary", base_binary },
    { "getmetatable", metatables_get }, { "map", base_map },
    { "next", traversal_next },         { "pairs", traversal_pairs },
    { "pcall", base_pcall },            { "setmetatable", metatables_set },
    { "tostring", base_tostring },      { "xpcall", base_xpcall },
    { "rawset", base_rawset },          { NULL, NULL },
};

/* --- our own functions: data as text --- */

enum { SCRATCH_KEPT_MAX = 64 << 10 };

static struct buf *scratch_of(lua_State *L)
{
    struct buf *scratch = &sandbox_of(L)->scratch;

    CHECK(!sandbox_of(L)->is_preemptible); /* B4 */
    if (scratch->cap > SCRATCH_KEPT_MAX) buf_fini(scratch);
    buf_clear(scratch);
    return scratch;
}

static int push_scratch(lua_State *L, const struct buf *scratch)
{
    lua_pushlstring(L, (const char *) scratch->ptr, scratch->len);
    return 1;
}

static int json_encode(lua_State *L)
{
    struct buf *out = scratch_of(L);

    luaL_checkany(L, 1);
    json_value_put(L, 1, out);
    return push_scratch(L, out);
}

static int json_decode(lua_State *L)
{
    json_value_push(L, text_strictly_at(L, 1), scratch_of(L));
    return 1;
}

static int msgpack_encode(lua_State *L)
{
    struct buf *out = scratch_of(L);

    luaL_checkany(L, 1);
    value_encode(L, 1, out);
    return push_scratch(L, out);
}

static int msgpack_decode(lua_State *L)
{
    value_push(L, text_strictly_at(L, 1));
    return 1;
}

static const luaL_Reg OWN_JSON[] = { { "decode", json_decode },
                                     { "encode", json_encode },
                                     { NULL, NULL } };
static const luaL_Reg OWN_MSGPACK[] = { { "decode", msgpack_decode },
                                        { "encode", msgpack_encode },
                                        { NULL, NULL } };

/* --- putting it together --- */

/* From the library's table on top into the table below it. */
static void take_entries(lua_State *L, const struct entry *entries)
{
    for (const struct entry *e = entries; e->name != NULL; e++) {
        lua_getfield(L, -1, e->name);
        CHECK(!lua_isnil(L, -1));
        if (e->price != PRICE_NONE) {
            lua_pushinteger(L, e->price);
            lua_pushcclosure(L, priced, 2);
        }
        lua_setfield(L, -3, e->name);
    }
}

/* Replaces the table on top by an empty one through which it can be read only. */
static void make_read_only(lua_State *L)
{
    lua_newtable(L);
    lua_createtable(L, 0, 3);
    lua_rotate(L, -3, -1); /* proxy, metatable, table */
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, refuse_write);
    lua_setfield(L, -2, "__newindex");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_setmetatable(L, -2);
}

/* Pushes a new table with the entries of a library, which is never seen itself. */
static void push_library(lua_State *L, lua_CFunction open, const struct entry *entries)
{
    lua_newtable(L);
    lua_pushcfunction(L, open);
    lua_call(L, 0, 1);
    take_entries(L, entries);
    lua_pop(L, 1);
}

static void put_library(lua_State *L, const char *name, lua_CFunction open,
                        const struct entry *entries)
{
    push_library(L, open, entries);
    make_read_only(L);
    lua_setfield(L, -2, name);
}

/* Strings find their methods in the same table; its own metatable (arithmetic on strings)
 * goes away. */
static void set_string_methods(lua_State *L)
{
    lua_pushliteral(L, "");
    lua_createtable(L, 0, 2);
    lua_pushvalue(L, -3);
    lua_setfield(L, -2, "__index");
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_setmetatable(L, -2);
    lua_pop(L, 1);
}

static void put_string(lua_State *L)
{
    lua_newtable(L);
    lua_pushcfunction(L, luaopen_string);
    lua_call(L, 0, 1);
    take_entries(L, ENTRIES_STRING);
    strings_put(L);
    lua_pop(L, 1);
    set_string_methods(L);
    make_read_only(L);
    lua_setfield(L, -2, "string");
}

/* Upvalue: the function. */
static int call_own(lua_State *L)
{
    return sandbox_call_host(L, lua_tocfunction(L, lua_upvalueindex(1)));
}

static void put_own(lua_State *L, const char *name, const luaL_Reg *functions)
{
    lua_newtable(L);
    for (const luaL_Reg *f = functions; f->name != NULL; f++) {
        lua_pushcfunction(L, f->func);
        lua_pushcclosure(L, call_own, 1);
        lua_setfield(L, -2, f->name);
    }
    make_read_only(L);
    lua_setfield(L, -2, name);
}

void library_push(lua_State *L)
{
    push_library(L, luaopen_base, ENTRIES_BASE);
    luaL_setfuncs(L, OWN_BASE, 0);
    value_push_null(L);
    lua_setfield(L, -2, "null");
    put_string(L);
    put_library(L, "math", luaopen_math, ENTRIES_MATH);
    put_library(L, "table", luaopen_table, ENTRIES_TABLE);
    put_library(L, "utf8", luaopen_utf8, ENTRIES_UTF8);
    put_own(L, "json", OWN_JSON);
    put_own(L, "msgpack", OWN_MSGPACK);

    /* luaopen_base() filled the state's table of globals; no recipe's code shall own it. */
    lua_newtable(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);
}
