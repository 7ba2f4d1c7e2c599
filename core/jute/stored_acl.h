/* stored_acl.h -- the stored form of a node's ZooKeeper ACL: the data of a separate node
 * below STORED_ACL_ROOT. Servers use it for authorization, and tree copies include it.
 *
 * An ACL that is created in the same transaction as its node identifies the node by
 * their common czxid. An ACL that is created `later` contains the node's czxid. A node's
 * newest ACL applies. Pure. */
#ifndef CORE_JUTE_STORED_ACL_H
#define CORE_JUTE_STORED_ACL_H

#include "core/base/bytes.h"

#define STORED_ACL_ROOT "/zookeeper/.acl"
/* Created with the first ACL and recreated whenever an ACL is replaced, so that a
 * permission check made before the change is detected as stale. */
#define STORED_ACL_MARKER "/zookeeper/.mark"

struct jute_stored_acl {
    bool later; /* its node already existed, with this czxid; false: created together */
    uint64_t czxid;
    int32_t aversion;
    bool sequential;        /* `path` lacks the sequence number */
    struct bytes path, acl; /* acl: in Jute encoding; empty: open to all */
};

void jute_stored_acl_encode(struct buf *out, const struct jute_stored_acl *k);
bool jute_stored_acl_read(struct bytes data,
                          struct jute_stored_acl *k); /* borrows from `data` */
bool jute_stored_acl_is_of(const struct jute_stored_acl *k, struct bytes path);

#endif
