/* tx.h -- a transaction being built by the leader: plain requests and recipes alike.
 *
 * Reads see the newest state, changes not yet chosen included, and the transaction's own
 * changes on top. Each change is checked, written to an overlay and appended to `ops` as a
 * resolved op. On an error the caller drops the whole transaction (tx_fini); on success the
 * overlay goes into the leader's pending state and `ops` into the batch. Pure.
 *
 * Whoever asks for the transaction needs a right for all that it reads and writes (permission.h): the
 * functions ask for it before they look at anything, and a read that is denied finds nothing.
 * They check the ZooKeeper ACL of a node when they have found it.
 *
 * Invariants: X1 a failed change leaves the transaction as it was. X2 replaying `ops` with
 * tree_apply() on what the transaction was built upon gives exactly the cells of `over`.
 * X3 one that is read-only has neither. X4 after tx_finish() every container whose last
 * child went in this transaction is deleted, or is listed for a later one (containers.h).
 * X5 only an administrator of its path changes or deletes
 * an ephemeral node of another user. X6 a node with a lock delay that is deleted by anyone but its
 * own session starts that delay (lock_delay.h). */
#ifndef CORE_TREE_TX_H
#define CORE_TREE_TX_H

#include "core/kv/kv.h"
#include "core/kv/pause.h"
#include "core/tree/acl.h"
#include "core/tree/node.h"
#include "core/tree/op.h"
#include "core/tree/io_budget.h"
#include "core/tree/overdraft.h"
#include "core/tree/permission.h"
#include "core/tree/subtree_prefetch.h"
#include "core/tree/tree.h"

enum tx_create_flags {
    TX_EPHEMERAL = 1,  /* gone with the session that created it */
    TX_SEQUENTIAL = 2, /* append the parent's next sequence number, ten digits at least */
    TX_PARENTS = 4,    /* create missing parents, persistent, null data */
    TX_CONTAINER = 8,  /* gone with its last child; one that never had a child stays */
    /* The remaining flags are for recipes only. See transient.h for the first two. */
    TX_TRANSIENT = 16, /* missing parents are transient, and so is the node unless ephemeral */
    TX_ATTACHED = 32,  /* missing parents are transient, and the node is attached */
    TX_SHARED = 64,    /* of tx_set_as(): the node may be another user's, despite X5 */
    /* For ZooKeeper clients, with TX_CONTAINER: NODE_GRACE_CONTAINER. */
    TX_GRACE = 128,
};

struct tx_creation {
    unsigned flags;
    uint64_t ttl_ms;    /* 0: none. Gone when not changed for so long, without children */
    uint64_t linger_ms; /* with TX_EPHEMERAL: NODE_LINGERS of node.h; 0: not */
    uint64_t lease_ms;  /* with TX_EPHEMERAL: see node_lease.h; 0: none */
};

/* Of the whole tree, from the leader's configuration; 0 = none. */
struct tx_limits {
    uint64_t nodes, bytes;
};

/* How ZooKeeper ACLs apply to a transaction, besides through its `who` (acl_access.h). */
struct tx_acl_mode {
    bool is_anonymous;
    bool are_checked; /* by the resolver, against the identities of a ZooKeeper client */
};

enum { FULL_RESERVE_BYTES_MAX = 4 << 20 };

struct tx {
    struct kv_overlay over;
    struct buf ops;
    uint32_t ops_count, ops_max; /* ops_max 0 = MULTI_OPS_MAX */
    uint64_t zxid;    /* what this transaction will be known as */
    int64_t time_ms;  /* the batch's time, UTC */
    uint64_t clock_ms; /* the service's clock, by which nodes expire: see machine.h */
    uint64_t clock_lag_ms; /* how far that clock has advanced since the batch was opened */
    uint32_t level;    /* that the state stands at */
    struct tree_tally tally; /* of the tree as the transaction leaves it */
    struct tx_limits limits;
    bool full; /* the disks have no room for more than there is: ERR_DISK_FULL */
    size_t held_around;   /* the changed bytes of the transactions around a nested one */
    uint64_t last_large;  /* as in struct tree_context */
    bool flush_is_behind; /* if `full`: large changes already await the state's flush */
    size_t rewritten_bytes; /* counted only while `full` */
    /* With `full`: what it and its user's earlier transactions have added without an overdraft. */
    uint64_t reserve_bytes;
    uint64_t loaded_before; /* kv_loaded_bytes() at its start */
    uint64_t seeks_before_us; /* likewise kv_slow_seeks_us() */
    uint64_t waited_before_us; /* likewise kv_waited_us() */
    uint64_t cleanup_us;      /* that the reads of tx_finish() have taken */
    uint64_t nodes_before, bytes_before; /* with `full`: the tally when the transaction began */
    uint32_t partly_max;     /* nodes of one partial delete, unless 0 */
    uint32_t subtree_ops;    /* of ops_count: what whole subtrees took, bounded by itself */
    uint32_t cleanup_ops;    /* not in ops_count: emptied containers and reclaimed nodes */
    uint64_t *work;          /* nodes that whole subtrees took, read or written, are added to it,
                                also when they are refused; NULL: nobody asks */
    uint64_t cost;           /* see tx_meter.h */
    uint64_t cost_remainder; /* not added to *work yet; kept by tx_reset() */
    struct buf emptied; /* containers that may have lost their last child, buf_put_bytes() */
    bool resumes_cleanup; /* `emptied` comes from a record: see containers.h */
    struct node written; /* for tx_find_written() */
    size_t written_ops_len; /* the length of `ops` right after that node was stored */
    struct buf why;     /* of a refusal: what its code does not tell; else empty */
    struct subtree_prefetches *prefetches; /* of what it stands on; NULL: it reads what it needs at once */
    struct io_budget *io_budget; /* NULL: it waits for the disk however long that takes */
    struct kv_pausable pausable; /* of tx_seek_view() */
    uint64_t session; /* the caller's, 0 = none */
    bool reserved_allowed; /* may change /tidelock */
    bool long_paths;       /* may name long paths (path.h) */
    bool read_only;        /* every change is refused: ERR_READ_ONLY */
    struct buf reads;   /* paths read, each as buf_put_bytes(), when `track_reads` */
    bool track_reads;
    struct buf judged; /* by tx_judge(): path, data, each as buf_put_bytes() */
    struct permission_request *who; /* whose rights are asked first; NULL: it may do all */
    struct tx_acl_mode acls;
    struct buf acl_denial; /* the message for the first access that an ACL denied; else empty */
    uint64_t by; /* the principal whose request this is (core/access/principal.h); 0: none */
    struct permissions *permissions; /* for the owners of recipes; may be NULL; kept by tx_reset() */
    struct buf unasked; /* stretches of `ops` that the server adds by itself: tx_unasked_begin() */
    struct buf authors; /* stretches of `ops` that owners' recipes wrote: core/machine/recipe_caller.h */
    enum overdraft overdraft;
    /* Whether the work that builds it has had its time. May be NULL; both are kept by tx_reset(). */
    bool (*is_late)(const void *context);
    const void *late_context;
};

/* What the transaction does from here to the end is the server's own matter, and takes nobody's
 * right. Between the two no other call of them. */
struct tx_unasked {
    struct permission_request *who;
    size_t from;
    struct tx_acl_mode acls;
};
struct tx_unasked tx_unasked_begin(struct tx *t);
void tx_unasked_end(struct tx *t, struct tx_unasked u);

/* Adds to `reserve_bytes`. False: the budget is used up. */
bool tx_take_reserve(struct tx *t, uint64_t bytes);

/* Creates the empty TTL node that keeps the path of an expired node taken, unless linger_ms is 0. */
void tx_append_placeholder(struct tx *t, struct bytes path, uint64_t linger_ms);

/* 0 or ERR_NOT_PERMITTED. What was denied stays noted in t->who: a function that goes on all the
 * same does not get anything committed. */
int tx_ask(struct tx *t, enum permission right, struct bytes path);
/* Likewise for the ACL of the node `n` at `path`. A denial stays noted in t->acl_denial. */
int tx_check_acl(struct tx *t, enum acl_permission permission, struct bytes path, struct bytes acl);
static inline int tx_ask_acl(struct tx *t, enum acl_permission permission, struct bytes path,
                             const struct node *n)
{
    return n->acl.len == 0 ? 0 : tx_check_acl(t, permission, path, n->acl);
}
/* Whether a right stands behind every op that there is; looks at nothing but the ops. */
bool tx_is_covered(struct tx *t);

void tx_init(struct tx *t, struct kv_view *below, uint64_t seed);
void tx_fini(struct tx *t);
/* Empties it for the next transaction on the same state, keeping its memory. Whatever the
 * caller had set is zero again, `reserved_allowed` and `session` above all. */
void tx_reset(struct tx *t);

/* It is to be dropped and tried again: it asked for a survey, or gave way (io_budget.h). */
bool tx_is_put_off(const struct tx *t);
/* The same, to be asked before it reads on: here it gives way. */
bool tx_gives_way(struct tx *t);
/* The transaction's view for seeks among users' keys. A seek that pauses finds nothing, and puts
 * the transaction off. */
struct kv_view *tx_seek_view(struct tx *t);
/* Call these before and after work that can fail as a whole; pairs do not nest. `spare` is the budget of a
 * transaction that has none. tx_seeks_end() returns ERR_TOO_LARGE if a seek has paused and a retry is
 * impossible, or would run out of time again. The caller must then discard the work. */
void tx_seeks_begin(struct tx *t, struct io_budget *spare);
int tx_seeks_end(struct tx *t);

/* How many ops it may still have, those of whole subtrees aside. */
uint32_t tx_ops_left(const struct tx *t);

/* Begins a transaction, not initialised yet, on top of another one that has ops left: what
 * one wrote the other sees, and dropping it (tx_fini) leaves the other as it was. Meanwhile
 * the other must not change. */
void tx_begin_inside(struct tx *t, struct tx *around);
/* What `t` wrote and read becomes what `around` did; `t` is good for tx_fini() only.
 * ERR_TOO_LARGE: it was too much, and `around` is as it was. */
int tx_join(struct tx *around, struct tx *t);

/* False when there is no node. `n` is borrowed until the next change of that path. */
bool tx_read(struct tx *t, struct bytes path, struct node *n);

/* The child after (before) `name`; see node_child_next(). Recorded as a read of `parent`. */
bool tx_child_next(struct tx *t, struct bytes parent, struct bytes name,
                   enum kv_direction direction, struct buf *out);
/* Continues a listing that tx_child_next() has begun, without checking the parent again. Both
 * skip the children that a rule hides. */
bool tx_sibling_next(struct tx *t, struct bytes parent, struct bytes name,
                     enum kv_direction direction, struct buf *out);

/* The ephemeral node of `session` next after `after` (empty: the first) that lies below
 * `top`, by path, into `out`; false when there is none. Recorded as a read of `top`. */
bool tx_owned_next(struct tx *t, uint64_t session, struct bytes top, struct bytes after,
                   struct buf *out);

/* The path created (with its sequence number) goes to `created` (cleared first).
 * ERR_BAD_PATH, ERR_READ_ONLY, ERR_TOO_LARGE, ERR_RESERVED, ERR_NO_NODE (no parent),
 * ERR_NODE_EXISTS, ERR_EPHEMERAL_PARENT, ERR_SESSION_EXPIRED (ephemeral without a live
 * session). */
int tx_create(struct tx *t, struct bytes path, struct bytes data, unsigned flags,
              struct buf *created);

/* The same, with all that can be asked of a node: ERR_BAD_OPTION for what does not fit
 * together; ERR_OVER_QUOTA. */
int tx_create_as(struct tx *t, struct bytes path, struct bytes data,
                 const struct tx_creation *how, struct buf *created);

/* `version` -1 = any. ERR_BAD_PATH, ERR_NO_NODE, ERR_BAD_VERSION, ERR_TOO_LARGE, ... */
int tx_set(struct tx *t, struct bytes path, struct bytes data, int64_t version);
/* The same with TX_SHARED, or with TX_TRANSIENT, which leaves a transient node transient. */
int tx_set_as(struct tx *t, struct bytes path, struct bytes data, int64_t version,
              unsigned flags);
/* As node_find() of the `path` that the latest create or set has stored, which has succeeded. It
 * mostly needs no lookup. Only the lengths of the node's data and ACL are valid. */
bool tx_find_written(struct tx *t, struct bytes path, struct node *n);

/* ... and ERR_NOT_EMPTY. The root cannot be deleted (ERR_BAD_PATH). */
int tx_delete(struct tx *t, struct bytes path, int64_t version);
/* The same, but deleting another session's grant starts no lock delay (lock_delay.h). */
int tx_delete_without_delay(struct tx *t, struct bytes path, int64_t version);

/* A TTL begins anew, as by a set, but the data, its version and mzxid stay: nobody who
 * watches the data hears of it. ERR_NO_NODE, ... */
int tx_touch(struct tx *t, struct bytes path);

/* The node and all below it, ephemeral ones too. More than SUBTREE_NODES_MAX, or than a
 * transaction can hold: ERR_TOO_LARGE, nothing deleted; but with `partly` as many as
 * STEP_NODES_MAX lets it read, leaves first, so that the rest is a tree: repeat it while
 * *more. ERR_PENDING, here and in the two functions below: see subtree_prefetch.h. */
struct tx_deleted {
    uint64_t nodes;
    bool more;
};
int tx_delete_tree(struct tx *t, struct bytes path, bool partly, struct tx_deleted *deleted);

/* The node `from` and all below it, data, ACLs and lives, without ephemeral nodes, to `to`, which
 * must not be there but its parent must; neither may lie in the other. As new nodes: versions
 * and times begin, but sequence counters are preserved (sequence.h). Bounded like tx_delete_tree(). *nodes: how many. */
int tx_copy(struct tx *t, struct bytes from, struct bytes to, uint64_t *nodes);

/* Bounds the subtree: see quota.h. 0 = no limit, both 0 = no quota more. What is over it
 * already stays. ERR_TOO_LARGE: too many quotas; or, without surveys, a new one over more than
 * QUOTA_COUNT_MAX nodes. */
int tx_quota(struct tx *t, struct bytes path, uint64_t nodes_max, uint64_t bytes_max);

/* Before what the transaction wrote is taken: containers that are left empty go, and so on
 * upwards. Never fails; whoever commits tests the size of `ops` behind it. At the end and
 * not at once, so that a transaction may take the last child and put another. */
void tx_finish(struct tx *t);

/* The node exists, at that version if not -1: ERR_NO_NODE, ERR_BAD_VERSION. */
int tx_check(struct tx *t, struct bytes path, int64_t version);
/* There is none: ERR_NODE_EXISTS. */
int tx_check_absent(struct tx *t, struct bytes path);
/* The node exists with that czxid: ERR_GUARD_FAILED. */
int tx_guard(struct tx *t, struct bytes path, uint64_t token);

/* Has this write judged as if it had been made, by whoever commits: see machine/events.c.
 * ERR_BAD_PATH, ERR_READ_ONLY, ERR_TOO_LARGE. */
int tx_judge(struct tx *t, struct bytes path, struct bytes data);

/* For core/session, without any limit: adds an op of the tree that the caller has checked,
 * with its effects; and one of a session, whose effects are session_apply()'s. */
void tx_append(struct tx *t, const struct op *op);
void tx_append_delete(struct tx *t, struct bytes path);
void tx_append_session(struct tx *t, const struct op *op);

#endif
