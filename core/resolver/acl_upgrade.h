/* acl_upgrade.h -- moves the ACL records of earlier format levels into their nodes
 * (core/tree/legacy_acls.h).
 *
 * The leader runs a pass, and serves nobody, whenever the state has records. A pass visits every
 * node and stores its ACL in it, because the record of a sequential node does not name that node.
 * Then it removes the records. Each step is one small transaction. Progress is kept only in
 * memory: a new leader starts over, and skips finished nodes.
 *
 * Invariant: U1 a record is removed only after a complete visit that began when it existed. */
#ifndef CORE_RESOLVER_ACL_UPGRADE_H
#define CORE_RESOLVER_ACL_UPGRADE_H

struct resolver;

struct acl_upgrade *acl_upgrade_new(void);
void acl_upgrade_free(struct acl_upgrade *u); /* after acl_upgrade_clear() */

/* Call in the transaction that raises the cluster to LEVEL_SERVED. */
void acl_upgrade_begin(struct resolver *r);
void acl_upgrade_clear(struct acl_upgrade *u);

#endif
