/* acl_check.h -- a ZooKeeper client's identities, and what an ACL allows them.
 *
 * An ACL is kept in Jute encoding: a count, followed by the entries. A node without an
 * ACL allows everything. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_CHECK_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_CHECK_H

#include "core/server/clients/zookeeper/conn_state.h"

enum zk_right {
    ZK_READ = 1,
    ZK_WRITE = 2,
    ZK_CREATE = 4,
    ZK_DELETE = 8,
    ZK_ADMIN = 16,
    ZK_ALL_PERMISSIONS = 31
};

/* What a client gives as a list, as it is kept: "auth" stands for whom the client is, and
 * equal entries for one. Appends nothing for a list that is open to all. False: it is none.
 */
bool zk_acl_take(const struct conn *c, const struct jute_list *given, struct buf *out);
/* `acl` of length 0: there is no list. `rights`: any of them. */
bool zk_acl_allows(const struct conn *c, struct bytes acl, unsigned permissions);
/* As getACL tells it; `hides`: without the hashes of passwords. */
void zk_acl_put(struct buf *out, struct bytes acl, bool hides);
void zk_acl_put_open(struct buf *out, int32_t permissions); /* that everybody has */

/* Somebody says who they are. False: not by this scheme. */
bool zk_identify(struct conn *c, struct bytes scheme, struct bytes id);
/* Whom the connection is, as whoAmI has it. */
void zk_put_ids(struct buf *out, const struct conn *c);

#endif
