/* acl_store.h -- finds the ACL of a node.
 *
 * ACLs are nodes below ACL_STORE_NODE, a form that older clusters can also store
 * (core/jute/stored_acl.h). An ACL identifies its node by czxid, which works for
 * sequential nodes too. A node that is deleted and created again through another
 * protocol therefore has no ACL.
 *
 * Each server indexes the ACLs that it has read, and refreshes the index before a
 * lookup. An index entry outlives its node, so that the node's deletion event can still
 * be authorized.
 *
 * ACL_MARKER_NODE is created with the first ACL, and recreated whenever an ACL is
 * replaced. This server checks permissions against its applied state, and guards the
 * request with the marker and the checked nodes. If any of them has changed, the request
 * does nothing and the connection closes. While there are no ACLs, the cost is one node
 * lookup on this server and one on the leader. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_STORE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_STORE_H

#include "core/base/table.h"
#include "core/jute/stored_acl.h"
#include "core/server/clients/zookeeper/conn_state.h"
#include "core/tree/node.h"

#define ACL_STORE_NODE  STORED_ACL_ROOT
#define ACL_MARKER_NODE STORED_ACL_MARKER

struct zk_stored_acl {
    struct table_link by_czxid, by_path;
    struct list member;        /* of all, the oldest first */
    uint64_t czxid;            /* of the node */
    uint64_t number;           /* the name of the ACL's own node */
    struct jute_stored_acl is; /* borrows from the next field */
    uint8_t bytes[];
};

void zk_acl_store_init(struct zk_acl_store *l, uint64_t seed);
void zk_acl_store_fini(struct zk_acl_store *l);

/* Indexes the new ACLs in the state, whose newest transaction is `zxid`. Returns false
 * if there are no ACLs. */
bool zk_acl_store_refresh(struct zk_acl_store *l, struct kv_view *v, uint64_t zxid);
/* Returns the node's newest ACL, or NULL. Call zk_acl_store_refresh() first. */
const struct zk_stored_acl *zk_stored_acl_of(const struct zk_acl_store *l,
                                             struct bytes path, uint64_t czxid);
/* The same for the node that was at this path most recently. */
const struct zk_stored_acl *zk_stored_acl_at(const struct zk_acl_store *l,
                                             struct bytes path);

#endif
