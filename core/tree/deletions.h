/* deletions.h -- the ACLs of the nodes that one transaction has deleted.
 *
 * Watch events are sent after the whole transaction is applied. A ZooKeeper client receives an
 * event only if it may read the node, and by then a deleted node's ACL is no longer in the state.
 * Pure. */
#ifndef CORE_TREE_DELETIONS_H
#define CORE_TREE_DELETIONS_H

#include "core/tree/node.h"

struct deletions {
    struct buf nodes;
    struct buf acls;
    bool is_sorted; /* by the first search, because most transactions have none */
};

void deletions_fini(struct deletions *d);
void deletions_clear(struct deletions *d);

/* `path` must point into the transaction's encoded ops, and is borrowed. */
void deletions_add(struct deletions *d, struct bytes path, const struct node *n);

/* `path` must point into the same ops, as the path of an event does. Finds the first deletion of
 * that path by this op or a later one, and fills in the czxid, aversion and ACL of `n`. */
bool deletions_find(struct deletions *d, struct bytes path, struct node *n);

#endif
