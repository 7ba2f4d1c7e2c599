/* hold.h -- runs a command while something is held that a recipe grants: a lock, an office.
 *
 * The grant has a path and a token, is bound to a session, and is taken and given back by
 * two functions of the recipe. The command runs in a process group of its own, under a
 * guardian (guardian.h); it finds path, token and servers in its environment. */
#ifndef CLI_COORDINATION_HOLD_H
#define CLI_COORDINATION_HOLD_H

#include "cli/common/options.h"

enum { HOLD_PATHS_MAX = 64 }; /* nodes of one grant, as in lock.acquire_all */

struct hold_kind {
    const char *take; /* waits for the grant and answers {path, token}; nil: refused */
    /* Its arguments. With --wait 0 they say that it shall not wait. */
    void (*pack_take)(struct buf *params, const struct options *o);
    const char *give_back; /* takes {path, token} */
    const char *given_back; /* the field of its result that is false after a loss */
    const char *name;      /* for messages: "the lock" */
    const char *meanwhile; /* "the lock stays taken" */
    const char *variable_path, *variable_token;
};

/* Takes it, runs o->rest, gives it back. Returns the exit status: the command's, 128 + a
 * signal's number, or one of ours, told already. */
int hold_run(const struct options *o, const struct hold_kind *kind);

#endif
