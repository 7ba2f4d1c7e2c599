/* slot_cache.h -- recently read slots of the log, with the operations of each transaction. Thousands of
 * watchers that fell behind together thus read and decode a slot once. Pure. */
#ifndef CORE_WATCH_SLOT_CACHE_H
#define CORE_WATCH_SLOT_CACHE_H

#include "core/base/blob.h"

enum { SLOT_CACHE_SLOTS = 256, SLOT_CACHE_BYTES_MAX = 16 << 20 };

struct slot_cache { /* initially zero */
    struct cached_slot {
        uint64_t slot, zxid_first;
        int64_t time_ms;
        struct blob *batch; /* NULL: the place is free */
        struct buf ops;     /* a struct bytes for each transaction */
    } at[SLOT_CACHE_SLOTS];
    size_t bytes;
};

void slot_cache_clear(struct slot_cache *c);
/* NULL: it is not cached. */
const struct cached_slot *slot_cache_find(const struct slot_cache *c, uint64_t slot);
/* Takes the reference to an applied batch, and may evict any other slot. */
const struct cached_slot *slot_cache_add(struct slot_cache *c, uint64_t slot,
                                         struct blob *batch);
struct bytes cached_slot_ops(const struct cached_slot *s, uint64_t zxid);

#endif
