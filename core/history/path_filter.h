/* path_filter.h -- a Bloom filter of the paths in a segment and of their ancestors. It lets a
 * search read only the parts of a segment that may have a path.
 *
 * Each of the 64 bits of a word belongs to one *stripe* of the segment, so one lookup tests all
 * stripes. A set of stripes is a uint64_t. Pure. */
#ifndef CORE_HISTORY_PATH_FILTER_H
#define CORE_HISTORY_PATH_FILTER_H

#include "core/base/bytes.h"

/* All zero is empty. */
struct path_filter {
    uint64_t *words;
    uint64_t
        last_parent; /* the hash of a parent whose ancestors are all in `last_stripe` */
    uint64_t last_stripe;
};

enum { STRIPE_BYTES = 64 << 10 };

static inline uint64_t stripe_at(uint64_t offset)
{
    return UINT64_C(1) << (offset / STRIPE_BYTES % 64);
}

void path_filter_fini(struct path_filter *f);
void path_filter_add(struct path_filter *f, struct bytes path, uint64_t stripe);
/* The stripes that may have `path` or, with `recursive`, a path below it. */
uint64_t path_filter_find(const struct path_filter *f, struct bytes path, bool recursive);

#endif
