/* disk_view.h -- a view of the on-disk state, for threads that prefetch for the event
 * loop.
 *
 * Internal to core/state. The view lacks the changes that are not flushed yet, so use it
 * only to warm the cache. A value is valid until the next call. */
#ifndef CORE_STATE_DISK_VIEW_H
#define CORE_STATE_DISK_VIEW_H

#include "core/state/rocks.h"

struct disk_view {
    struct kv_view view; /* iterates forward only */
    const struct rocks *rocks;
    rocksdb_pinnableslice_t *value;
    rocksdb_readoptions_t *listing; /* bounded by `end` */
    rocksdb_iterator_t *iterator;
    struct buf prefix, end;
};

void disk_view_init(struct disk_view *d, const struct rocks *rocks);
void disk_view_fini(struct disk_view *d);

#endif
