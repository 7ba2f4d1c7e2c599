/* host_describe.c -- reads the functions, libraries and declarations of a source, for tools
 * and for queries of RECIPE._about. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

/* Each member may be NULL. */
struct description {
    struct buf *functions, *libraries, *about, *why;
    struct bytes only; /* the one function that `about` describes */
};

static void list_functions(lua_State *L, struct buf *functions)
{
    for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) == LUA_TSTRING && lua_type(L, -1) == LUA_TFUNCTION)
            buf_put_bytes(functions, text_at(L, -2));
    }
}

enum { MODULE = 2, ABOUT, INTERFACE }; /* positions on the stack */

static void add_settings(lua_State *L)
{
    lua_pushinteger(L, SCHEMA_FORMAT);
    lua_setfield(L, INTERFACE, SCHEMA_MARKER);
    if (lua_getfield(L, ABOUT, "_doc") == LUA_TSTRING) lua_setfield(L, INTERFACE, "_doc");
    else lua_pop(L, 1);
}

/* The function's name is below the top of the stack. */
static void add_function(lua_State *L, const struct recipe_state *s)
{
    const char *name = lua_tostring(L, -2);

    if (schema_find(&s->schema, s->declared, text_at(L, -2)) != NULL)
        lua_getfield(L, ABOUT, name);
    else lua_pushboolean(L, false);
    lua_setfield(L, INTERFACE, name);
}

/* Callers get nothing else of `about`, which may contain the author's own data. */
static void push_interface(lua_State *L, struct bytes only)
{
    const struct recipe_state *s =
        CONTAINER_OF(sandbox_of(L), struct recipe_state, sandbox);
    bool found = false;

    if (lua_getfield(L, MODULE, "about") != LUA_TTABLE) {
        lua_newtable(L);
        lua_replace(L, ABOUT);
    }
    lua_newtable(L);
    if (s->declares) add_settings(L);
    for (lua_pushnil(L); sandbox_next(L, MODULE) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) != LUA_TSTRING || !lua_isfunction(L, -1)) continue;
        if (!host_function_is_public(text_at(L, -2))) continue;
        if (only.ptr != NULL && !bytes_equal(only, text_at(L, -2))) continue;
        add_function(L, s);
        found = true;
    }
    if (only.ptr == NULL || found) return;
    text_push(L, only);
    fault_raise(L, ERR_NO_FUNCTION, "%s", lua_tostring(L, -1));
}

static int read_module(lua_State *L)
{
    const struct description *d = lua_touserdata(L, 1);

    lua_settop(L, 1);
    recipe_state_push_module(L);
    if (d->functions != NULL) list_functions(L, d->functions);
    if (d->about == NULL) return 0;
    push_interface(L, d->only);
    value_encode(L, INTERFACE, d->about);
    return 0;
}

/* Uses a state of its own, because cached states do not keep `about`. Loading costs fuel as in
 * host_check(). */
static bool load_and_read(struct lua_host *h, struct bytes name, struct bytes source,
                          struct description *d, struct script_result *out)
{
    struct recipe_state s = { .keeps_about = true };

    if (!recipe_state_open(h, &s, name, source, out)) return false;
    sandbox_refill(&s.sandbox);
    const bool done = sandbox_call(&s.sandbox, read_module, d) == LUA_OK;

    if (done) out->outcome = SCRIPT_DONE;
    else end_with_error_value(&s, out);
    out->fuel = s.load_fuel + fuel_spent(&s.sandbox, h->budget.fuel_max) + source.len;
    recipe_state_close(&s);
    return done;
}

void host_run_describe(struct lua_host *h, const struct script_call *call, struct tx *tx,
                       struct bytes source, struct script_result *out)
{
    struct description d = { .about = &out->value };

    if (!bytes_equal(call->function, BYTES_LIT(SCRIPT_ABOUT))) d.only = call->function;
    h->from.tx = tx;
    h->from.began = 0;
    h->from.level = call->level;
    (void) load_and_read(h, call->recipe, source, &d, out);
}

static bool describe(struct bytes name, struct bytes source, struct host_beside beside,
                     struct description *d)
{
    struct lua_host *h = host_new((struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                                           .fuel_max = SCRIPT_FUEL_MAX });
    struct script_result out = { 0 };

    host_look_beside(h, beside);
    const bool loads = host_name_is_legal(name) && load_and_read(h, name, source, d, &out);

    if (d->libraries != NULL) buf_put_bytes_raw(d->libraries, buf_bytes(&h->required));
    if (d->why != NULL) buf_put_bytes_raw(d->why, buf_bytes(&out.message));
    buf_fini(&out.value);
    buf_fini(&out.message);
    buf_fini(&out.paths);
    host_free(h);
    return loads;
}

bool host_describe(struct bytes name, struct bytes source, struct host_beside beside,
                   struct buf *functions, struct buf *libraries)
{
    return describe(
        name, source, beside,
        &(struct description){ .functions = functions, .libraries = libraries });
}

bool host_about(struct bytes name, struct bytes source, struct host_beside beside,
                struct buf *about, struct buf *why)
{
    return describe(name, source, beside,
                    &(struct description){ .about = about, .why = why });
}
