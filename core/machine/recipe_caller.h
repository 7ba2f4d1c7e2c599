/* recipe_caller.h -- finds the other team whose code is behind a run, for `tx.caller`.
 *
 * That is the nearest owner, other than the running recipe's own, whose code called this function
 * or made the write that fired this trigger, directly or through further calls and triggers.
 * tx->authors remembers which stretches of a transaction's ops each owner's code wrote. Pure. */
#ifndef CORE_MACHINE_RECIPE_CALLER_H
#define CORE_MACHINE_RECIPE_CALLER_H

#include "core/access/key.h"
#include "core/machine/script.h"

/* One run of a recipe. */
struct recipe_caller {
    const char *owner;             /* of the recipe; "": none */
    char via[ACCESS_NAME_MAX + 1]; /* the other owner; "": none */
    size_t ops_from;
    bool is_outermost;
};

/* `around` is the run that called this one, or NULL. `event` is that of the outermost run, or NULL.
 * `owner` is borrowed until caller_leave(). */
void caller_enter(struct recipe_caller *c, const struct recipe_caller *around,
                  const struct tx *t, const char *owner, const struct script_event *event);
void caller_leave(const struct recipe_caller *c, struct tx *t);

/* Call after tx_join() has appended the ops of `inner` to `around` at the offset `at`. */
void caller_join(struct tx *around, const struct tx *inner, size_t at);

#endif
