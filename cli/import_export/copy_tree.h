/* copy_tree.h -- copies a tree from one service to another while both are in use, and again
 * what has changed since.
 *
 * It goes folder by folder. Of some children at a time it reads what both sides have, and
 * writes the difference together. So it can be ended and begun again at any time, and holds
 * no more than one folder's names. What goes with its owner (ephemeral nodes, those with a
 * time to live) is left out, and is spared where it is. */
#ifndef CLI_IMPORT_EXPORT_COPY_TREE_H
#define CLI_IMPORT_EXPORT_COPY_TREE_H

#include "cli/common/options.h"

struct copy_node {
    char *path;
    struct buf data, acl; /* acl: as core/jute/stored_acl.h; empty: open to all */
    bool exists, null, container, has_children;
    bool passes;      /* with its owner, or its time */
    bool closed;      /* we may not read it, or not all of its list */
    uint64_t counted; /* children that it ever had: the next number of a name */
    uint64_t czxid;
    int32_t aversion;
};

struct copy_change {                   /* at least one of them */
    const struct copy_node *from, *to; /* to->exists: else all of it is new */
    bool data, acl;
};

/* A service. Each function returns false when it failed, and has told then. */
struct copy_side {
    bool (*names)(struct copy_side *s, const char *folder,
                  struct buf *names); /* zero-ended */
    bool (*read)(struct copy_side *s, struct copy_node *some, size_t count); /* by path */
    bool (*write)(struct copy_side *s, const struct copy_change *changes, size_t count);
    /* Counts as many numbers of names as used. */
    bool (*count_on)(struct copy_side *s, const char *folder, size_t count);
    bool (*drop)(struct copy_side *s, const char *path,
                 uint64_t *deleted); /* all below, too */
    size_t path_max;
    int status; /* of the command, when it failed */
};

/* Returns the exit status. */
int copy_tree(const struct options *o, struct copy_side *from, struct copy_side *to,
              const char *top);

#endif
