/* recorder.h -- turns applied transactions into blocks (record.h) in memory.
 *
 * It must see every transaction. One that it misses, or has no room for, ends the block, which
 * leaves a gap. Pure. */
#ifndef CORE_HISTORY_RECORDER_H
#define CORE_HISTORY_RECORDER_H

#include "core/access/principal.h"
#include "core/history/record.h"
#include "core/machine/batch.h"

enum {
    /* Beyond this, a marker replaces a large change, so that a burst costs only its own history. */
    RECORDER_VALUES_BYTES_MAX = 64 << 20,
    RECORDER_BYTES_MAX =
        RECORDER_VALUES_BYTES_MAX + (80 << 20), /* and one transaction more */
    RECORDER_USERS = 64,
};

/* All zero is empty. */
struct recorder {
    struct buf blocks;
    struct history_block block; /* the last of them, if `is_open` */
    size_t block_offset;
    bool is_open;
    bool has_news;        /* since the last take: records, or the first block after a gap */
    uint64_t zxid;        /* the latest that it has seen */
    uint64_t erased_zxid; /* of the cluster's latest erasure */
    struct access_principal users[RECORDER_USERS]; /* a cache, by key number */
};

void recorder_fini(struct recorder *r);
/* Call it from machine_txn_fn. Returns true if the transaction has records. */
bool recorder_add(struct recorder *r, const struct txn *t, uint64_t zxid);
/* Tells it that the state is at `zxid`, which a snapshot can reach without a transaction. */
void recorder_reach(struct recorder *r, struct kv_view *view, uint64_t zxid,
                    uint64_t time_ms);
/* Moves all blocks to the end of `out`. */
void recorder_take(struct recorder *r, struct buf *out);

/* Appends the data of ERASURE_PATH (core/tree/priors.h) that requests this erasure. */
void erasure_encode(struct buf *out, struct bytes path, bool recursive);
/* The zxid of the state's last erasure, or a later one; 0 if it has had at most `ignored` erasures. */
uint64_t erasure_last(struct kv_view *view, uint64_t ignored);

#endif
