/* containers.h -- deletes the containers that a transaction has left empty: tx_finish().
 *
 * One deletion can empty a chain of 2,000 containers, so the chains may not fit into the
 * transaction. The containers at which tx_finish() had to stop are then listed in a record: a node
 * in TREE_EMPTIED with a very short TTL. The transaction that deletes the record continues
 * with them. The record is part of the tree, so it survives a leader change or a restore. A leader
 * of release 0.3.0 deletes it like any TTL node, and leaves the containers. Pure. */
#ifndef CORE_TREE_CONTAINERS_H
#define CORE_TREE_CONTAINERS_H

#include "core/tree/tx.h"

#define TREE_EMPTIED "/tidelock/emptied"

enum {
    CONTAINERS_MAX = SUBTREE_NODES_MAX, /* that one transaction deletes */
    CONTAINERS_STEP_MAX = 256,          /* the same, when it continues from a record */
    CONTAINER_PATHS_BYTES = 512
                            << 10, /* at which it stops: long paths are slow to delete */
    CONTAINER_STEP_PATHS_BYTES = 96 << 10, /* the same, when it continues from a record */
    /* Nothing prefetches the ancestors, so their read time ends all but a small cleanup. */
    CONTAINER_READS_US = 30000,
    CONTAINERS_ALWAYS = 32,
    CONTAINER_STEP_PAUSE_MS = 25,
    CONTAINER_FIRST_PAUSE_MS = 100, /* after the atomic part, which can be much larger */
    DIRECTORY_STEP_PAUSE_MS = 200,  /* nobody waits for an idle directory */
    CONTAINER_RECORDS_BYTES = 1024, /* what the records take besides the paths */
};

/* The size that the ops can have after tx_finish(), if it deletes nothing. This is the number to
 * compare with TX_BYTES_MAX. */
static inline size_t tx_bytes(const struct tx *t)
{
    return t->ops.len + t->emptied.len + (t->emptied.len > 0 ? CONTAINER_RECORDS_BYTES : 0);
}

/* Records a transient directory whose attached nodes need another transaction (transient.h). */
void containers_defer_directory(struct tx *t, struct bytes path);
/* That path, borrowed from `n`, or null bytes if `n` is no such record. */
struct bytes containers_deferred_directory(struct bytes path, const struct node *n);
/* Call before the expired node `n` is deleted. If it is a record, tx_finish() continues with it. */
void containers_resume(struct tx *t, struct bytes path, const struct node *n);

#endif
