/* bindings.h -- what trial.lua is made of: the functions of trial.h for Lua. */
#ifndef LUA_TRIAL_BINDINGS_H
#define LUA_TRIAL_BINDINGS_H

#include <lua.h>

#include "lua/host/host.h"
#include "lua/trial/trial.h"

/* Work space that outlives a Lua error; the trial changes from test to test. */
struct trial_bindings {
    struct buf *said; /* lines of the test at hand */
    struct trial *trial;
    struct host_beside beside; /* the recipes of the directory that are not in the tree */
    struct buf args, wants, name, next;
};

/* Pushes the table of functions; `b` must outlive the state. */
void trial_bindings_push(lua_State *L, struct trial_bindings *b);

#endif
