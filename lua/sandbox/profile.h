/* profile.h -- measures the fuel and time that runs spend on each line.
 *
 * If a sandbox has a profile, its Lua state calls the profiler at each new line and each
 * return. The cost since the previous call is charged to the previous line, including
 * the C functions that it called. The hook takes longer than most lines, so only the
 * first SCRIPT_LINES_MAX executed lines are reported.
 *
 * A line's time is the elapsed time minus that of the fastest line, which is mostly the
 * hook's overhead. */
#ifndef LUA_SANDBOX_PROFILE_H
#define LUA_SANDBOX_PROFILE_H

#include <lua.h>

#include "core/machine/script.h"

enum {
    PROFILE_PLACES_MAX = 2000, /* distinct lines; further lines are not reported */
    PROFILE_TABLE = 2 * 2048,
};

struct sandbox;

struct profile {
    struct buf *lines;             /* of struct script_line */
    uint16_t table[PROFILE_TABLE]; /* by hash: index + 1 */
    uint32_t ran;                  /* lines */
    uint16_t here;                 /* index + 1 of the current line; 0: none */
    const struct sandbox *at;
    uint64_t fuel, ns; /* as they were when that line was entered */
    uint64_t ns_least; /* the time of the fastest line */
};

/* `lines` outlives it, and may hold what earlier runs spent. */
void profile_begin(struct profile *p, struct buf *lines);

/* Call when execution moves to this sandbox, and with NULL at the end. */
void profile_move(struct profile *p, const struct sandbox *at);

/* Called from the sandbox's hook. Returns false once nothing more will be recorded. */
bool profile_hook(struct profile *p, lua_State *L, lua_Debug *activation);

#endif
