/* quota_filter.h -- which cells may be there, of a kind of which there are few: quotas.
 *
 * Internal to core/state. While there is any quota, each node that comes or goes has every
 * ancestor asked for one, and itself. Mostly none of them has: with a thousand nodes to be
 * copied or deleted that made thousands of questions to the disk in one turn. So a mark is
 * kept for each cell that was there since the start; without a mark there is none.
 *
 * Marks are never taken away: paths that had quotas once cost a question again.
 *
 * Invariant F1: whatever RocksDB holds of these cells is marked, or hidden by the layer
 * that is being written behind; quota_filter_note() comes before that layer goes. */
#ifndef CORE_STATE_QUOTA_FILTER_H
#define CORE_STATE_QUOTA_FILTER_H

#include "core/state/rocks.h"

enum { QUOTA_FILTER_BITS = 8192 }; /* QUOTAS_MAX leaves seven of eight free */

struct quota_filter {
    bool loaded;
    uint8_t marks[QUOTA_FILTER_BITS / 8];
};

/* False: RocksDB holds no such cell. The first question reads those that there are. */
bool quota_filter_may_have(struct quota_filter *r, struct rocks *rocks, struct bytes key,
                           uint64_t seed, uint64_t hash);
/* A change of this key is on its way to RocksDB. */
void quota_filter_note(struct quota_filter *r, struct bytes key, uint64_t hash);

#endif
