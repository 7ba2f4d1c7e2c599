/* legacy_acls.h -- finds the ACLs that are stored outside their nodes.
 *
 * Below format level 3 a node has no field for an ACL, so each ACL is a *record*: a separate
 * node below STORED_ACL_ROOT (core/jute/stored_acl.h). Records are named by a sequence number
 * and not by the node that they protect, so a lookup needs this in-memory index.
 *
 * At level 3 the leader moves the records into the nodes (core/resolver/acl_upgrade.h).
 * Until it has finished, a record applies to its node unless the node has an ACL of its own
 * that is at least as new. Without records, a lookup costs one cached read per zxid. Pure. */
#ifndef CORE_TREE_LEGACY_ACLS_H
#define CORE_TREE_LEGACY_ACLS_H

#include "core/base/list.h"
#include "core/base/table.h"
#include "core/jute/stored_acl.h"
#include "core/tree/acl.h"
#include "core/tree/node.h"

struct legacy_acl {
    struct table_link by_node;
    struct list member;
    uint64_t czxid;                /* of the protected node */
    uint64_t number;               /* the name of the record */
    size_t size;                   /* of this entry */
    struct jute_stored_acl record; /* borrows from `bytes` */
    uint8_t bytes[];
};

/* No new record is accepted once the index is so large. */
enum { LEGACY_ACLS_BYTES_MAX = 128 << 20 };

/* An entry outlives its record, so that the deletion event of its node can be authorized. */
struct legacy_acls {
    uint64_t seed;
    struct table by_node;
    struct list all;
    size_t bytes;                      /* the memory of the entries */
    uint64_t root_czxid, root_created; /* of STORED_ACL_ROOT when it was last read */
    uint64_t zxid;                     /* of the state in which it was last read */
};

void legacy_acls_init(struct legacy_acls *l, uint64_t seed);
/* Forgets all entries and frees their memory. The index remains usable. */
void legacy_acls_clear(struct legacy_acls *l);

/* Indexes the new records in the state, whose records are as they were after transaction `zxid`. */
void legacy_acls_refresh(struct legacy_acls *l, struct kv_view *v, uint64_t zxid);
/* Returns the newest indexed record of the node, or NULL. */
const struct legacy_acl *legacy_acls_find(const struct legacy_acls *l, struct bytes path,
                                          uint64_t czxid);
/* Returns the ACL that applies to the node. It is valid until the next refresh. */
struct node_acl legacy_acls_resolve(const struct legacy_acls *l, struct bytes path,
                                    const struct node *n);

enum { LEGACY_ACL_PATH_BYTES = 48 };
struct bytes legacy_acl_path(char room[LEGACY_ACL_PATH_BYTES], uint64_t number);

#endif
