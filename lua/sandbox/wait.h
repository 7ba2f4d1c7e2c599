/* wait.h -- the value that tx:wait() returns.
 *
 * When it is raised as an error, it passes every pcall and ends the run as a wait. This is
 * how a function waits inside tx:call(). */
#ifndef LUA_SANDBOX_WAIT_H
#define LUA_SANDBOX_WAIT_H

#include <lua.h>
#include <stdbool.h>

void tx_object_push_wait(lua_State *L);
bool tx_object_is_wait(lua_State *L, int index);

#endif
