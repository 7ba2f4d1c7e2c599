/* acl_store.h -- which node has which access list.
 *
 * Lists are nodes below ACL_STORE_NODE, as old clusters can hold them: core/jute/stored_acl.h. Each
 * knows its node by czxid, also where the server has numbered the name. So a node that
 * somebody else deletes and makes anew has no list.
 *
 * Each server keeps those that it has read in an index, which it brings up to date before
 * it looks. An entry outlives its node there, for whoever is told of the node's end.
 *
 * ACL_MARKER_NODE is made anew whenever a list is replaced, and with the first one. Rights are
 * judged by the state that is applied here, and the request is guarded with that node and
 * with those that were judged: where they have changed since, nothing is done and the
 * connection ends. While there are no lists that is one look at one node, for this server
 * and for the leader. */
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
    uint64_t number;           /* its own node's name */
    struct jute_stored_acl is; /* which borrows from */
    uint8_t bytes[];
};

void zk_acl_store_init(struct zk_acl_store *l, uint64_t seed);
void zk_acl_store_fini(struct zk_acl_store *l);

/* Reads what is new in the state, whose newest transaction is `zxid`. False: there are no
 * lists. */
bool zk_acl_store_refresh(struct zk_acl_store *l, struct kv_view *v, uint64_t zxid);
/* The newest of this node; NULL: it has none. After zk_acl_store_refresh(). */
const struct zk_stored_acl *zk_stored_acl_of(const struct zk_acl_store *l,
                                             struct bytes path, uint64_t czxid);
/* Of the node that stood there last. */
const struct zk_stored_acl *zk_stored_acl_at(const struct zk_acl_store *l,
                                             struct bytes path);

#endif
