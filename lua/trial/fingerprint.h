/* fingerprint.h -- a 64-bit hash of an exploration's state, by which the search skips states that
 * it has already expanded.
 *
 * The state is the tree, the time, the waiting calls with their wake-up conditions, and the Lua
 * values in which the exploration keeps its model. Two orders of the same steps give different
 * zxids, so every zxid, session ID, token and call ID counts only by its rank among the others.
 * They are recognized by their size (TRIAL_ZXID_HIGH), in integers and in decimal text. */
#ifndef LUA_TRIAL_FINGERPRINT_H
#define LUA_TRIAL_FINGERPRINT_H

#include <lua.h>

#include "lua/trial/trial.h"

/* Work space, reused for each state. Starts zeroed. */
struct fingerprint {
    struct trial *trial;
    struct buf words; /* of struct word */
    struct buf ids;   /* of uint64_t */
    struct buf paths;
    uint64_t pending; /* the hash of what was added since the latest word */
};

void fingerprint_begin(struct fingerprint *p, struct trial *t);
void fingerprint_add_cluster(struct fingerprint *p);
/* Adds the Lua value on top of the stack, and pops it. `place` tells it from the other values.
 * Tables with the metatable `call_class` are calls. */
void fingerprint_add_value(struct fingerprint *p, lua_State *L, uint64_t place,
                           const void *call_class);
uint64_t fingerprint_end(struct fingerprint *p);
void fingerprint_fini(struct fingerprint *p);

#endif
