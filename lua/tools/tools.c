#include "lua/tools/tools.h"

#include <lauxlib.h>
#include <string.h>

#include "core/base/check.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

enum { TOOL_MEMORY_MAX = 256 << 20, TOOL_FUEL_MAX = 1000000000 };

extern const struct recipe_shipped TOOLS_SHIPPED[];

struct tool_call {
    const char *tool;
    const struct tool_input *input;
    struct buf *out;
};

static int require_tool(lua_State *L);

static void push_module(lua_State *L, const char *name)
{
    const struct recipe_shipped *file = TOOLS_SHIPPED;

    while (file->name != NULL && strcmp(file->name, name) != 0) file++;
    CHECK(file->name != NULL);
    sandbox_push_compiled(L, name, bytes_of(file->source, file->len));
    sandbox_push_environment(L);
    lua_pushcfunction(L, require_tool);
    lua_setfield(L, -2, "require");
    lua_setupvalue(L, -2, 1);
    lua_call(L, 0, 1);
}

static int require_tool(lua_State *L)
{
    push_module(L, luaL_checkstring(L, 1));
    return 1;
}

static void set_member(lua_State *L, const char *name, struct bytes value,
                       void (*push)(lua_State *L, struct bytes value))
{
    if (value.ptr == NULL) return;
    push(L, value);
    lua_setfield(L, -2, name);
}

static int run_tool(lua_State *L)
{
    const struct tool_call *c = lua_touserdata(L, 1);

    push_module(L, c->tool);
    lua_newtable(L);
    set_member(L, "recipe", c->input->recipe, text_push);
    set_member(L, "about", c->input->about, value_push);
    set_member(L, "before", c->input->before, value_push);
    set_member(L, "only", c->input->only, text_push);
    set_member(L, "text", c->input->text, text_push);
    lua_call(L, 1, 1);
    buf_put_bytes_raw(c->out, text_at(L, -1));
    return 0;
}

static int describe_failure(lua_State *L)
{
    const struct tool_call *c = lua_touserdata(L, 1);

    fault_push_text(L, 2);
    buf_put_bytes_raw(c->out, text_at(L, -1));
    return 0;
}

bool tool_run(const char *tool, const struct tool_input *input, struct buf *out)
{
    struct tool_call call = { .tool = tool, .input = input, .out = out };
    struct sandbox sandbox;

    CHECK(sandbox_open(&sandbox, (struct sandbox_budget){ .memory_max = TOOL_MEMORY_MAX,
                                                          .fuel_max = TOOL_FUEL_MAX }) ==
          0);
    sandbox_refill(&sandbox);
    const bool done = sandbox_call(&sandbox, run_tool, &call) == LUA_OK;

    if (!done && sandbox.over == SANDBOX_WITHIN)
        (void) sandbox_call(&sandbox, describe_failure, &call);
    else if (!done)
        buf_put_text(out, "the recipe's declarations (its `about` table) are "
                          "too large to process");
    sandbox_close(&sandbox);
    return done;
}
