#include "lua/sandbox/metatables.h"

#include <lauxlib.h>

#include "lua/sandbox/sandbox.h"

#define LIST_VIEW "tidelock.list_view"

enum { EVENT_FUEL = 8, DISPATCHER_FUEL = 100 };

/* Their addresses are keys: of a dispatcher's two metatables, of the registry's dispatchers by
 * recipe's metatable, and of a view's list. */
static char RECIPES, OWN, DISPATCHERS, LIST;

/* --- lookups --- */

/* Replaces the table on top by the field that was just pushed. Pops both if that is nil. */
static bool keep_field(lua_State *L, int type)
{
    if (type == LUA_TNIL) lua_pop(L, 2);
    else lua_remove(L, -2);
    return type != LUA_TNIL;
}

static bool take_field(lua_State *L, const char *name)
{
    lua_pushstring(L, name);
    return keep_field(L, lua_rawget(L, -2));
}

static bool push_recipes(lua_State *L, int index)
{
    return lua_getmetatable(L, index) && keep_field(L, lua_rawgetp(L, -1, &RECIPES));
}

static bool push_event(lua_State *L, int index, const char *event)
{
    return push_recipes(L, index) && take_field(L, event);
}

/* M1 */
static bool is_for_recipe_code(lua_State *L)
{
    return sandbox_of(L)->is_preemptible || !sandbox_of(L)->hosts_recipe;
}

bool metatables_push_method(lua_State *L, int index, const char *event)
{
    return lua_istable(L, index) && is_for_recipe_code(L) && push_event(L, index, event);
}

bool metatables_push_own(lua_State *L, int index)
{
    if (!lua_getmetatable(L, index)) return false;
    const bool is_dispatcher = lua_rawgetp(L, -1, &RECIPES) != LUA_TNIL;

    lua_pop(L, 1);
    return !is_dispatcher || keep_field(L, lua_rawgetp(L, -1, &OWN));
}

/* --- events --- */

/* Calls the value on top with all values below it. */
static int call_handler(lua_State *L)
{
    lua_insert(L, 1);
    lua_call(L, lua_gettop(L) - 1, LUA_MULTRET);
    return lua_gettop(L);
}

static int on_index(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    if (!push_event(L, 1, "__index")) return 0;
    if (!lua_istable(L, 3) && !is_for_recipe_code(L)) return 0;
    if (lua_isfunction(L, 3)) return call_handler(L);
    lua_pushvalue(L, 2);
    lua_gettable(L, 3);
    return 1;
}

static int on_newindex(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    if (metatables_push_method(L, 1, "__newindex")) {
        if (lua_isfunction(L, 4)) return call_handler(L);
        lua_replace(L, 1);
        lua_settable(L, 1);
        return 0;
    }
    if (metatables_push_own(L, 1) && take_field(L, "__newindex")) return call_handler(L);
    sandbox_set_entry(L, 1);
    return 0;
}

static int on_len(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    if (metatables_push_method(L, 1, "__len")) return call_handler(L);
    lua_pushinteger(L, (lua_Integer) lua_rawlen(L, 1));
    return 1;
}

static int on_call(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL + (uint64_t) lua_gettop(L) / 4);
    if (metatables_push_method(L, 1, "__call")) return call_handler(L);
    return luaL_error(L, "attempt to call a table value");
}

/* Without a `verb`, a missing metamethod gives nil. */
static int on_operator(lua_State *L, const char *event, const char *verb)
{
    sandbox_charge(L, EVENT_FUEL);
    if (metatables_push_method(L, 1, event) || metatables_push_method(L, 2, event))
        return call_handler(L);
    return verb == NULL ? 0 : luaL_error(L, "attempt to %s a table value", verb);
}

#define ARITHMETIC "perform arithmetic on"
#define BITWISE    "perform bitwise operation on"
/* clang-format off */
#define OPERATORS(X)                                                                       \
    X(add, ARITHMETIC) X(sub, ARITHMETIC) X(mul, ARITHMETIC) X(div, ARITHMETIC)            \
    X(mod, ARITHMETIC) X(pow, ARITHMETIC) X(unm, ARITHMETIC) X(idiv, ARITHMETIC)           \
    X(band, BITWISE) X(bor, BITWISE) X(bxor, BITWISE) X(bnot, BITWISE) X(shl, BITWISE)     \
    X(shr, BITWISE) X(concat, "concatenate") X(lt, "compare") X(le, "compare") X(eq, NULL)
#define FUNCTION(name, verb)                                                               \
    static int on_##name(lua_State *L) { return on_operator(L, "__" #name, verb); }
#define ENTRY(name, verb) { "__" #name, on_##name },

OPERATORS(FUNCTION)

/* M3: Lua finds no other event. */
static const luaL_Reg EVENTS[] = {
    { "__index", on_index }, { "__newindex", on_newindex },
    { "__len", on_len },     { "__call", on_call },
    OPERATORS(ENTRY)
    { NULL, NULL },
};
/* clang-format on */

/* --- dispatchers --- */

static void push_new_dispatcher(lua_State *L, int recipes, int own)
{
    sandbox_charge(L, DISPATCHER_FUEL);
    lua_createtable(L, 0, sizeof EVENTS / sizeof *EVENTS + 1);
    luaL_setfuncs(L, EVENTS, 0);
    lua_pushvalue(L, recipes);
    lua_rawsetp(L, -2, &RECIPES);
    lua_pushvalue(L, own);
    lua_rawsetp(L, -2, &OWN);
}

/* The objects of a class share one dispatcher. */
static void push_shared_dispatcher(lua_State *L, int recipes, int own)
{
    if (lua_rawgetp(L, LUA_REGISTRYINDEX, &DISPATCHERS) == LUA_TNIL) {
        lua_newtable(L);
        lua_pushvalue(L, -1);
        lua_rawsetp(L, LUA_REGISTRYINDEX, &DISPATCHERS);
    }
    const int all = lua_gettop(L);

    lua_pushvalue(L, recipes);
    if (lua_rawget(L, all) != LUA_TNIL) return;
    push_new_dispatcher(L, recipes, own);
    lua_pushvalue(L, recipes);
    lua_pushvalue(L, -2);
    lua_rawset(L, all);
}

/* Either metatable may be nil. It leaves values on the stack. */
static void install(lua_State *L, int table, int recipes, int own)
{
    if (lua_isnil(L, recipes)) lua_pushvalue(L, own);
    else if (lua_isnil(L, own)) push_shared_dispatcher(L, recipes, own);
    else push_new_dispatcher(L, recipes, own);
    lua_setmetatable(L, table);
}

void metatables_set_own(lua_State *L, int index)
{
    const int table = lua_absindex(L, index), own = lua_gettop(L);

    if (!push_recipes(L, table)) lua_pushnil(L);
    install(L, table, own + 1, own);
    lua_settop(L, own - 1);
}

/* M4 */
static bool is_protected(lua_State *L, int table)
{
    return push_event(L, table, "__metatable") ||
           (metatables_push_own(L, table) && take_field(L, "__metatable")) ||
           (metatables_push_own(L, table) && take_field(L, "__index"));
}

int metatables_set(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    luaL_checktype(L, 1, LUA_TTABLE);
    luaL_argexpected(L, lua_isnil(L, 2) || lua_istable(L, 2), 2, "nil or table");
    lua_settop(L, 2);
    if (is_protected(L, 1)) return luaL_error(L, "cannot change a protected metatable");
    if (!metatables_push_own(L, 1)) lua_pushnil(L);
    install(L, 1, 2, 3);
    lua_settop(L, 1);
    return 1;
}

int metatables_get(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    luaL_checkany(L, 1);
    if (!push_event(L, 1, "__metatable") && !push_recipes(L, 1)) lua_pushnil(L);
    return 1;
}

/* --- lists with `__len` --- */

static void enter_view(lua_State *L)
{
    sandbox_charge(L, EVENT_FUEL);
    lua_rawgetp(L, 1, &LIST);
    lua_replace(L, 1);
}

static int view_index(lua_State *L)
{
    enter_view(L);
    lua_gettable(L, 1);
    return 1;
}

static int view_newindex(lua_State *L)
{
    enter_view(L);
    lua_settable(L, 1);
    return 0;
}

static int view_len(lua_State *L)
{
    enter_view(L);
    lua_len(L, 1);
    return 1;
}

void metatables_meter_list(lua_State *L, int index)
{
    static const luaL_Reg events[] = { { "__index", view_index },
                                       { "__newindex", view_newindex },
                                       { "__len", view_len },
                                       { NULL, NULL } };

    if (!metatables_push_method(L, index, "__len")) return;
    lua_pop(L, 1);
    lua_createtable(L, 0, 1);
    lua_pushvalue(L, index);
    lua_rawsetp(L, -2, &LIST);
    if (luaL_newmetatable(L, LIST_VIEW)) luaL_setfuncs(L, events, 0);
    lua_setmetatable(L, -2);
    lua_replace(L, index);
}
