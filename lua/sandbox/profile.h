/* profile.h -- measures the fuel and time that runs spend on each line.
 *
 * If a sandbox has a profile, its Lua state calls the profiler at each new line and each
 * return. The cost since the previous call is charged to the previous line, including
 * the C functions that it called. The hook takes longer than most lines, so only the
 * first SCRIPT_LINES_MAX executed lines are reported.
 *
 * To remove the hook's overhead, the time of the fastest line is subtracted from each line's
 * time. */
#ifndef LUA_SANDBOX_PROFILE_H
#define LUA_SANDBOX_PROFILE_H

#include <lua.h>

#include "core/machine/script.h"

enum {
    PROFILE_PLACES_MAX = 2000, /* the most distinct lines that a profile reports */
    PROFILE_TABLE = 2 * 2048,
};

struct sandbox;

struct profile {
    struct buf *lines;             /* an array of struct script_line */
    uint16_t table[PROFILE_TABLE]; /* a hash table of 1-based indexes in `lines` */
    uint32_t ran;                  /* the number of lines executed */
    uint16_t here;                 /* index + 1 of the current line; 0: none */
    const struct sandbox *at;
    uint64_t fuel,
        ns; /* The fuel counter and the clock when the current line was entered. */
    uint64_t ns_least; /* the time of the fastest line */
};

/* `lines` must outlive the profile. It may already hold the costs of earlier runs. */
void profile_begin(struct profile *p, struct buf *lines);

/* Call when execution moves to this sandbox, and with NULL at the end. */
void profile_move(struct profile *p, const struct sandbox *at);

/* Called from the sandbox's hook. Returns false once nothing more will be recorded. */
bool profile_hook(struct profile *p, lua_State *L, lua_Debug *activation);

#endif
