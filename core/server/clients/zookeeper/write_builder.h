/* write_builder.h -- builds the transaction for a ZooKeeper write, and checks the ACLs
 * for it.
 *
 * The transaction begins with guards: the session is alive, no ACL was replaced since
 * this server checked, and the checked nodes are unchanged. The requested operations
 * follow. The last operations create the ACLs of new nodes, and delete the ACLs of
 * deleted nodes. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_WRITE_BUILDER_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_WRITE_BUILDER_H

#include "core/machine/request.h"
#include "core/server/clients/zookeeper/acl_check.h"

struct zk_part {
    struct buf wants;
    uint32_t count;
};

struct zk_write_ops {
    struct zk_part guards, ops, behind;
    struct buf made; /* nodes that are new in it: path and list, each as buf_put_bytes() */
    bool ephemeral, loose; /* loose: not all that has to hold is a guard to the tree */
    bool alone; /* what its client asks behind it is judged only when it is done */
};

void zk_part_add(struct zk_part *p, const struct want *w);
void zk_write_ops_fini(struct zk_write_ops *wants);

/* 0 or JUTE_NO_AUTH. */
int zk_build_create(struct conn *c, struct zk_write_ops *wants, const struct want *w,
                    struct bytes acl);
int zk_build_delete(struct conn *c, struct zk_write_ops *wants, struct bytes path);
int zk_build_node(struct conn *c, struct zk_write_ops *wants, struct bytes path,
                  unsigned permissions);
/* Another list for a node that is there; or the error that setACL ends with. */
int zk_build_acl(struct conn *c, struct zk_write_ops *wants, const struct jute_ask *ask,
                 struct bytes acl);

/* Once in the life of a cluster, mostly: makes the mark of acl_store.h, if it is not there. */
void zk_found(struct conn *c);
/* True: it has to wait until what was asked before is answered, since that may make the
 * node whose list it needs. */
bool zk_write_waits(struct conn *c, struct bytes message);

#endif
