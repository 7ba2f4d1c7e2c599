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

/* Converts a client's ACL to the stored form: expands "auth" to the client's identities
 * and removes duplicates. Appends nothing for an ACL that is open to all. Returns false
 * if the ACL is invalid. */
bool zk_acl_take(const struct conn *c, const struct jute_list *given, struct buf *out);
/* True if the ACL grants any of `permissions`. An empty `acl` means that there is no
 * ACL. */
bool zk_acl_allows(const struct conn *c, struct bytes acl, unsigned permissions);
/* Appends the ACL as getACL returns it. `hides` omits the password hashes. */
void zk_acl_put(struct buf *out, struct bytes acl, bool hides);
void zk_acl_put_open(struct buf *out, int32_t permissions); /* grants them to everyone */

/* Adds an identity to the connection. Returns false if the scheme does not accept it. */
bool zk_identify(struct conn *c, struct bytes scheme, struct bytes id);
/* Appends the connection's identities as whoAmI returns them. */
void zk_put_ids(struct buf *out, const struct conn *c);

#endif
