/* subtree_prefetch.h -- reads a subtree in small steps before a transaction needs it.
 *
 * A delete, a copy or a new quota may involve thousands of uncached nodes, and a
 * transaction cannot pause. A transaction that finds many nodes therefore requests a
 * prefetch and is aborted with ERR_PENDING. The prefetch runs between other requests.
 * When it is done, the transaction runs again, and finds the nodes cached and their
 * paths already listed.
 *
 * The subtree may change during a prefetch. A prefetched list of paths stays valid if all
 * its nodes still exist and none has gained or lost a child (invariant T1 in tree.h). If
 * the list is no longer valid, the transaction lists the subtree itself. Prefetched counts
 * of nodes and bytes stay exact, because each change to an already counted node adjusts
 * them.
 *
 * A recipe can ask for another subtree in each attempt. After SUBTREE_PREFETCH_TRIES_MAX
 * attempts, a delete or a copy therefore starts no further prefetch, and lists under the meter.
 *
 * Nodes are read in key order, in which parents precede their children. Unlike a walk, this needs
 * no new search for each directory. Pure. */
#ifndef CORE_TREE_SUBTREE_PREFETCH_H
#define CORE_TREE_SUBTREE_PREFETCH_H

#include "core/base/list.h"
#include "core/tree/node.h"

enum { SUBTREE_PREFETCH_TRIES_MAX = 16 };

enum subtree_prefetch_kind {
    SUBTREE_PREFETCH_DELETE = 1, /* lists all nodes, SUBTREE_NODES_MAX at most */
    SUBTREE_PREFETCH_COPY,       /* lists the nodes that are not ephemeral */
    SUBTREE_PREFETCH_COUNT,      /* counts nodes and bytes, without a limit */
    SUBTREE_PREFETCH_LEAF,       /* finds the first leaf, and leaves its path in `at` */
};

struct subtree_prefetch {
    struct list link;
    enum subtree_prefetch_kind kind;
    struct buf top;
    uint64_t user; /* who asked for it first */
    uint64_t zxid; /* the newest zxid when the prefetch began */
    /* `paths` holds the paths, each encoded with buf_put_bytes(). `places` holds the offset of
     * each path as a u32. */
    struct buf paths, places;
    /* The number of nodes listed or counted, and their data bytes. A list includes ACLs. */
    uint64_t nodes, bytes;
    uint64_t skipped, skipped_cost; /* of the ephemeral nodes that a copy leaves out */
    bool begun, done;
    /* The subtree is too large for one transaction, so the prefetch stopped. */
    bool too_large;
    bool used;     /* the current transaction has used this prefetch */
    uint32_t idle; /* loop iterations since the prefetch finished */
    uint64_t idle_since_ms;
    int part; /* the index of the key prefix that is being read */
    struct buf prefix[2];
    /* The last key that was read under the current prefix, or empty if none was read yet. */
    struct buf at;
    uint32_t pauses; /* of the seek for the next level */
};

struct subtree_prefetches {
    struct kv_view *view; /* borrowed */
    struct list all;
    /* The number of prefetches with the kind SUBTREE_PREFETCH_COUNT, and of running ones. */
    uint32_t counts, open;
    bool freed; /* a prefetch was released since the last step */
    /* The current transaction is waiting for a prefetch or for the disk. It will be aborted
     * and retried. */
    bool wanted;
    uint64_t user;   /* of the current transaction; the caller sets it. 0: none */
    uint32_t tries;  /* earlier attempts at the current transaction */
    uint64_t now_ms; /* the caller sets it before each step; 0: there is no clock */
};

void subtree_prefetches_init(struct subtree_prefetches *s, struct kv_view *view);
void subtree_prefetches_clear(struct subtree_prefetches *s);

/* Returns the finished prefetch for the current transaction, or NULL. It is valid until
 * subtree_prefetches_end(). */
const struct subtree_prefetch *subtree_prefetches_find(struct subtree_prefetches *s,
                                                       struct bytes top,
                                                       enum subtree_prefetch_kind kind);
/* False if the current transaction must read the subtree itself. `s` may be NULL. */
bool subtree_prefetches_can_help(struct subtree_prefetches *s, struct bytes top,
                                 enum subtree_prefetch_kind kind);
/* Requests a prefetch. `zxid` is the newest transaction in the view. Always returns
 * ERR_PENDING. */
int subtree_prefetches_request(struct subtree_prefetches *s, struct bytes top,
                               enum subtree_prefetch_kind kind, uint64_t zxid);
/* Call when the current transaction ends. Releases the prefetches that it used, unless the
 * transaction will be retried. */
void subtree_prefetches_end(struct subtree_prefetches *s);

/* Advances the prefetches by about `nodes` nodes. Returns true if a prefetch finished or was
 * released. */
bool subtree_prefetches_step(struct subtree_prefetches *s, uint64_t nodes);
/* Adjusts the prefetched counts for `changes`. Call it before applying them to the view. */
void subtree_prefetches_follow(struct subtree_prefetches *s,
                               const struct kv_overlay *changes);

/* For a transaction that lists a subtree itself. A run does about `work_max` nodes of work, and
 * returns how much it did. */
void subtree_prefetch_init(struct subtree_prefetch *s, struct bytes top,
                           enum subtree_prefetch_kind kind, uint64_t zxid);
uint64_t subtree_prefetch_run(struct subtree_prefetch *s, struct kv_view *v,
                              uint64_t work_max);
void subtree_prefetch_fini(struct subtree_prefetch *s);

/* Returns the path at index `i` of the list. */
struct bytes subtree_prefetch_path(const struct subtree_prefetch *s, uint64_t i);

#endif
