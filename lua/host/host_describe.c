/* host_describe.c -- lists the functions and libraries of a source, for tools without a tree. */
#include "core/base/limits.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/text.h"

static int list_functions(lua_State *L)
{
    struct buf *functions = lua_touserdata(L, 1);

    recipe_state_push_module(L);
    for (lua_pushnil(L); lua_next(L, -2) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) == LUA_TSTRING && lua_type(L, -1) == LUA_TFUNCTION)
            buf_put_bytes(functions, text_at(L, -2));
    }
    return 0;
}

bool host_describe(struct bytes name, struct bytes source, struct host_beside beside,
                   struct buf *functions, struct buf *libraries)
{
    struct lua_host *h = host_new((struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                                           .fuel_max = SCRIPT_FUEL_MAX });
    struct script_result out = { 0 };
    struct recipe_state s = { 0 };

    host_look_beside(h, beside);
    bool loads = host_name_is_legal(name) && recipe_state_open(h, &s, name, source, &out);

    if (libraries != NULL) buf_put_bytes_raw(libraries, buf_bytes(&h->required));
    if (loads) {
        sandbox_refill(&s.sandbox);
        loads = functions == NULL ||
                sandbox_call(&s.sandbox, list_functions, functions) == LUA_OK;
        recipe_state_close(&s);
    }
    buf_fini(&out.value);
    buf_fini(&out.message);
    buf_fini(&out.paths);
    host_free(h);
    return loads;
}
