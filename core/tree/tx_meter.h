/* tx_meter.h -- the work that a transaction causes beyond the size of its operations.
 *
 * A small operation can be expensive: every server loads the node that it changes, and stores
 * and hashes the parent's cell again for each created or deleted child. tree_apply() and the
 * walks of subtrees charge this work to the transaction, whatever started it. The meter
 *
 *   - rejects a transaction that would stall the servers, before the leader proposes it;
 *   - ends a step of resumable work, such as a partial delete or the end of a session;
 *   - adds to `tx.work`, which ends the leader's loop iteration and counts toward the user's share.
 *
 * The unit is one byte that is hashed, about 0.05 ns. The cost depends only on the tree, not on
 * a clock or a cache, except for large hidden nodes (tx.c). Slow seeks have their own limit,
 * because their time depends on the files of the database. Pure. */
#ifndef CORE_TREE_TX_METER_H
#define CORE_TREE_TX_METER_H

#include "core/tree/node.h"

struct tx;

enum {
    /* About 60 ms on every server. A full multi may create children of the largest parent. */
    TX_COST_MAX = 1152 << 20,
    /* The leader waits at this cost of resolved transactions. They can be much cheaper to resolve
     * than to apply, and a server applies all chosen batches in one loop iteration. */
    UNAPPLIED_COST_MAX = TX_COST_MAX / 4,
    TX_LOADED_BYTES_MAX = 288 << 20, /* of deleted, replaced or checked nodes */
    TX_STEP_COST_MAX = 72 << 20,     /* of one step of resumable work */
    TX_STEP_WAIT_US_MAX = 10000,     /* for the disk, in such a step */
    TX_HELD_BYTES_MAX = 32 << 20, /* changed cells; every server holds them until a flush */
    /* The reserve of a full disk must take the flush, so only one large change may await it. */
    TX_HELD_BYTES_FULL_MAX = 4 << 20,
    TX_HELD_BYTES_BEHIND_MAX = 2 << 20,
    TX_CACHED_BYTES_MAX =
        4 << 20, /* of changed cells; beyond it, rewriting one is slower */
    COST_OF_UNCACHED_BYTE = 4,
    TX_SLOW_SEEKS_US_MAX = 150000,
    COST_OF_LOADED_BYTE = TX_COST_MAX / TX_LOADED_BYTES_MAX,
    COST_OF_WALKED_NODE = 9 << 10,
    COST_OF_HIDDEN_NODE = 72 << 10, /* a seek and a permission check */
    COST_OF_REPEATED_BYTE = 256,    /* of a stored result that is encoded and sent again */
    COST_OF_LOCK_DELAY = 256 << 10, /* its record, which counts as no operation */
    COST_OF_QUOTA = 8 << 10,
    COST_OF_QUOTA_PATH_BYTE = 16,
    QUOTAS_UNMETERED = 4, /* the limits on operations allow for this many above each node */
    COST_OF_TURN_WORK =
        128 << 10, /* one unit of `tx.work`, 20 us with the leader's copies */
};

/* A server that does not have the node in its cache reads it from the database. A deletion also
 * copies the ACL to new memory (deletions.h). */
static inline uint64_t cost_of_load(const struct node *n)
{
    return COST_OF_LOADED_BYTE * (n->data.len + 3 * n->acl.len);
}

/* Of an ephemeral node that a copy leaves out. No limit on operations counts it. */
static inline uint64_t cost_of_skip(struct bytes path, const struct node *n)
{
    return cost_of_load(n) + COST_OF_HIDDEN_NODE + COST_OF_QUOTA_PATH_BYTE * path.len;
}

/* A follower may read each changed cell from its database. This counts toward UNAPPLIED_COST_MAX
 * only. Two cells are free, and the cells of small transactions are cheaper, so that thousands
 * of lock calls can be in flight. */
static inline uint64_t cost_of_cells(uint64_t count)
{
    enum { FREE = 2, CHEAP = 64, COST_OF_CHEAP_CELL = 24 << 10, COST_OF_CELL = 64 << 10 };

    if (count <= CHEAP) return count <= FREE ? 0 : (count - FREE) * COST_OF_CHEAP_CELL;
    return (CHEAP - FREE) * COST_OF_CHEAP_CELL + (count - CHEAP) * COST_OF_CELL;
}

/* Every server receives, checks, syncs and stores the bytes of a transaction. This too counts toward
 * UNAPPLIED_COST_MAX only, so that a lock call waits behind few large values. */
static inline uint64_t cost_of_logging(uint64_t bytes)
{
    enum { COST_OF_LOGGED_BYTE = 128 };

    return bytes * COST_OF_LOGGED_BYTE;
}

/* A server with recursive watches looks up each ancestor of a changed node. The leader cannot know
 * the watches of the others. Depth alone never makes a transaction too expensive. */
static inline uint64_t cost_of_depth(struct bytes path)
{
    enum { LEVELS_FREE = 32, COST_OF_LEVEL = 512 };
    uint64_t levels = 0;

    if (path.len / 2 <= LEVELS_FREE) return 0;
    for (size_t i = 0; i < path.len; i++) levels += path.ptr[i] == '/';
    return levels <= LEVELS_FREE ? 0 : (levels - LEVELS_FREE) * COST_OF_LEVEL;
}

/* A change of a node checks and updates each of the `count` quotas at or above it. */
static inline uint64_t cost_of_quotas(uint64_t count, struct bytes path)
{
    if (count <= QUOTAS_UNMETERED) return 0;
    return (count - QUOTAS_UNMETERED) *
           (COST_OF_QUOTA + COST_OF_QUOTA_PATH_BYTE * path.len);
}

void tx_charge(struct tx *t, uint64_t cost);
/* tree_count(), charged to `tx.work`. */
bool tx_count_subtree(struct tx *t, struct bytes top, uint64_t work_max, uint64_t *nodes,
                      uint64_t *bytes);
/* What the quotas will add to the cost of a change at `path`. Charges for the lookup. */
uint64_t tx_estimate_quotas(struct tx *t, struct bytes path);
uint64_t tx_slow_seeks_us(const struct tx *t);
int tx_reject_slow_seeks(struct tx *t);
size_t tx_held_bytes_max(const struct tx *t);
/* 0, or ERR_TOO_LARGE if the transaction cannot afford `cost` more, or holds too much already. */
int tx_check_cost(struct tx *t, uint64_t cost);
/* Resumable work adds no more to the transaction, and continues in another one. */
bool tx_step_is_full(const struct tx *t);

#endif
