/* lua_eval.h -- runs Lua in `tidelock shell`. The global `tidelock` is the client
 * module, and `c` is a connection to the cluster with a session. */
#ifndef CLI_SHELL_LUA_EVAL_H
#define CLI_SHELL_LUA_EVAL_H

#include <stdbool.h>

#include "cli/common/options.h"

struct lua_State;

/* Runs the text and prints its results. On an error, prints it and sets *failed. Returns
 * false if the text is incomplete and continues on the next line. The first call creates
 * the Lua state, which connects when `c` is first used. */
bool shell_lua_run(struct lua_State **lua, const struct options *o, const char *text,
                   bool *failed);
/* Closes the connection and its session. NULL is fine. */
void shell_lua_close(struct lua_State *lua);

#endif
