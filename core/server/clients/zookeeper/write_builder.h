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
    struct buf made; /* the nodes that it creates: path and ACL, each by buf_put_bytes() */
    bool ephemeral, loose; /* loose: the guards do not cover every precondition */
    bool alone; /* the client's later requests are checked only after this one completes */
};

void zk_part_add(struct zk_part *p, const struct want *w);
void zk_write_ops_fini(struct zk_write_ops *wants);

/* 0 or JUTE_NO_AUTH. */
int zk_build_create(struct conn *c, struct zk_write_ops *wants, const struct want *w,
                    struct bytes acl);
int zk_build_delete(struct conn *c, struct zk_write_ops *wants, struct bytes path);
int zk_build_node(struct conn *c, struct zk_write_ops *wants, struct bytes path,
                  unsigned permissions);
/* Replaces the ACL of an existing node, or returns the error for setACL. */
int zk_build_acl(struct conn *c, struct zk_write_ops *wants, const struct jute_ask *ask,
                 struct bytes acl);

/* Creates the marker of acl_store.h if it is missing, usually once per cluster. */
void zk_create_acl_marker(struct conn *c);
/* True if the write must wait until earlier requests are answered, because they may
 * create the node whose ACL it needs. */
bool zk_write_waits(struct conn *c, struct bytes message);

#endif
