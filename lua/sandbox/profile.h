/* profile.h -- where runs spend their fuel and their time, line by line.
 *
 * A state whose sandbox has a profile calls it at each new line and each return. What was
 * spent since the last call belongs to the line where that was, with all that C functions
 * did for it. Each call takes longer than most lines do, so only the first SCRIPT_LINES_MAX
 * that run are told.
 *
 * Time is what passed, less what the shortest of all lines took: that is mostly the hook.
 */
#ifndef LUA_SANDBOX_PROFILE_H
#define LUA_SANDBOX_PROFILE_H

#include <lua.h>

#include "core/machine/script.h"

enum {
    PROFILE_PLACES_MAX = 2000, /* different lines; what others spend is not told */
    PROFILE_TABLE = 2 * 2048,
};

struct sandbox;

struct profile {
    struct buf *lines;             /* of struct script_line */
    uint16_t table[PROFILE_TABLE]; /* by hash: index + 1 */
    uint32_t ran;                  /* lines */
    uint16_t here;                 /* index + 1 of the line at hand; 0: none */
    const struct sandbox *at;
    uint64_t fuel, ns; /* as they were when that line was entered */
    uint64_t ns_least; /* that any took */
};

/* `lines` outlives it, and may hold what earlier runs spent. */
void profile_begin(struct profile *p, struct buf *lines);

/* From here on the code of this sandbox runs, until another call, or NULL at the end. */
void profile_move(struct profile *p, const struct sandbox *at);

/* From the sandbox's hook. False: all is told that will be. */
bool profile_hook(struct profile *p, lua_State *L, lua_Debug *activation);

#endif
