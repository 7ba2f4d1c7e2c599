/* scrub.h -- the state at rest is read in the background, all of it within a period, and
 * compared with the sum of what was written.
 *
 * Internal to core/state. RocksDB's checksums show that a block rotted; they do not show
 * that a write was lost, or that a value was changed with everything around it. So the
 * state has a SUM
 *
 *     sum = h(key, value) of every cell, added up modulo 2^64
 *
 * that depends on the cells alone, and so is the same on all servers that stand at one
 * slot. Each write changes it by what it puts and by what that replaces. The reading goes
 * on in key order, a chunk at a time. What is written meanwhile behind the place that it
 * has reached counts in the part, too:
 *
 *     part = h(key, value) of every cell up to `cursor`
 *
 * so at the last key both are equal, or the state is not what was written. No other thread
 * is held up, and no old file is kept for it.
 *
 * DIR/sum holds sum and part beside a MARK, the hash of the cell that names the slot, for
 * the state before a write and after it, and the cursor: the next start takes the one that
 * fits, and reads on from there, so that a large state is read in the period also where
 * servers are restarted each day. When neither fits, as when an older program has written
 * since, the first reading finds the sum anew. The writing thread calls all of this.
 *
 * Invariant: A1 a state that is what was written is never found to differ. */
#ifndef CORE_STATE_SCRUB_H
#define CORE_STATE_SCRUB_H

#include "core/base/bytes.h"

struct scrub_sums {
    uint64_t mark, sum, part;
};

struct scrub {
    struct scrub_sums now, next; /* next: when what is being written is on disk */
    bool known;                  /* the sum is: else it becomes the part at the last key */
    bool wrong;        /* it was found to differ, by this start or an earlier one */
    struct buf cursor; /* empty: at the beginning */
    uint64_t due_ms;   /* when the next chunk is read */
};

void scrub_fini(struct scrub *a);

/* --- for each write, in this order --- */

void scrub_begin(struct scrub *a);
/* `old` is what stands there: ptr NULL: nothing; as `value` when it is deleted. */
void scrub_change(struct scrub *a, struct bytes key, struct bytes old, struct bytes value);
void scrub_end(struct scrub *a); /* it is on disk */

/* --- reading --- */

/* The next cell, behind the cursor. */
void scrub_read(struct scrub *a, struct bytes key, struct bytes value);
/* All cells were read: false: the state differs, and will after the next start. It begins
 * anew. */
bool scrub_matches(struct scrub *a);

/* --- between starts --- */

/* `mark` is that of the state that was opened; `is_new`: it has no cells. */
void scrub_load(struct scrub *a, int dir_fd, uint64_t mark, bool is_new);
void scrub_store(const struct scrub *a, int dir_fd);

#endif
