/* stored_acl.h -- an access list of a node as the tree holds it: the data of a node of its own,
 * below KEPT_LISTS. Servers judge by them, and copies of whole trees take them along.
 *
 * It is made in the transaction that makes its node, and knows it by the czxid that both
 * share; or `later`, and then it names that czxid. The newest of a node counts. Pure. */
#ifndef CORE_JUTE_STORED_ACL_H
#define CORE_JUTE_STORED_ACL_H

#include "core/base/bytes.h"

#define KEPT_LISTS "/zookeeper/.acl"
/* Made anew whenever a list is replaced, and with the first one, so that who judged before
 * finds out. */
#define KEPT_MARK "/zookeeper/.mark"

struct jute_kept {
    bool later; /* its node was there already, with this czxid; else they came together */
    uint64_t czxid;
    int32_t aversion;
    bool sequential;        /* path is without the number at its end */
    struct bytes path, acl; /* acl: as jute has it; empty: open to all */
};

void jute_kept_encode(struct buf *out, const struct jute_kept *k);
bool jute_kept_read(struct bytes data, struct jute_kept *k); /* borrows from `data` */
bool jute_kept_is_of(const struct jute_kept *k, struct bytes path);

#endif
