/* creators.h -- records which teams' recipes created an ephemeral node for their caller.
 *
 * A recipe with an owner may change or delete its caller's ephemeral node only if that owner's code
 * took part in creating the node (tx_permissions.c). An ephemeral node has no children, so its
 * sequence counter is unused. The counter holds a 21-bit hash of each of up to three owners' names,
 * the outermost first. The record thus goes with the node, and servers of release 0.3.0 replicate it.
 *
 * Leaders of that release record nothing. The node TREE_OWNERS is therefore written when the first
 * ephemeral node is created under these rules, and its mzxid separates the older nodes. Pure. */
#ifndef CORE_TREE_CREATORS_H
#define CORE_TREE_CREATORS_H

#include "core/tree/tx.h"

#define TREE_OWNERS "/tidelock/owners"

/* Call after the ephemeral node at `path` was created. */
void creators_record(struct tx *t, struct bytes path);

/* Whether the code of `owner`, whose field `owner` is set, created the ephemeral node. Also true if
 * the node is too old for a record, and the recipe had this owner when the node was created. */
bool creators_include(struct tx *t, const struct node *n,
                      const struct permission_request *owner);

/* Whether the code of any owner but `user` took part in creating the ephemeral node. */
bool creators_include_others(const struct node *n, const char *user);

/* Whether the running recipe, which has an owner, may pass TX_SHARED for this node. The owner writes
 * the code, so the option applies only to nodes that are the owner's to change. */
bool creators_may_share(struct tx *t, struct bytes path);

#endif
