/* reclaim.h -- frees the space of deleted and overwritten values while the disk is full.
 *
 * Internal to core/state. An old value stays in its file until a compaction merges that
 * file with the newer one, and a compaction writes its output before it deletes its
 * input. The reserve (reserve.h) therefore includes space for one compaction. A reclaim
 * releases that space, compacts every level into the last one, and allocates the space
 * again. Files that overlap no other file are moved, not rewritten.
 *
 * If flushes took that space, no compaction could ever free it again. A flush that does not fit
 * beside the compaction therefore waits until the garbage is gone (reclaim_goes_first).
 *
 * IDLE -> REQUESTED           reclaim_request  loop: the disk is full and has garbage
 * REQUESTED -> RUNNING        reclaim_step     writer: it has released the space
 * RUNNING -> DONE or FAILED   reclaim_run      compactor thread (compactor.h)
 * RUNNING -> REQUESTED        reclaim_run      the database is being closed or reopened
 * FAILED -> REQUESTED         reclaim_step     the first failure: reopen and retry
 * DONE or FAILED -> SETTLING  reclaim_step     RocksDB deletes the input files meanwhile
 * SETTLING -> IDLE            reclaim_finish   writer: it has refilled the reserve
 *
 * Only one thread may leave each phase. */
#ifndef CORE_STATE_RECLAIM_H
#define CORE_STATE_RECLAIM_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* These RocksDB options limit the input of one compaction, and so the size of the reserve.
 */
enum {
    RECLAIM_FILE_BYTES = 8 << 20,   /* target_file_size_base; a file may double it */
    RECLAIM_LEVEL_BYTES = 64 << 20, /* max_bytes_for_level_base, of levels 0 and 1 each */
    RECLAIM_COMPACTION_BYTES = 48 << 20, /* max_compaction_bytes */
};

/* So many changed bytes may wait for a reclaim. The reserve has room to flush them. */
enum { RECLAIM_FLUSH_BYTES = 24 << 20 };

enum reclaim_phase {
    RECLAIM_IDLE = 0,
    RECLAIM_REQUESTED,
    RECLAIM_RUNNING,
    RECLAIM_DONE,
    RECLAIM_FAILED,
    RECLAIM_SETTLING,
};

struct reclaim {
    _Atomic enum reclaim_phase phase;
    _Atomic uint64_t garbage_bytes; /* an upper estimate, since the last reclaim began */
    _Atomic uint64_t retry_ms; /* when a failed reclaim is repeated; 0: none has failed */
    _Atomic uint64_t spare_bytes; /* reserved or free space that no compaction needs */
    uint64_t refill_bytes;        /* the writer's: the reserve's size before the release */
    bool retried;                 /* the writer's */
};

struct rocks;

void reclaim_init(struct reclaim *c);

static inline enum reclaim_phase reclaim_phase(const struct reclaim *c)
{
    return atomic_load(&c->phase);
}

static inline bool reclaim_has_begun(const struct reclaim *c)
{
    return reclaim_phase(c) > RECLAIM_REQUESTED;
}

/* --- the loop --- */

/* Starts a reclaim if none is in progress and there is enough garbage. */
void reclaim_request(struct reclaim *c);
/* True: on a full disk, a flush of this size must wait. It never waits for a failed reclaim. */
bool reclaim_goes_first(const struct reclaim *c, uint64_t flush_bytes);

/* --- the writer --- */

void reclaim_count_garbage(struct reclaim *c, uint64_t bytes);
void reclaim_count_write(struct reclaim *c);
/* The room that the largest compaction needs once the files have grown by `growth` bytes. */
uint64_t reclaim_room_bytes(struct rocks *r, uint64_t growth);
/* Updates `spare_bytes`. */
void reclaim_measure(struct rocks *r);
/* Never blocks for lack of space. `may_write`: the database is open for writing, and there
 * is room for a small write. */
void reclaim_step(struct rocks *r, bool may_write);
void reclaim_finish(struct reclaim *c);

/* --- the compactor thread --- */

void reclaim_run(struct rocks *r);

#endif
