/* tools.h -- the programs that turn a recipe's declarations into text: documentation,
 * completions, generated clients and warnings about incompatible changes.
 *
 * They are written in Lua, compiled into the command line, and run in a sandbox without I/O. */
#ifndef LUA_TOOLS_TOOLS_H
#define LUA_TOOLS_TOOLS_H

#include "core/base/bytes.h"
#include "lua/host/shipped.h"

struct tool_input {
    struct bytes recipe;
    struct bytes about;  /* MessagePack, as from host_about() */
    struct bytes before; /* the same for the version that is being replaced, or null */
    struct bytes only;   /* the name of one function, or null for all */
    struct bytes text;   /* a parameter whose meaning depends on the tool, or null */
};

/* Runs the function that TOOL.lua returns, and appends its text to `out`. If the function fails,
 * appends the reason instead and returns false. */
bool tool_run(const char *tool, const struct tool_input *input, struct buf *out);

/* The files in editor/, which describe the recipe and test APIs to a Lua language server. */
extern const struct recipe_shipped EDITOR_SHIPPED[];

#endif
