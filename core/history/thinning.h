/* thinning.h -- keeps a journal within its size limit, at the expense of the busiest writers.
 *
 * At three quarters of the limit, it adds up the bytes of each account, and finds the largest share per
 * account that fits into half of the limit. Each account keeps its newest records up to that share. Only
 * if that frees too little are the oldest segments removed. A step handles one segment. Pure.
 *
 * A node is an account, and so is a series (record.h). Nodes that come and go can have any names, so
 * their creations and deletions count for the nearest busy directory above them. That has an account
 * for each user and each order of magnitude of a lifetime, so a queue does not push out the deletion
 * of a setting beside it.
 *
 * Invariants: H4 the discarded changes of a node's account are its oldest ones, and the newest of them
 * becomes a marker. H7 a directory's marker is not older than what its accounts have lost. They lose
 * a change of a node's data only after the node's deletion, so the first remaining change after a
 * moment still has the value of that moment, if the node is that old. Markers are stored first, so both
 * also hold after a crash. */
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
    enum { THINNING_IDLE, THINNING_SURVEYS, THINNING_COUNTS, THINNING_CUTS } phase;
    uint64_t newest;     /* the number of the last segment that it handles */
    uint64_t next;       /* the highest number that this phase has not handled */
    uint64_t share;      /* in bytes */
    struct usage *nodes; /* a hash table */
    size_t size, count;
    uint64_t *directories; /* bytes of the creations and deletions below them, by hash */
    uint64_t busy_bytes;   /* a directory with more is busy */
    struct buf room;       /* for series_of() */
};

void thinning_fini(struct thinning *t);
/* Returns true if there is more to do. */
bool thinning_step(struct thinning *t, struct journal *j);

#endif
