/* acl_access.h -- what a ZooKeeper ACL allows outside the ZooKeeper port.
 *
 * An ACL binds native clients and recipes too. The user NAME has the identities x509:NAME and
 * sasl:NAME, as on the ZooKeeper port, and everybody else has none. A user with the `admin`
 * permission on a node passes its ACL, because that user could replace it. Pure. */
#ifndef CORE_TREE_ACL_ACCESS_H
#define CORE_TREE_ACL_ACCESS_H

#include "core/tree/acl.h"
#include "core/tree/permission.h"

struct kv_view;

/* On whose behalf a node is accessed. The zero value passes every ACL. */
struct acl_subject {
    const struct permission_request *who; /* each principal of its chain must pass */
    bool
        is_anonymous; /* no rules apply, as with `access = open`, yet it is no administrator */
};

/* True if the ACL of the node at `path` grants the subject any of `permissions`. This also
 * holds with `access = permissive`. Adds to *steps as acl_allows() does. */
bool acl_admits(struct acl_subject subject, struct bytes path, struct bytes acl,
                unsigned permissions, uint64_t *steps);

/* True if not everybody may read a node with this ACL. */
bool acl_is_private(struct bytes acl);
/* True if the ACL contains a password hash, which only its administrators may see. */
bool acl_has_hashes(struct bytes acl);

/* Appends the cause of a denial and the step to take, without a path. */
void acl_denial_put(struct buf *out, enum acl_permission permission);

#endif
