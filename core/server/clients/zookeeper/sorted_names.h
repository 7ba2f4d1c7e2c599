/* sorted_names.h -- a large set of names in byte order, stored in Jute encoding. An
 * insertion or removal moves only a few dozen names, and the whole set can be copied into
 * a reply. Pure. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_SORTED_NAMES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_SORTED_NAMES_H

#include "core/jute/jute.h"

struct zk_names { /* a zeroed struct is an empty set */
    struct buf *blocks;
    size_t blocks_count, blocks_size, bytes;
    int32_t count;
    size_t moved_bytes; /* by changes among long names; the caller may reset it */
};

void zk_names_fini(struct zk_names *n); /* leaves the set empty and usable */
/* Adds a name that sorts after all names in the set. */
void zk_names_append(struct zk_names *n, struct bytes name);
/* Adds a name unless the set already has it. */
void zk_names_put(struct zk_names *n, struct bytes name);
/* Removes a name if the set has it. */
void zk_names_take_out(struct zk_names *n, struct bytes name);
void zk_names_copy(const struct zk_names *n, struct buf *out);

#endif
