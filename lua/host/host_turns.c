/* host_turns.c -- loads turns.lua for a recipe whose grants declare a rule, and hands it each run's rule. */
#include <lauxlib.h>

#include "lua/host/host_inside.h"
#include "lua/host/shipped.h"

#define RULES                                                                              \
    "tidelock.rules" /* the registry's name for the `grant` tables, by their function */

/* A state that keeps `about` encodes it and never runs, so the functions in the `grant` on top become true. */
static void replace_functions(lua_State *L)
{
    static const char *const keys[] = { "conflicts", "capacity", "order" };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++, lua_pop(L, 1)) {
        if (lua_getfield(L, -1, keys[i]) != LUA_TFUNCTION) continue;
        lua_pushboolean(L, true);
        lua_setfield(L, -3, keys[i]);
    }
}

void turns_load(lua_State *L, const struct recipe_state *s, int module)
{
    const int top = lua_gettop(L);
    bool has_rules = false;

    for (uint32_t i = 0; i < s->declared.count; i++, lua_settop(L, top)) {
        const struct schema_function *f =
            schema_function_at(&s->schema, s->declared.first + i);

        if (!f->grant.has_rule) continue;
        has_rules = true;
        luaL_getsubtable(L, LUA_REGISTRYINDEX, RULES);
        lua_getfield(L, module, "about");
        lua_getfield(L, -1, schema_name(&s->schema, f->name));
        lua_getfield(L, -1, "grant");
        if (s->keeps_about) replace_functions(L);
        lua_rawseti(L, top + 1, f->name);
    }
    if (!has_rules) return;
    sandbox_push_built_in(L, "take_turn",
                          bytes_of(TURNS_SHIPPED[0].source, TURNS_SHIPPED[0].len));
    sandbox_push_environment(L);
    lua_setupvalue(L, -2, 1);
    sandbox_call_recipe(L, 0, 1);
    lua_setfield(L, LUA_REGISTRYINDEX, TX_TURN_FUNCTION);
}

void turns_begin(lua_State *L, struct tx_run *run, const struct schema_function *f,
                 int args)
{
    run->has_rule = true;
    lua_getfield(L, LUA_REGISTRYINDEX, RULES);
    lua_rawgeti(L, -1, f->name);
    lua_setfield(L, LUA_REGISTRYINDEX, TX_TURN_RULE);
    lua_pushvalue(L, args);
    lua_setfield(L, LUA_REGISTRYINDEX, TX_TURN_ARGS);
    lua_pop(L, 1);
}
