/* tree.h -- what a resolved op does to the cells: one function for the leader (which runs it
 * on a transaction's overlay) and for every replica that applies the log. Pure.
 *
 * Invariants: T1 a node's `children` is the number of its child cells. T2 an ephemeral node
 * has an 'e' cell, has no children, and its owner is a live session. T3 every node but the
 * root has a parent. T4 czxid <= mzxid. T5 a TTL node has a 't' cell, at the time that it
 * names, if and only if it has no children. A transient node has one at least when it has no
 * children. A grace container has one if and only if it had children and has none now. A leased
 * node always has one. No other node has one.
 * T6 the counts of a quota are those of its subtree, and the
 * tally is that of the tree. T7 a node has an 'o' cell, of the length that it names, if and only if
 * its data is apart. */
#ifndef CORE_TREE_TREE_H
#define CORE_TREE_TREE_H

#include "core/kv/kv.h"
#include "core/tree/deletions.h"
#include "core/tree/op.h"
#include "core/tree/priors.h"

/* Who may what: core/access. */
#define TREE_ACCESS "/tidelock/access"

/* What the tree adds up to, kept as ops are applied. */
struct tree_tally {
    uint64_t nodes, bytes; /* bytes of data */
    uint64_t quotas;       /* while there is none, a change looks for none */
    /* No part of the state: */
    uint64_t overhead_bytes; /* the change in tree_overhead_bytes() of all nodes; it wraps */
    uint64_t expires_first; /* no node expires before. 0: not known */
    uint64_t deadline_zxid; /* the latest transaction that gave a node a deadline */
    uint64_t access_zxid;   /* nothing below TREE_ACCESS changed since */
    uint64_t internal_zxid; /* nothing in /tidelock or /zookeeper changed since */
    /* The latest transactions that changed a private node (acl_access.h) or its list of children,
     * that deleted one, and that replaced an older node's ACL while either ACL was private: */
    uint64_t private_zxid, private_deleted_zxid, acl_zxid;
};

/* An estimate of the disk space that a node takes besides its data. Its path can be in several
 * cells, and again in the database's index. */
static inline uint64_t tree_overhead_bytes(uint64_t path_len)
{
    return 128 + 4 * path_len;
}

struct deleted_ephemeral {
    uint64_t owner, czxid;
    struct bytes path; /* borrowed from the op */
};

/* The circumstances of the transaction that an op belongs to. */
struct tree_context {
    uint64_t zxid;
    int64_t time_ms;
    uint64_t clock_ms;        /* the service's clock: see machine.h */
    struct tree_tally *tally; /* NULL: not kept, and there are no quotas */
    uint32_t level;           /* that the state stands at */
    struct buf *deleted;      /* receives a struct deleted_ephemeral for each; may be NULL */
    struct deletions *deletions; /* receives every deleted node; may be NULL */
    struct priors *priors;       /* receives what the ops replace; may be NULL */
    struct buf *emptied; /* receives the path of a container that loses its last child; may be NULL */
    uint64_t *cost; /* receives the cost of the op's existing nodes (tx_meter.h); may be NULL */
    struct node *written; /* receives the node that a create or a set stores; may be NULL */
    /* The hash of the last large cell that was rewritten. NULL while few cells are changed. */
    uint64_t *last_large;
};

/* An op for which op_is_of_tree() holds. It fits the state (CHECK). Cells are stamped with
 * the zxid. */
void tree_apply(struct kv_overlay *o, const struct tree_context *c, const struct op *op);

/* The root node, once, on an empty state. */
void tree_found(struct kv_overlay *o);

/* Adds up the tree by walking it: for a state that does not tell. */
struct tree_tally tree_tally_count(struct kv_view *v);

/* T1..T7 over the whole state; for tests and the simulator, costs a walk. */
void tree_check(struct kv_view *v);

#endif
