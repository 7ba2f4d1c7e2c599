/* stored_acl.h -- the stored form of a node's ZooKeeper ACL: the data of a separate node
 * below STORED_ACL_ROOT. Servers use it for authorization.
 *
 * An ACL is matched to its node by czxid. If both were created in one transaction, they have
 * the same czxid. Otherwise the ACL stores the node's czxid and sets `later`. If a node has
 * several ACLs, the newest applies. Pure. */
#ifndef CORE_JUTE_STORED_ACL_H
#define CORE_JUTE_STORED_ACL_H

#include "core/base/bytes.h"

#define STORED_ACL_ROOT "/zookeeper/.acl"
/* The path of a marker node that is created with the first ACL, and recreated whenever an
 * ACL is replaced. Servers of release 0.2.0 check the marker to detect that an ACL changed
 * after they authorized a write. */
#define STORED_ACL_MARKER "/zookeeper/.mark"

enum { JUTE_STORED_ACL_DIGITS = 10 }; /* the fewest in a sequence number */

struct jute_stored_acl {
    /* True if the ACL was created after its node, whose czxid is in `czxid`. False if both
     * were created in one transaction. */
    bool later;
    uint64_t czxid;
    int32_t aversion;
    /* The node is sequential, and `path` does not include its sequence number. */
    bool sequential;
    /* `acl` is in Jute encoding. An empty ACL allows all access. */
    struct bytes path, acl;
};

void jute_stored_acl_encode(struct buf *out, const struct jute_stored_acl *k);
/* The fields of `k` point into `data`. */
bool jute_stored_acl_read(struct bytes data, struct jute_stored_acl *k);
bool jute_stored_acl_is_of(const struct jute_stored_acl *k, struct bytes path);

#endif
