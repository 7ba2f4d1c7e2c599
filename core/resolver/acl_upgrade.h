/* acl_upgrade.h -- moves the ACL records of earlier format levels into their nodes
 * (core/tree/legacy_acls.h).
 *
 * The leader runs a pass whenever the cluster is at LEVEL_0_3 and has records. A pass visits every
 * node and stores its ACL in it, because the record of a sequential node does not name that node.
 * Then it deletes the records. Each step is one small transaction, and clients are served in
 * between. Progress is kept only in memory: a new leader starts over, and skips finished nodes.
 *
 * Invariant: U1 a record is deleted only after a complete visit that began when it existed. */
#ifndef CORE_RESOLVER_ACL_UPGRADE_H
#define CORE_RESOLVER_ACL_UPGRADE_H

#include "core/base/bytes.h"

struct resolver;

enum acl_upgrade_phase { ACL_UPGRADE_IDLE = 0, ACL_UPGRADE_VISITING, ACL_UPGRADE_DELETING };

struct acl_upgrade {
    enum acl_upgrade_phase phase;
    struct buf
        cursor; /* the key of the last node visited, or the name of the last record */
    /* The newest transaction, and the directory of the records, when the pass began: */
    uint64_t zxid, root_czxid, root_created;
};

/* Call in the transaction that raises the cluster to LEVEL_0_3. */
void acl_upgrade_begin(struct resolver *r);
/* Runs one step, if there is work. */
void acl_upgrade_run(struct resolver *r);
void acl_upgrade_clear(struct acl_upgrade *u);

#endif
