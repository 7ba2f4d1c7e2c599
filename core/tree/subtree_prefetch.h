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
    bool too_large; /* it ended early: more than one transaction takes */
    bool used;      /* by the transaction at hand */
    uint32_t idle;  /* turns since it is done */
    int part;       /* of the keys: see subtree_prefetch.c */
    struct buf prefix[2];
    struct buf at; /* the key that was read last in this part; empty: none yet */
};

struct subtree_prefetches {
    struct kv_view *view; /* borrowed */
    struct list all;
    uint32_t count, counts, open; /* of those, SURVEY_COUNTs; and those not done yet */
    bool freed;                   /* there is room for another since the last step */
    bool wanted; /* the transaction at hand asked for one, and must be dropped */
};

void subtree_prefetches_init(struct subtree_prefetches *s, struct kv_view *view);
void subtree_prefetches_clear(struct subtree_prefetches *s);

/* The one that is done, for the transaction at hand; NULL: there is none. Borrowed until
 * subtree_prefetches_end(). */
const struct subtree_prefetch *subtree_prefetches_find(struct subtree_prefetches *s,
                                                       struct bytes top,
                                                       enum subtree_prefetch_kind kind);
/* Asks for one; `zxid` is the newest transaction in the view. Always ERR_PENDING. */
int subtree_prefetches_request(struct subtree_prefetches *s, struct bytes top,
                               enum subtree_prefetch_kind kind, uint64_t zxid);
/* The transaction at hand has ended: what it used is given back, unless it must be built
 * anew. */
void subtree_prefetches_end(struct subtree_prefetches *s);

/* Reads about so many nodes. True: one of them is done, or there is room for another. */
bool subtree_prefetches_step(struct subtree_prefetches *s, uint64_t nodes);
/* These changes are about to go into the view. */
void subtree_prefetches_follow(struct subtree_prefetches *s,
                               const struct kv_overlay *changes);

/* The path at place `i` of the list. */
struct bytes subtree_prefetch_path(const struct subtree_prefetch *s, uint64_t i);

#endif
