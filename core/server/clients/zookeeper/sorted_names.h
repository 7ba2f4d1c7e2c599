/* sorted_names.h -- a large set of names in byte order, stored in Jute encoding. An
 * insertion or removal moves only a few dozen names, and the whole set can be copied into
 * a reply. Pure. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_SORTED_NAMES_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_SORTED_NAMES_H

#include "core/jute/jute.h"

enum { ZK_SHORT_NAME_BYTES_MAX = 256, ZK_RUN_BLOCKS_MAX = 256 };

/* A run of consecutive blocks. It is short, because adding or removing a block moves the others. */
struct zk_name_blocks {
    struct buf *blocks;
    size_t blocks_count, blocks_size;
};

struct zk_name_runs {
    struct zk_name_blocks *runs; /* no run or block is empty */
    size_t runs_count, appended;
};

struct zk_names { /* a zeroed struct is an empty set */
    /* They are apart, or a cheap change of a short name would move many long ones. */
    struct zk_name_runs short_names, long_names;
    size_t bytes;
    int32_t count;
};

void zk_names_fini(struct zk_names *set); /* leaves the set empty and usable */
/* Adds a name that sorts after all names in the set. */
void zk_names_append(struct zk_names *set, struct bytes name);
/* Adds a name unless the set already has it. */
void zk_names_put(struct zk_names *set, struct bytes name);
/* Removes a name if the set has it. */
void zk_names_take_out(struct zk_names *set, struct bytes name);
void zk_names_copy(const struct zk_names *set, struct buf *out);

#endif
