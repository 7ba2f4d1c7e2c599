/* reserved.h -- the paths that mean something: /zookeeper, which ZooKeeper's clients expect
 * and which is not there before one of them creates a node below it; and /tidelock, which
 * they must not see, since some empty the whole tree. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_RESERVED_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_RESERVED_H

#include "core/server/clients/zookeeper/acl_store.h"
#include "core/tree/node.h"

struct zk_node {
    struct stat_view stat;
    struct bytes data, acl;           /* acl_check.h */
    const struct zk_stored_acl *list; /* or NULL */
    bool given; /* clients know it as one that was always there: zk_node_put_stat() */
};

/* What a client sees at this path. "" is the root. */
bool zk_node_read(struct conn *c, struct bytes path, struct zk_node *n);
/* The names of its children, as jute has them; how many; or -1: too many. */
int32_t zk_children_put(struct buf *out, struct kv_view *v, struct bytes path);
/* Of these those that are no nodes yet. */
int32_t zk_missing_put(struct buf *out, struct kv_view *v, struct bytes path);
bool zk_child_is_hidden(struct bytes path, struct bytes name);

/* How many nodes it sees below; or -1: too many. */
int32_t zk_count_below(struct kv_view *v, struct bytes path);

/* /zookeeper, /zookeeper/quota and /zookeeper/config: always there. */
bool zk_path_is_special(struct bytes path);
bool zk_path_is_config(struct bytes path); /* which everybody may read only */

/* --- paths of writes --- */

/* A path that a node can have, by ZooKeeper's rules; `sequential`: with a number behind it.
 */
bool zk_path_is_valid(struct bytes path, bool sequential, struct buf *scratch);
/* Ours, which clients neither see nor change. */
bool zk_path_is_hidden(struct bytes path);
/* What is refused before anything is looked up. */
bool zk_path_is_malformed(struct bytes path);
/* The part before the last slash; "/" of a child of the root. The path has one. */
struct bytes zk_path_parent(struct bytes path);

void zk_put_stat(struct buf *out, const struct stat_view *s);
void zk_node_put_stat(struct buf *out, const struct zk_node *n);

#endif
