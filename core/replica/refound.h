/* refound.h -- what the survivor of a lost majority goes on from: all that it knows as
 * chosen, and then what it only voted for. That may have been chosen too, and acknowledged,
 * and nobody is left who knows better. What comes of it is no state of the old cluster any
 * more: see core/offline/recover.h, whose pure half this is. */
#ifndef CORE_REPLICA_REFOUND_H
#define CORE_REPLICA_REFOUND_H

#include "core/machine/machine.h"

struct refound_log { /* the survivor's, of which `chosen` and the votes are what it says */
    void *ctx;
    /* Gives the caller a reference. */
    int (*read)(void *ctx, uint64_t slot, struct proposal *p);
    void (*applied)(void *ctx, uint64_t slot);
    uint64_t chosen;
    uint32_t votes_count;
    const struct vote *votes;
};

/* `adopted`: how many slots it had only voted for. 0, or why the log does not fit `m`. */
int refound_apply(struct machine *m, const struct refound_log *log, uint64_t *adopted);

#endif
