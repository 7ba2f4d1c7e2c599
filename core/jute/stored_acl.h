/* stored_acl.h -- an access list of a node as the tree holds it: the data of a node of its own,
 * below STORED_ACL_ROOT. Servers judge by them, and copies of whole trees take them along.
 *
 * It is made in the transaction that makes its node, and knows it by the czxid that both
 * share; or `later`, and then it names that czxid. The newest of a node counts. Pure. */
#ifndef CORE_JUTE_STORED_ACL_H
#define CORE_JUTE_STORED_ACL_H

#include "core/base/bytes.h"

#define STORED_ACL_ROOT "/zookeeper/.acl"
/* Made anew whenever a list is replaced, and with the first one, so that who judged before
 * finds out. */
#define STORED_ACL_MARKER "/zookeeper/.mark"

struct jute_stored_acl {
    bool later; /* its node was there already, with this czxid; else they came together */
    uint64_t czxid;
    int32_t aversion;
    bool sequential;        /* path is without the number at its end */
    struct bytes path, acl; /* acl: as jute has it; empty: open to all */
};

void jute_stored_acl_encode(struct buf *out, const struct jute_stored_acl *k);
bool jute_stored_acl_read(struct bytes data,
                          struct jute_stored_acl *k); /* borrows from `data` */
bool jute_stored_acl_is_of(const struct jute_stored_acl *k, struct bytes path);

#endif
