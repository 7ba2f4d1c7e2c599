/* zookeeper_writes.h -- the rules that apply only to the writes of ZooKeeper clients: ACLs,
 * the grace period of containers, and the nodes that always exist in ZooKeeper.
 *
 * Such a write begins with WANT_ZOOKEEPER, which carries the client's identities.
 *
 * Invariant: Z1 each operation is checked against the ACL that its node, or for a create or a
 * delete its parent, has at that point of the transaction. */
#ifndef CORE_RESOLVER_ZOOKEEPER_WRITES_H
#define CORE_RESOLVER_ZOOKEEPER_WRITES_H

#include "core/machine/request.h"

struct resolver;

/* The state of the request that is being resolved. */
struct zookeeper_write {
    bool active; /* it comes from a ZooKeeper client */
    struct bytes identities;
    uint64_t fuel;     /* spent on ACL checks */
    struct buf starts; /* for each want so far, the size_t offset of its ops */
};

struct zookeeper_write *zookeeper_write_new(void);
void zookeeper_write_free(struct zookeeper_write *z);

/* Call before the first want of every write and call. */
void zookeeper_write_begin(struct zookeeper_write *z, const struct request *q);

/* Call before each want is resolved; it may adjust the want. Returns 0, or the error of the
 * want: ERR_REFUSED if an ACL denies it. */
int zookeeper_want_admit(struct resolver *r, struct want *w);

/* The index of the want that wrote the op at this offset, or of the last want if a trigger wrote
 * it. Returns -1 for a native write. */
int64_t zookeeper_want_at(const struct zookeeper_write *z, size_t offset);

#endif
