/* legacy_acls.h -- finds the ACLs that are stored outside their nodes.
 *
 * Below format level 3 a node has no field for an ACL, so each ACL is a *record*: a separate
 * node below STORED_ACL_ROOT (core/jute/stored_acl.h). Records are named by a sequence number
 * and not by the node that they protect, so a lookup needs this in-memory index.
 *
 * Only the migration (core/resolver/acl_upgrade.h) and readers of old backups use it. A record
 * applies to its node unless the node has an ACL of its own that is at least as new. Pure. */
#ifndef CORE_TREE_LEGACY_ACLS_H
#define CORE_TREE_LEGACY_ACLS_H

#include "core/base/list.h"
#include "core/base/table.h"
#include "core/jute/stored_acl.h"
#include "core/tree/acl.h"
#include "core/tree/node.h"

struct legacy_acls {
    uint64_t seed;
    struct table by_node;
    struct list all;
};

/* True if the state has a record that the migration has not removed. */
bool legacy_acls_remain(struct kv_view *v);

/* Indexes all records of the state. */
void legacy_acls_init(struct legacy_acls *l, struct kv_view *v);
void legacy_acls_fini(struct legacy_acls *l);

/* Returns the ACL that applies to the node. It borrows from the index or the node. */
struct node_acl legacy_acls_resolve(const struct legacy_acls *l, struct bytes path,
                                    const struct node *n);

#endif
