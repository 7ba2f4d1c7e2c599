#include "lua/api/result_types.h"

#include <lauxlib.h>

#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

enum { VALUE_FUEL = 2 };

static bool may_convert(const struct schema_type *t)
{
    return t->kind == SCHEMA_INTEGER || t->kind == SCHEMA_NATURAL ||
           t->kind == SCHEMA_LIST || t->kind == SCHEMA_MAP || t->kind == SCHEMA_RECORD;
}

static bool make_integer(lua_State *L)
{
    lua_Integer n;

    if (lua_isinteger(L, -1) || !value_to_integer(L, -1, &n)) return false;
    lua_pop(L, 1);
    lua_pushinteger(L, n);
    return true;
}

/* The table is replaced and not marked, because it may also be used as an empty map. */
static bool make_empty_array(lua_State *L)
{
    lua_pushnil(L);
    if (sandbox_next(L, -2) != 0) {
        lua_pop(L, 2);
        return false;
    }
    lua_pop(L, 1);
    lua_newtable(L);
    luaL_setmetatable(L, VALUE_ARRAY);
    return true;
}

static void apply_to_elements(lua_State *L, const struct schema *s,
                              const struct schema_type *element)
{
    const int table = lua_gettop(L);

    if (!may_convert(element)) return;
    for (lua_pushnil(L); sandbox_next(L, table) != 0; lua_settop(L, table + 1)) {
        if (!result_types_apply(L, s, element)) continue;
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        lua_rawset(L, table);
    }
}

static void apply_to_fields(lua_State *L, const struct schema *s,
                            struct schema_range fields)
{
    const int table = lua_gettop(L);

    for (uint32_t i = 0; i < fields.count; i++) {
        const struct schema_type *field = schema_type_at(s, fields.first + i);

        if (!may_convert(field)) continue;
        lua_getfield(L, table, schema_name(s, field->name));
        if (result_types_apply(L, s, field))
            lua_setfield(L, table, schema_name(s, field->name));
        lua_settop(L, table);
    }
}

bool result_types_apply(lua_State *L, const struct schema *s, const struct schema_type *t)
{
    if (!may_convert(t)) return false;
    sandbox_charge(L, VALUE_FUEL);
    if (t->kind == SCHEMA_INTEGER || t->kind == SCHEMA_NATURAL) return make_integer(L);
    if (!lua_istable(L, -1)) return false;
    luaL_checkstack(L, 8, NULL);
    if (t->kind == SCHEMA_LIST && make_empty_array(L)) return true;
    if (t->kind == SCHEMA_RECORD) apply_to_fields(L, s, t->parts);
    else apply_to_elements(L, s, schema_type_at(s, t->parts.first));
    return false;
}
