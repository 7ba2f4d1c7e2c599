/* compactor.h -- a thread that has RocksDB forget what was deleted.
 *
 * Internal to core/state. A deleted cell leaves a mark, and a seek passes all marks on its
 * way to the next key: a directory in which a million nodes stood costs the loop 0.4 s,
 * again after each start. RocksDB drops a mark when its file is merged with all below it,
 * which may be never. So after each write, and at the start, this thread looks for files
 * that are mostly marks, and has the stretch of keys that they cover merged, when that is
 * worth it:
 *
 *     marks in the stretch >= COMPACTOR_TOMBSTONES_MIN, and at least one in COMPACTOR_SHARE of all its
 * cells
 *
 * so each mark costs some cells that are written again, and no more. Nothing depends on it
 * but time. The thread also runs the compaction of reclaim.h. All calls come from the loop.
 */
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
    bool asked, stopping; /* under `lock` */
};

/* Looks at once. */
void compactor_begin(struct compactor *t, struct rocks *rocks);
void compactor_check(struct compactor *t); /* something was written */
/* Ends what is under way, which is safe at any time: then RocksDB may be closed. */
void compactor_end(struct compactor *t);

#endif
