/* reserved.h -- the paths that get special treatment.
 *
 * ZooKeeper clients expect /zookeeper, which is not stored until a client creates a node
 * below it. /tidelock is hidden from them, because some clients delete the whole tree. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_RESERVED_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_RESERVED_H

#include "core/server/clients/zookeeper/conn_state.h"
#include "core/tree/node.h"

struct zk_node {
    struct stat_view stat;
    struct bytes data, acl; /* `acl` is in the stored form (acl_check.h) */
    bool given;             /* the root or a special node; see zk_node_put_stat() */
};

/* Reads the node as a ZooKeeper client sees it. "" is the root. */
bool zk_node_read(struct conn *c, struct bytes path, struct zk_node *n);
/* Appends the children's names in Jute encoding. Returns their number, or -1 if there are
 * too many or if the current task exceeds `steps_max` (meter.h). May set job.unfinished. */
int32_t zk_children_put(struct buf *out, struct job *j, struct bytes path,
                        uint64_t steps_max);
/* Like zk_children_put(), but appends only the special children that are not stored yet. */
int32_t zk_missing_put(struct buf *out, struct kv_view *v, struct bytes path);
bool zk_child_is_hidden(struct bytes path, struct bytes name);

/* Returns how many of the special nodes are descendants of `path`. */
int32_t zk_special_count_below(struct bytes path);

/* Returns true for /zookeeper, /zookeeper/quota and /zookeeper/config, which always exist
 * for clients. */
bool zk_path_is_special(struct bytes path);
/* Returns true for /zookeeper/config, which only the superuser may change. */
bool zk_path_is_config(struct bytes path);

/* --- paths of writes --- */

/* Checks a path by ZooKeeper's rules. With `sequential`, a number will be appended to
 * it. */
bool zk_path_is_valid(struct bytes path, bool sequential, struct buf *scratch);
/* True for Tidelock's own paths, which these clients can neither see nor change. */
bool zk_path_is_hidden(struct bytes path);
/* True for a path that is rejected before any lookup. */
bool zk_path_is_malformed(struct bytes path);
/* Returns the part before the last slash, or "/" for a child of the root. The path must
 * contain a slash. */
struct bytes zk_path_parent(struct bytes path);

void zk_put_stat(struct buf *out, const struct stat_view *s);
void zk_node_put_stat(struct buf *out, const struct zk_node *n);

#endif
