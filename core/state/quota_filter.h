/* quota_filter.h -- a filter that avoids disk lookups for quota entries that do not
 * exist.
 *
 * Internal to core/state. While any quota exists, creating or deleting a node looks for
 * a quota on the node and on each ancestor. Most nodes have no quota, yet without the
 * filter, copying a thousand nodes would cause thousands of disk lookups in one loop
 * iteration. The filter has a bit for every quota entry that has existed since the server
 * started. If the bit is clear, the entry does not exist.
 *
 * Bits are never cleared, so a path that once had a quota still costs a lookup.
 *
 * Invariant F1: every quota entry in RocksDB has its bit set, unless the entry is still in
 * the in-memory layer that is being flushed. Lookups find it in that layer, and
 * quota_filter_note() sets its bit before the layer is dropped. */
#ifndef CORE_STATE_QUOTA_FILTER_H
#define CORE_STATE_QUOTA_FILTER_H

#include "core/state/rocks.h"

/* Even with QUOTAS_MAX quotas, 7/8 of the bits stay clear. */
enum { QUOTA_FILTER_BITS = 8192 };

struct quota_filter {
    bool loaded;
    uint8_t marks[QUOTA_FILTER_BITS / 8];
};

/* Returns false if this quota entry is certainly not in RocksDB. The first call builds the
 * filter from the stored quota entries. */
bool quota_filter_may_have(struct quota_filter *r, struct rocks *rocks, struct bytes key,
                           uint64_t seed, uint64_t hash);
/* Call for each key that was flushed to RocksDB, before the in-memory layer that holds the
 * key is dropped (invariant F1). */
void quota_filter_note(struct quota_filter *r, struct bytes key, uint64_t hash);

#endif
