/* acl_check.h -- a ZooKeeper client's identities, and what an ACL allows them.
 *
 * This server checks reads and watch events against its applied state. The leader checks writes
 * (core/resolver/zookeeper_writes.h). Both use core/tree/acl.h. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_CHECK_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_ACL_CHECK_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Converts a client's ACL to the stored form: expands "auth" to the client's identities
 * and removes duplicates. Appends nothing for an ACL that is open to all. Returns false
 * if the ACL is invalid. */
bool zk_acl_take(struct conn *c, const struct jute_list *given, struct buf *out);
/* True if the ACL grants any of `permissions`. An empty `acl` means that there is no
 * ACL. */
bool zk_acl_allows(const struct conn *c, struct bytes acl, unsigned permissions);
/* Appends the ACL as getACL returns it. `hides` omits the password hashes. */
void zk_acl_put(struct buf *out, struct bytes acl, bool hides);
/* Appends an ACL that grants `permissions` to everyone. */
void zk_acl_put_open(struct buf *out, int32_t permissions);

bool zk_is_superuser(const struct conn *c); /* the superuser is exempt from all ACLs */
/* The connection's identities, valid until the next call for any connection. */
struct bytes zk_identities(const struct conn *c);
/* Adds an identity that the client has proved. Returns false if it has too many. */
bool zk_identity_add(struct conn *c, const char *scheme, struct bytes id);
/* Handles an auth request. Returns false if the scheme does not accept it. */
bool zk_identify(struct conn *c, struct bytes scheme, struct bytes id);
/* Appends the connection's identities as whoAmI returns them. */
void zk_put_ids(struct buf *out, const struct conn *c);

#endif
