/* recipe_caller.h -- finds the other team whose code is behind a run, for `tx.caller`.
 *
 * That is the nearest owner, other than the running recipe's own, whose code called this function
 * or made the write that fired this trigger, directly or through further calls and triggers.
 * tx->authors remembers which stretches of a transaction's ops and proposed writes each owner's
 * code wrote. Pure. */
#ifndef CORE_MACHINE_RECIPE_CALLER_H
#define CORE_MACHINE_RECIPE_CALLER_H

#include "core/access/key.h"
#include "core/machine/script.h"

/* Takes the place of an owner if any team may be behind a run. It is no valid user name. */
#define CALLER_UNKNOWN "/"

/* The lengths of tx->ops and tx->judged. */
struct caller_position {
    size_t ops, judged;
};

static inline struct caller_position caller_position(const struct tx *t)
{
    return (struct caller_position){ t->ops.len, t->judged.len };
}

/* One run of a recipe. */
struct recipe_caller {
    const char *owner;             /* of the recipe; "": none */
    char via[ACCESS_NAME_MAX + 1]; /* the other owner; "": none */
    struct caller_position from;
    bool is_outermost;
};

/* `around` is the run that called this one, or NULL. `event` is that of the outermost run, or NULL.
 * `owner` is borrowed until caller_leave(). */
void caller_enter(struct recipe_caller *c, const struct recipe_caller *around,
                  const struct tx *t, const char *owner, const struct script_event *event);
void caller_leave(const struct recipe_caller *c, struct tx *t);

/* Call after tx_join() has appended the ops of `inner` to `around`, which ended `at`. */
void caller_join(struct tx *around, const struct tx *inner, struct caller_position at);
/* Empties tx->judged. */
void caller_clear_judged(struct tx *t);

#endif
