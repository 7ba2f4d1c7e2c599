/* tx_acl.h -- reads and writes ZooKeeper ACLs in a transaction, and restores imported stats.
 *
 * A failed call may leave some of its changes, so the caller must drop the transaction. Pure. */
#ifndef CORE_TREE_TX_ACL_H
#define CORE_TREE_TX_ACL_H

#include "core/tree/acl.h"
#include "core/tree/tx.h"

/* Stores the ACL of an existing node, without permissions or limits. */
void tx_append_acl(struct tx *t, struct bytes path, struct node_acl acl);

/* Gives its ACL to a node that the transaction has just created. ERR_BAD_OPTION for a malformed
 * ACL, and ERR_TOO_LARGE. */
int tx_init_acl(struct tx *t, struct bytes path, struct bytes acl);

/* Replaces the ACL if its version is `aversion`, or if that is -1. Needs the permission to write
 * the node. The errors are those above, ERR_NO_NODE, ERR_BAD_VERSION and ERR_DISK_FULL. */
int tx_set_acl(struct tx *t, struct bytes path, struct bytes acl, int64_t aversion);

/* Overwrites the node's history and ACL with those of its original in another service. Needs
 * the permission to administer the node. Watches and triggers do not fire. ERR_NO_NODE,
 * ERR_TOO_LARGE, ERR_DISK_FULL, and ERR_BAD_OPTION for invalid values. A counter
 * of SEQUENCE_RAISE_MAX never lowers the node's, and a higher one is valid only if the node has reached it. */
int tx_restore(struct tx *t, struct bytes path, const struct node_history *history,
               struct node_acl acl);

#endif
