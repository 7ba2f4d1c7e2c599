/* subtree_prefetch.h -- reads a subtree in small steps before a transaction needs it.
 *
 * A delete, a copy or a new quota may involve thousands of uncached nodes, and a
 * transaction cannot pause. A transaction that finds many nodes therefore requests a
 * prefetch and is aborted with ERR_PENDING. The prefetch runs between other requests.
 * When it is done, the transaction runs again, and finds the nodes cached and their
 * paths already listed.
 *
 * The subtree may change meanwhile. A LIST of paths remains valid if all its nodes exist
 * and none has gained or lost a child since the prefetch began (T1). Otherwise the
 * transaction walks the subtree itself. A COUNT stays exact, because changes to the part
 * that was already read are added immediately.
 *
 * Nodes are read in key order, in which parents precede their children. Pure. */
#ifndef CORE_TREE_SUBTREE_PREFETCH_H
#define CORE_TREE_SUBTREE_PREFETCH_H

#include "core/base/list.h"
#include "core/tree/node.h"

enum subtree_prefetch_kind {
    SUBTREE_PREFETCH_DELETE = 1, /* lists all nodes, SUBTREE_NODES_MAX at most */
    SUBTREE_PREFETCH_COPY,       /* lists those that are not ephemeral */
    SUBTREE_PREFETCH_COUNT,      /* counts nodes and bytes, however many */
};

struct subtree_prefetch {
    struct list link;
    enum subtree_prefetch_kind kind;
    struct buf top;
    uint64_t zxid; /* the newest transaction when it began */
    struct buf paths,
        places;            /* the list, by buf_put_bytes(), and where each begins, as u32 */
    uint64_t nodes, bytes; /* of the list; or of the count, with the bytes of data */
    bool begun, done;
    bool too_large; /* it stopped early: too many for one transaction */
    bool used;      /* by the current transaction */
    uint32_t idle;  /* loop iterations since it finished */
    int part;       /* of the keys: see subtree_prefetch.c */
    struct buf prefix[2];
    struct buf at; /* the key that was read last in this part; empty: none yet */
};

struct subtree_prefetches {
    struct kv_view *view; /* borrowed */
    struct list all;
    /* All; those of kind SUBTREE_PREFETCH_COUNT; those still running. */
    uint32_t count, counts, open;
    bool freed;  /* a slot became free since the last step */
    bool wanted; /* the current transaction requested one, and must be aborted */
};

void subtree_prefetches_init(struct subtree_prefetches *s, struct kv_view *view);
void subtree_prefetches_clear(struct subtree_prefetches *s);

/* Returns the finished prefetch for the current transaction, or NULL. It is valid until
 * subtree_prefetches_end(). */
const struct subtree_prefetch *subtree_prefetches_find(struct subtree_prefetches *s,
                                                       struct bytes top,
                                                       enum subtree_prefetch_kind kind);
/* Requests a prefetch. `zxid` is the newest transaction in the view. Always returns
 * ERR_PENDING. */
int subtree_prefetches_request(struct subtree_prefetches *s, struct bytes top,
                               enum subtree_prefetch_kind kind, uint64_t zxid);
/* Call when the current transaction ends. Releases the prefetches that it used, unless
 * it must run again. */
void subtree_prefetches_end(struct subtree_prefetches *s);

/* Reads about `nodes` nodes. Returns true if a prefetch finished or a slot became free. */
bool subtree_prefetches_step(struct subtree_prefetches *s, uint64_t nodes);
/* These changes are about to go into the view. */
void subtree_prefetches_follow(struct subtree_prefetches *s,
                               const struct kv_overlay *changes);

/* Returns the path at index `i` of the list. */
struct bytes subtree_prefetch_path(const struct subtree_prefetch *s, uint64_t i);

#endif
