/* host_about.c -- applies a recipe's declarations (lua/api/schema.h) to its runs. */
#include <lauxlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "lua/api/result_types.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

enum { FREE_FUNCTIONS = 64 }; /* the price of a run includes a search among so many */

static struct recipe_state *state_of(lua_State *L)
{
    return CONTAINER_OF(sandbox_of(L), struct recipe_state, sandbox);
}

/* --- loading --- */

static void drop_about(lua_State *L, int module)
{
    lua_pushnil(L);
    lua_setfield(L, module, "about");
}

void about_load(lua_State *L)
{
    struct recipe_state *s = state_of(L);
    const int module = lua_gettop(L);
    const enum schema_found found = schema_add(
        L, &s->schema, (struct schema_module){ module, s->name, s->is_new }, &s->declared);

    s->declares = found != SCHEMA_NONE;
    turns_load(L, s, module);
    if (found == SCHEMA_MARKED && !s->keeps_about) drop_about(L, module);
}

/* The upvalues are a library's function and the index of its declaration. */
static int check_and_call(lua_State *L)
{
    const struct schema *schema = &state_of(L)->schema;
    const uint32_t index = (uint32_t) lua_tointeger(L, lua_upvalueindex(2));

    if (lua_gettop(L) < 2) lua_settop(L, 2);
    schema_check_args(L, schema, schema_function_at(schema, index), state_of(L)->name, 2);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    sandbox_call_recipe(L, lua_gettop(L) - 1, LUA_MULTRET);
    return lua_gettop(L);
}

static int call_checked(lua_State *L)
{
    return sandbox_call_host(L, check_and_call);
}

static void push_copy(lua_State *L, int table)
{
    lua_newtable(L);
    for (lua_pushnil(L); sandbox_next(L, table) != 0;) {
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        sandbox_set_entry(L, -4);
    }
}

/* The dependent gets a copy, so that calls between the library's own functions stay unchecked,
 * as they are when the library runs as a recipe. */
void about_load_library(lua_State *L)
{
    struct schema *schema = &state_of(L)->schema;
    const int library = lua_gettop(L);
    struct schema_range added;
    const enum schema_found found = schema_add(
        L, schema, (struct schema_module){ library, state_of(L)->name, false }, &added);

    if (found == SCHEMA_NONE) return;
    if (found == SCHEMA_MARKED) drop_about(L, library);
    push_copy(L, library);
    if (lua_getmetatable(L, library)) lua_setmetatable(L, -2);
    for (uint32_t i = added.first; i < added.first + added.count; i++) {
        const char *name = schema_name(schema, schema_function_at(schema, i)->name);

        lua_pushstring(L, name);
        lua_getfield(L, library, name);
        lua_pushinteger(L, i);
        lua_pushcclosure(L, call_checked, 2);
        sandbox_set_entry(L, library + 1);
    }
    lua_replace(L, library);
}

static void cache_name(lua_State *L, const char *name)
{
    lua_pushstring(L, name);
    lua_pop(L, 1);
}

/* Lua caches the strings that C code names, by their address. Restoring the heap also restores that
 * cache, so every run would miss it for the names that the host looks up in a grant. */
void about_cache_names(lua_State *L)
{
    static const char *const names[] = { "path",      "paths", "token", "release_with",
                                         "remaining", "data",  "try",   "min_hold" };
    const struct recipe_state *s = state_of(L);

    for (uint32_t i = 0; i < s->declared.count && i < FREE_FUNCTIONS; i++) {
        const struct schema_function *f =
            schema_function_at(&s->schema, s->declared.first + i);
        const struct schema_type *result = schema_type_at(&s->schema, f->result);

        if (!f->grant.is_declared) continue;
        for (size_t k = 0; k < sizeof names / sizeof *names; k++) cache_name(L, names[k]);
        cache_name(L, schema_name(&s->schema, f->grant.release));
        for (uint32_t k = 0; result->kind == SCHEMA_RECORD && k < result->parts.count;
             k++) {
            cache_name(
                L, schema_name(&s->schema,
                               schema_type_at(&s->schema, result->parts.first + k)->name));
        }
    }
}

/* --- runs --- */

void about_check_args(lua_State *L, struct tx_run *run, int index)
{
    const struct recipe_state *s = state_of(L);
    const struct script_call *call = run->call;

    if (call->event != NULL && call->event->cause != SCRIPT_LATER) return;
    const struct schema_function *f = schema_find(&s->schema, s->declared, call->function);

    if (s->declared.count > FREE_FUNCTIONS) sandbox_charge(L, s->declared.count / 2);
    if (f == NULL) return;
    if (f->grant.is_declared) grants_begin(L, run, f, index);
    schema_check_args(L, &s->schema, f, s->name, index);
}

void about_convert_result(lua_State *L, const struct script_call *call)
{
    const struct recipe_state *s = state_of(L);
    const struct schema_function *f = schema_find(&s->schema, s->declared, call->function);

    if (f != NULL) result_types_apply(L, &s->schema, schema_type_at(&s->schema, f->result));
}

struct outcome_check {
    const struct schema_function *function;
    const struct script_result *out;
};

static int check_outcome(lua_State *L)
{
    const struct outcome_check *c = lua_touserdata(L, 1);
    const struct schema *schema = &state_of(L)->schema;

    if (c->out->outcome == SCRIPT_WAIT) {
        if (c->function->waits) return 0;
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the function tried to wait, but its entry in the recipe's `about` "
                    "table does not have `waits = true`");
    }
    if (c->out->value.len == 0) return 0;
    value_push(L, buf_bytes(&c->out->value));
    if (c->out->outcome == SCRIPT_DONE) schema_check_result(L, schema, c->function);
    else schema_check_error(L, schema, c->function);
    return 0;
}

static void end_with_mismatch(struct recipe_state *s, const struct script_call *call,
                              struct script_result *out)
{
    struct buf message = { 0 };

    end_with_error_value(s, out);
    buf_printf(&message, "%s.%.*s does not match its declaration: ", s->name,
               (int) call->function.len, (const char *) call->function.ptr);
    buf_put_bytes_raw(&message, buf_bytes(&out->message));
    end_with(out, ERR_SCRIPT_FAILED, buf_bytes(&message));
    buf_fini(&message);
}

/* The check has a budget of its own, so that a test measures the same fuel as a server. A value
 * that is too large for this budget passes. */
void about_check_outcome(struct recipe_state *s, const struct script_call *call,
                         struct script_result *out)
{
    struct outcome_check c = { schema_find(&s->schema, s->declared, call->function), out };
    struct sandbox *b = &s->sandbox;
    const uint64_t fuel = b->fuel;

    if (c.function == NULL || call->cancel || call->event != NULL ||
        b->over != SANDBOX_WITHIN ||
        (out->outcome == SCRIPT_ERROR && out->code != ERR_REFUSED))
        return;
    lua_settop(b->lua, 0);
    b->fuel = 4 * b->budget.fuel_max;
    if (sandbox_call(b, check_outcome, &c) != LUA_OK && b->over == SANDBOX_WITHIN) {
        end_with_mismatch(s, call, out);
    }
    b->fuel = fuel;
    b->over = SANDBOX_WITHIN;
}

void host_check_outcomes(struct lua_host *h)
{
    h->checks_outcomes = true;
}
