/* path_filter.h -- a Bloom filter of the paths in a segment and of their ancestors. It lets a
 * search skip most segments without reading them. Pure. */
#ifndef CORE_HISTORY_PATH_FILTER_H
#define CORE_HISTORY_PATH_FILTER_H

#include "core/base/bytes.h"

/* All zero is empty. */
struct path_filter {
    uint64_t *words;
    uint64_t last_parent; /* the hash of a parent whose ancestors are all in the filter */
};

void path_filter_fini(struct path_filter *f);
void path_filter_add(struct path_filter *f, struct bytes path);
/* False if it has neither `path` nor, with `recursive`, a path below it. */
bool path_filter_may_have(const struct path_filter *f, struct bytes path, bool recursive);

#endif
