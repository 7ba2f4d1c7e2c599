/* node.h -- one node of the tree, and its cells.
 *
 * Cell of a node ('n' parent 0x00 name; the root is 'n' 0x00), all little-endian:
 *
 *     offset size field
 *     0      1    format version: 1; 2 when there is more to say than 1 can; 3 with an ACL;
 *                 4 when the data is apart
 *     1      1    flags: bit 0 = data is null
 *     2      1    life (2: what ends the node beside a delete; 1: zero)
 *     3      1    zero
 *     4      4    version      changes of the data; never -1 (skips it)
 *     8      4    aversion
 *     12     4    length of the ACL in formats 3 and 4, else zero
 *     16     8    czxid        transaction that created it: a fencing token
 *     24     8    mzxid        ... that last changed its data
 *     32     8    pzxid        ... that last created or deleted a child
 *     40     8    ctime        milliseconds of UTC, from the batch's time
 *     48     8    mtime
 *     56     8    owner        session of an ephemeral node, else 0
 *     64     8    children     how many there are now
 *     72     8    created      how many children were ever created: the next sequence number
 *     80     ..   data
 *
 * and of a node with a life of its own, format 2, before the data:
 *
 *     80     8    life_ms      TTL: how long it stays unchanged; LINGERS: how long after its
 *                              owner has expired
 *                              TRANSIENT: when it was last in use, by the service's clock
 *                              LEASED: the lease and the lock delay (node_lease.h)
 *     88     8    expires      TTL: when it goes, by the service's clock; 0: it has children
 *                              TRANSIENT: when the leader checks whether it is still in use
 *                              GRACE_CONTAINER: when it is deleted; 0: it has or never had children
 *                              LEASED: when its lease runs out
 *
 * Format 3 exists from LEVEL_0_3 on. It is format 1, or format 2 if the life is not zero, with the
 * ZooKeeper ACL (acl.h) directly before the data.
 *
 * Format 4 exists from LEVEL_0_5 on. It is format 3, with or without an ACL, but has the data's length
 * (u32) before the ACL, and no data. That is in a cell whose key starts with 'o' instead of 'n', so
 * a listing does not read it, and a new child does not rewrite it. A node changes to format 4 at its
 * first change with more than NODE_INLINE_BYTES_MAX of data. 'o' sorts after the nodes, so a backup
 * that an ACL denies ends before any such data. It sorts before the kinds that change most, which
 * therefore share no block of the database with it.
 *
 * Cell of an ephemeral node's owner ('e' owner path) and of a node that expires ('t' expires
 * path): empty value. Pure. */
#ifndef CORE_TREE_NODE_H
#define CORE_TREE_NODE_H

#include "core/base/limits.h"
#include "core/kv/kv.h"

/* What ends a node, beside a delete and the end of its owner. */
enum node_life {
    NODE_STAYS = 0,
    NODE_CONTAINER, /* goes with its last child, in the same transaction */
    NODE_TTL,       /* goes when it was not changed for life_ms and has no children */
    NODE_LINGERS,   /* ephemeral: if its owner expires, an empty TTL node of life_ms takes its
                       place, so that the name is not free at once (a lock's delay) */
    NODE_TRANSIENT, /* from LEVEL_0_3: a recipe's directory, deleted when unused (transient.h) */
    NODE_ATTACHED,  /* from LEVEL_0_3: a recipe's state, deleted with its transient parent */
    NODE_GRACE_CONTAINER, /* from LEVEL_0_3: deleted CONTAINER_GRACE_MS after its last child */
    NODE_LEASED, /* from LEVEL_0_3: ephemeral, with a deadline (node_lease.h) */
};

/* ZooKeeper looks for empty containers once a minute, and its clients rely on that delay. Replicas
 * compute the time of the deletion, so this value is part of format level 3. */
enum { CONTAINER_GRACE_MS = 60000 };

struct node {
    int32_t version, aversion;
    uint64_t czxid, mzxid, pzxid;
    int64_t ctime, mtime;
    uint64_t owner;
    uint64_t children;
    uint64_t created;
    enum node_life life;
    union {
        uint64_t life_ms; /* TTL, LINGERS, LEASED */
        uint64_t used_ms; /* TRANSIENT */
    };
    uint64_t expires; /* the time in its 't' cell, by the service's clock; 0: it has none */
    struct bytes data; /* ptr NULL = null data; borrowed from its cell, or NODE_DATA_APART */
    struct bytes acl;  /* empty: open to all; borrowed likewise */
};

/* The fields that an import takes over from the original of a node. */
struct node_history {
    int32_t version;
    int64_t ctime, mtime;
    uint64_t created;
};

enum { NODE_INLINE_BYTES_MAX = 4096 }; /* part of format level 4 */

/* The address of data that is in its own cell and was not read. Only its length is valid. */
#define NODE_DATA_APART ((const uint8_t *) 1)

static inline bool node_lacks_data(const struct node *n)
{
    return n->data.ptr == NODE_DATA_APART;
}

/* What was loaded of the node, and what rewriting it copies. Meters count this. */
static inline size_t node_bytes(const struct node *n)
{
    return (node_lacks_data(n) ? 0 : n->data.len) + n->acl.len;
}

bool node_is_container(const struct node *n); /* of either kind */
/* -1 in a request means any version, so no node is ever at it. */
int32_t node_version_after(int32_t version);

/* What clients see: ZooKeeper's stat, same names and meaning. */
struct stat_view {
    uint64_t czxid, mzxid, pzxid;
    int64_t ctime, mtime;
    int32_t version, cversion, aversion; /* cversion = 2 * created - children, wrapped */
    uint64_t ephemeral_owner;
    uint64_t data_length, num_children;
    uint64_t ttl, container; /* ours: milliseconds, 0 = none; 1 = it is one */
};

struct stat_view node_stat(const struct node *n);

enum {
    NODE_KEY_BYTES_MAX = LONG_PATH_BYTES_MAX + 2, /* no key of a node is longer */
    NODE_HEAD_BYTES_MAX = 100, /* what a cell takes beside the data and the ACL */
};

/* Keys, into `out` (cleared first). */
void node_key(struct buf *out, struct bytes path);
void node_children_prefix(struct buf *out, struct bytes parent);
void node_owner_key(struct buf *out, uint64_t owner, struct bytes path);
void node_owner_prefix(struct buf *out, uint64_t owner);
/* Of the index of what expires: the earliest first. */
void node_expiry_key(struct buf *out, uint64_t expires, struct bytes path);
/* The path whose node has this key, into `out` (cleared first). */
void node_key_path(struct buf *out, struct bytes key);
/* The part of a child's node key that is its name; the path of an owner key. Borrowed. */
struct bytes node_key_name(struct bytes key);
struct bytes node_owner_key_path(struct bytes key);
struct bytes node_expiry_key_path(struct bytes key);

/* The key of the data cell for a node's key. It is written to `room`, which may be the key itself. */
struct bytes node_data_key(uint8_t *room, struct bytes key);
/* Whether a node's cell is of format 4. */
bool node_cell_lacks_data(struct bytes cell);

/* Values. Format 4 decodes to a node that lacks its data, and only such a node encodes to it.
 * node_decode() fails with ERR_DAMAGED or ERR_OTHER_VERSION. */
void node_encode(struct buf *out, const struct node *n); /* cleared first */
/* The part of the cell that precedes the ACL and the data; it borrows from `head`. */
struct bytes node_encode_head(uint8_t head[NODE_HEAD_BYTES_MAX], const struct node *n);
int node_decode(struct bytes cell, struct node *n);

/* Reads the node at `path`; false when there is none. A cell that does not decode is a
 * broken store and stops the process (CHECK): core/state verified it when reading. */
bool node_read(struct kv_view *v, struct bytes path, struct node *n);
/* The same without the syntax check, for a valid path or one that was built from valid parts.
 * Such a path may have become too long; then there is no node. */
bool node_find(struct kv_view *v, struct bytes path, struct node *n);
/* As node_read(), but the node may lack its data. Use it for parents, whose data no meter counts. */
bool node_read_head(struct kv_view *v, struct bytes path, struct node *n);
/* Reads the data if the node lacks it. Only a view for prefetching can make it fail. */
bool node_load_data(struct kv_view *v, struct bytes path, struct node *n);

/* The child name next after (before) `name` in byte order, into `out` (cleared first); false
 * when there is none. An empty name means from the start (from the end, backward). */
bool node_child_next(struct kv_view *v, struct bytes parent, struct bytes name,
                     enum kv_direction direction, struct buf *out);

#endif
