/* cold_disk.h -- cells that lie on a slow disk, in virtual time.
 *
 * It is a view of another one. The first read of each cell since cold_disk_chill() counts
 * as a wait (struct kv_far), whether the cell is there or not; later ones find it in
 * memory. Only a quota that is not there costs nothing, as with core/state/quota_filter.h. Nothing
 * really waits. */
#ifndef TESTS_LIB_COLD_DISK_H
#define TESTS_LIB_COLD_DISK_H

#include "core/kv/kv.h"

enum {
    COLD_DISK_BLOCKS = 1 << 18, /* cells that meet in one are read together */
    COLD_DISK_LISTED = 8,       /* keys that follow each other cost one read of seeks */
};

struct cold_disk {
    struct kv_view view; /* first */
    struct kv_view *cells;
    struct kv_far far;
    uint32_t read_us; /* 0: all is in memory */
    bool is_ahead;    /* a thread has read what is read now: it costs no wait */
    uint64_t warm[COLD_DISK_BLOCKS / 64];
};

void cold_disk_init(struct cold_disk *d, struct kv_view *cells);
/* Nothing is in memory any more, and a read takes so long from now on. */
void cold_disk_chill(struct cold_disk *d, uint32_t read_us);

#endif
