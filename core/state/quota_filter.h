/* quota_filter.h -- avoids disk lookups for quota entries that do not exist.
 *
 * Internal to core/state. While any quota exists, creating or deleting a node looks for
 * a quota on the node and on each ancestor. Most nodes have no quota, yet without the
 * filter, copying a thousand nodes would cause thousands of disk lookups in one loop
 * iteration. There are few quotas, so the filter holds all their keys. It must be exact, because
 * every server makes these lookups while it applies a change, where no meter can stop it.
 *
 * Invariant F1: the filter has the key of every quota entry in RocksDB, unless the entry is still in
 * the in-memory layer that is being flushed. Lookups find it in that layer, and
 * quota_filter_note() adds its key before the layer is dropped. */
#ifndef CORE_STATE_QUOTA_FILTER_H
#define CORE_STATE_QUOTA_FILTER_H

#include "core/state/rocks.h"

struct quota_filter { /* initially zero */
    bool loaded;
    struct kv_overlay keys;
};

void quota_filter_fini(struct quota_filter *r);
/* Returns false if this quota entry is certainly not in RocksDB. The first call builds the
 * filter from the stored quota entries. */
bool quota_filter_may_have(struct quota_filter *r, struct rocks *rocks, struct bytes key,
                           uint64_t seed, uint64_t hash);
/* Call for each change that was flushed to RocksDB, before the in-memory layer that holds the
 * key is dropped (invariant F1). */
void quota_filter_note(struct quota_filter *r, const struct kv_change *change);

#endif
