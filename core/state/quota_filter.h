/* quota_filter.h -- a filter that avoids disk lookups for quota entries that do not
 * exist.
 *
 * Internal to core/state. While any quota exists, creating or deleting a node looks for
 * a quota on the node and on each ancestor. Most have none, so copying a thousand nodes
 * would cause thousands of disk lookups in one loop iteration. The filter has a bit for
 * every quota entry that has existed since the server started. If the bit is clear, the
 * entry does not exist.
 *
 * Bits are never cleared, so a path that once had a quota still costs a lookup.
 *
 * Invariant F1: every quota entry in RocksDB has its bit set, or is hidden by the layer
 * that is being flushed. quota_filter_note() is called before that layer is dropped. */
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
/* Call before a change to this key is flushed to RocksDB. */
void quota_filter_note(struct quota_filter *r, struct bytes key, uint64_t hash);

#endif
