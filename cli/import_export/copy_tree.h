/* copy_tree.h -- copies a tree from one service to another while both are in use. A
 * repeated copy transfers what has changed.
 *
 * It works one directory at a time. It reads a group of children from both sides, and
 * writes the differences together. A copy can therefore be interrupted and restarted at
 * any time, and holds only one directory's names in memory. Ephemeral and TTL nodes are
 * not copied, and are left untouched in the destination. */
#ifndef CLI_IMPORT_EXPORT_COPY_TREE_H
#define CLI_IMPORT_EXPORT_COPY_TREE_H

#include "cli/common/options.h"

struct copy_node {
    char *path;
    struct buf data, acl; /* acl: as core/jute/stored_acl.h; empty: open to all */
    bool exists, null, container, has_children;
    bool passes;      /* it is an ephemeral or TTL node */
    bool closed;      /* we may not read the node, or not all of its ACL */
    uint64_t counted; /* children ever created: the next sequence number */
    uint64_t czxid;
    int32_t aversion;
};

struct copy_change {                   /* at least one of them */
    const struct copy_node *from, *to; /* if !to->exists, the whole node is new */
    bool data, acl;
};

/* One service. On failure, each function prints the error and returns false. */
struct copy_side {
    bool (*names)(struct copy_side *s, const char *folder,
                  struct buf *names); /* each name is NUL-terminated */
    bool (*read)(struct copy_side *s, struct copy_node *some, size_t count); /* by path */
    bool (*write)(struct copy_side *s, const struct copy_change *changes, size_t count);
    /* Advances the directory's sequence number by `count`. */
    bool (*count_on)(struct copy_side *s, const char *folder, size_t count);
    bool (*drop)(struct copy_side *s, const char *path, uint64_t *deleted); /* recursive */
    size_t path_max;
    int status; /* the exit status after a failure */
};

/* Returns the exit status. */
int copy_tree(const struct options *o, struct copy_side *from, struct copy_side *to,
              const char *top);

#endif
