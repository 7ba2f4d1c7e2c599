/* runs.h -- the runs of deleted keys that seeks have passed. For core/kv/ only.
 *
 * A deleted key stays behind as a mark in an overlay, and then as a tombstone in RocksDB. A seek
 * that has passed many of them records that range here. Later seeks jump over it, wherever they
 * begin and in both directions, so a deleted key costs the same however many there are.
 *
 * RocksDB loads the value of each key that a seek finds, so a large value counts as many deleted
 * keys. A run records that its high end exists, and the next listing then loads no value.
 *
 * A new key splits the run that it falls into. Each run has a credit: the number of deleted keys
 * that it took to find it. A split spends one, and a run without credit is dropped. The splits of
 * a run therefore cost about as much as finding it again, and no more.
 *
 * Invariants: R1 no key lies strictly between the ends of a run. The ends themselves may be keys.
 * R2 runs do not overlap. R3 a run lies in one family, which the overlay's gaps have marked as slow,
 * so the changes of other families need no search. R4 if `ends_at_key`, the high end is a key. */
#ifndef CORE_KV_RUNS_H
#define CORE_KV_RUNS_H

#include "core/kv/kv.h"

enum {
    RUN_DELETED_MIN = 32,     /* fewer deleted keys are cheaper to pass than to record */
    RUNS_BYTES_MAX = 2 << 20, /* of one overlay; the least recently used runs are dropped */
};

/* Borrowed until the runs change. */
struct kv_run {
    struct bytes low, high;
    uint64_t credit;
    bool ends_at_key; /* false: unknown */
};

/* The runs are cells of an overlay on nothing: the low end, and the other fields as its value. */

/* The nearest run that reaches beyond `from` in this direction. It may contain `from`. */
bool runs_next(struct kv_overlay *runs, struct bytes from, enum kv_direction direction,
               struct kv_run *run);
/* Copies the run, and joins it with those that it overlaps. */
void runs_add(struct kv_overlay *runs, struct kv_run run);
/* The key exists from now on. */
void runs_split(struct kv_overlay *runs, struct bytes key);
/* The key exists no more. */
void runs_note_deleted(struct kv_overlay *runs, struct bytes key);

#endif
