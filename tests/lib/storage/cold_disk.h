/* cold_disk.h -- simulates a slow disk under another view, in virtual time.
 *
 * The first read of each key after cold_disk_chill() counts as a wait (struct kv_far), whether
 * or not the key exists. Later reads are cached. Only the lookup of a missing quota is free, as
 * with core/state/quota_filter.h. No real time passes. */
#ifndef TESTS_LIB_COLD_DISK_H
#define TESTS_LIB_COLD_DISK_H

#include "core/kv/kv.h"

enum {
    COLD_DISK_BLOCKS = 1 << 18, /* keys that hash to one block are cached together */
    COLD_DISK_LISTED = 8,       /* this many consecutive keys cost one read */
};

struct cold_disk {
    struct kv_view view; /* must be first */
    struct kv_view *cells;
    struct kv_far far;
    uint32_t read_us; /* 0: all is in memory */
    bool is_ahead;    /* the current reads were prefetched, and cost no wait */
    uint32_t
        pause_every; /* one in so many seeks pauses on the key that it finds; 0: none */
    uint64_t pausable_seeks;
    uint64_t warm[COLD_DISK_BLOCKS / 64];
};

void cold_disk_init(struct cold_disk *d, struct kv_view *cells);
/* Empties the cache. Each uncached read takes `read_us` from now on. */
void cold_disk_chill(struct cold_disk *d, uint32_t read_us);

#endif
