/* nodes_walk.h -- a node and all below it with their data, a page at a time, parents first
 * and children in byte order.
 *
 * Each page is of one moment. Of the whole tree what is below /tidelock is left out: that
 * is the servers' own. */
#ifndef CLI_COMMON_NODES_WALK_H
#define CLI_COMMON_NODES_WALK_H

#include "cli/common/remote.h"

struct walked_node {         /* borrowed for the call */
    struct bytes path, data; /* data.ptr NULL: it has none */
    uint64_t version, mzxid, owner, ttl_ms, children;
    bool container;
};

struct nodes_walk {
    const struct options *o;
    const char *path;
    void (*fn)(void *ctx, const struct walked_node *node);
    void *ctx;
    /* Filled in: */
    bool more;
    uint64_t zxid; /* of the first page */
    struct buf last;
};

/* Calls `fn` for each node of the next page. 0 or a code with remote->message; then, while
 * `more`, there is another one. nodes_walk_fini() is due. */
int nodes_walk_page(struct nodes_walk *w, struct remote *remote);
void nodes_walk_fini(struct nodes_walk *w);

/* The order in which nodes come: that of their names, level by level. */
int nodes_walk_cmp(struct bytes a, struct bytes b);
/* Whether `path` is `top` or below it. */
bool nodes_walk_is_below(struct bytes path, struct bytes top);

#endif
