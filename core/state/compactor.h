/* compactor.h -- a thread that compacts RocksDB's tombstones.
 *
 * Internal to core/state. A seek scans every tombstone before the next live key. After a
 * million children are deleted, that scan blocks the event loop for 0.4 s, and again after
 * each restart. RocksDB drops a tombstone only when its file is compacted to the lowest
 * level, which may never happen. After each write and at startup, this thread looks for
 * files that consist mostly of tombstones. It compacts their key range if both conditions
 * hold:
 *
 *     the range, or all such files together, have at least COMPACTOR_TOMBSTONES_MIN tombstones
 *     at least one in COMPACTOR_SHARE of its entries is a tombstone
 *
 * The second condition limits how many entries are rewritten per tombstone. The compaction
 * affects only performance. The thread also runs the compaction of reclaim.h. Only the
 * event loop calls these functions. */
#ifndef CORE_STATE_COMPACTOR_H
#define CORE_STATE_COMPACTOR_H

#include <pthread.h>

#include "core/base/limits.h"
#include "core/state/rocks.h"

enum { COMPACTOR_TOMBSTONES_MIN = LIMIT(5000, 100), COMPACTOR_SHARE = 16 };

struct compactor {
    struct rocks *rocks;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool asked, stopping; /* protected by `lock` */
};

/* Starts the thread, which checks for tombstones immediately. */
void compactor_begin(struct compactor *t, struct rocks *rocks);
void compactor_check(struct compactor *t); /* call after a write */
/* Aborts any running compaction, which is always safe. RocksDB may then be closed. */
void compactor_end(struct compactor *t);

#endif
