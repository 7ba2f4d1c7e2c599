/* thinning.h -- keeps a journal within its size limit, at the expense of the busiest nodes.
 *
 * At three quarters of the limit, it adds up the bytes of each node, and finds the largest share per
 * node that fits into half of the limit. Each node keeps its newest changes up to that share. Only
 * if that frees too little are the oldest segments removed. A step handles one segment.
 *
 * A series (record.h) counts as one node, or a queue would push out all other history. Pure.
 *
 * Invariant H4: a node's discarded changes are its oldest ones, and the newest of them becomes a
 * marker. The marker is stored first, so this also holds after a crash. */
#ifndef CORE_HISTORY_THINNING_H
#define CORE_HISTORY_THINNING_H

#include "core/history/journal.h"

enum {
    SHARE_BYTES_MIN = 2048,
    SHARE_CHANGES_MIN = 2, /* however large they are */
    THINNING_NODES_MAX =
        1 << 20, /* 32 MiB. Nodes that changed before all of these count as quiet */
};

/* All zero is idle. */
struct thinning {
    enum { THINNING_IDLE, THINNING_COUNTS, THINNING_CUTS } phase;
    uint64_t newest;     /* the number of the last segment that it handles */
    uint64_t next;       /* the highest number that this phase has not handled */
    uint64_t share;      /* in bytes */
    struct usage *nodes; /* a hash table */
    size_t size, count;
    struct buf room; /* for series_of() */
};

void thinning_fini(struct thinning *t);
/* Returns true if there is more to do. */
bool thinning_step(struct thinning *t, struct journal *j);

#endif
