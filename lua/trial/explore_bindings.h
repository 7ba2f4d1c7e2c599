/* explore_bindings.h -- the C functions that exploration.lua, checks.lua and generated.lua use in
 * addition to those of bindings.h. */
#ifndef LUA_TRIAL_EXPLORE_BINDINGS_H
#define LUA_TRIAL_EXPLORE_BINDINGS_H

#include "lua/trial/test_file.h"

/* Adds the functions to the table on top of the stack. */
void explore_bindings_add(lua_State *L, struct test_file *f);

#endif
