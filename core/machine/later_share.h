/* later_share.h -- limits the one-shot timers (later.h) that one user may have pending.
 *
 * A timer counts against its recipe's owner. A timer of a built-in recipe counts against the caller,
 * as an empty node with the timer's name in /tidelock/later-by/@<user>. That marker is deleted with
 * the timer, or by its TTL if an administrator or release 0.3.0 has deleted the timer. Usage is
 * read from the directories, so it stays right whoever runs or deletes a timer: a directory's data is
 * the size of its largest timer, and each child counts as that large. Without such data, a child
 * counts as the largest possible timer. Applies with access = closed. Pure. */
#ifndef CORE_MACHINE_LATER_SHARE_H
#define CORE_MACHINE_LATER_SHARE_H

#include "core/tree/tx.h"

#define LATER_BY_CALLER "/tidelock/later-by"

/* Each user gets this fraction of the tree's limits. By default, that is more than one recipe can use. */
enum { LATER_SHARE_DIVISOR = 32 };

struct later_usage {
    uint64_t count, bytes;
};

/* The timers of one run. Starts zeroed. */
struct later_payer {
    bool is_known;             /* `others` has been added up */
    struct later_usage others; /* the timers of the owner's other recipes */
    uint64_t reads;            /* lookups that the caller has not paid fuel for yet */
    bool has_replaced;         /* the run's own timer has been replaced */
};

/* A timer that is about to be added. */
struct later_charge {
    struct bytes recipe;
    const char *user;
    bool by_caller; /* `user` called a built-in recipe; otherwise `user` owns the recipe */
    size_t args_len;
    uint64_t delay_ms;
};

/* Call before later_add(). Returns 0, or ERR_OVER_QUOTA with the details in t->why. */
int later_share_admit(struct tx *t, struct later_payer *payer,
                      const struct later_charge *c);
/* Call after the timer at `path` was stored. */
void later_share_record(struct tx *t, const struct later_charge *c, struct bytes path);
/* Call when the timer at `path`, whose name has this `payer`, is deleted. */
void later_share_release(struct tx *t, struct bytes payer, struct bytes path);

#endif
