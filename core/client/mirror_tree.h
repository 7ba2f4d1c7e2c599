/* mirror_tree.h -- the nodes of a mirror, by path. Pure.
 *
 * A node is linked to its parent if the parent was added first. A node whose parent the user may
 * not read has no parent here. */
#ifndef CORE_CLIENT_MIRROR_TREE_H
#define CORE_CLIENT_MIRROR_TREE_H

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "core/base/table.h"

/* What a node counts for in addition to its path and data. All client libraries use this value. */
enum { MIRROR_NODE_BYTES = 256 };

struct mirror_node {
    struct table_link link;
    struct list all, sibling, children;
    struct mirror_node *parent; /* may be NULL */
    uint64_t mzxid;
    char *data; /* NULL: null data. It ends with a zero byte beyond len */
    size_t len;
    struct buf names; /* the sorted names of the children; empty until they are requested */
    size_t edits;     /* of `names`, since they were last requested */
    size_t children_count, path_len;
    char path[];
};

struct mirror_tree {
    struct table table;
    struct list nodes;
    uint64_t seed;
    size_t bytes;
};

void mirror_tree_init(struct mirror_tree *t, uint64_t seed);
void mirror_tree_clear(struct mirror_tree *t); /* frees everything; the tree stays usable */

struct mirror_node *mirror_tree_find(const struct mirror_tree *t, struct bytes path);
/* Adds the node or replaces its data. */
void mirror_tree_put(struct mirror_tree *t, struct bytes path, struct bytes data,
                     uint64_t mzxid);
void mirror_tree_remove(struct mirror_tree *t, struct bytes path); /* it may be missing */
/* The children's names in byte order, each ended by a zero byte. Valid until the tree changes. */
struct bytes mirror_node_names(struct mirror_node *n);

#endif
