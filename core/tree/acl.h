/* acl.h -- ZooKeeper ACLs, and what they allow a client with given identities.
 *
 * An ACL is kept in Jute encoding: a count, followed by the entries. The ACL that allows
 * everything to everyone is stored as no bytes at all.
 *
 * A client's identities are a sequence of (scheme, id) pairs, each part written by
 * buf_put_bytes(). The client's server collects them and sends them to the leader with each
 * write. The id of scheme "ip" is an IPv4 address in network byte order. An identity of scheme
 * "super" passes every check. Pure. */
#ifndef CORE_TREE_ACL_H
#define CORE_TREE_ACL_H

#include "core/base/bytes.h"

enum acl_permission {
    ACL_READ = 1,
    ACL_WRITE = 2,
    ACL_CREATE = 4,
    ACL_DELETE = 8,
    ACL_ADMIN = 16,
    ACL_ALL = 31,
};

/* Every change of a node, or of its list of children, rewrites the node with its ACL. */
enum { ACL_BYTES_MAX = 16 << 10 };

/* The data of this node, if it exists, is the digest of ZooKeeper's superuser. */
#define ACL_SUPERUSER_NODE "/zookeeper/.super"

struct node_acl {
    struct bytes list; /* borrowed; empty: open to all */
    int32_t version;   /* the `aversion` of the node's stat */
};

void acl_identity_put(struct buf *out, const char *scheme, struct bytes id); /* appends */

/* True if the ACL grants any of `permissions`. A malformed ACL grants nothing. Adds the
 * work done to *steps, in steps of about 30 ns. */
bool acl_allows(struct bytes acl, struct bytes identities, unsigned permissions,
                uint64_t *steps);

/* True for an empty ACL, and for a well-formed list of at most ACL_BYTES_MAX with entries. */
bool acl_is_valid(struct bytes acl);
/* Returns no bytes for world:anyone with all permissions, and any other ACL unchanged. */
struct bytes acl_stored_form(struct bytes acl);
/* True for an id of scheme "ip" in an ACL: "10.0.0.1" or "10.0.0.0/8". */
bool acl_network_is_valid(struct bytes id);

#endif
