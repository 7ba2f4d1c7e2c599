/* node_filter.h -- a Bloom filter of the nodes in RocksDB.
 *
 * Internal to core/state. The leader looks up the name of every new node, and a RocksDB lookup
 * that finds nothing is a quarter of the work of a create. The filter answers nearly all of these
 * lookups from memory.
 *
 * The writing thread (behind.h) fills the filter by scanning the nodes, one chunk for every
 * NODE_FILTER_MISSES lookups that found nothing. So a server that creates few nodes has no filter,
 * and the cost of a scan is bounded by the lookups that asked for it. Bits are not cleared when nodes
 * are deleted. Instead, the filter is filled again once most of its names may be stale.
 *
 *     UNUSED   -> WANTED    [node_filter_miss]  by the loop
 *     WANTED   -> SCANNING  [node_filter_scan]  by the writer, which clears the bits
 *     SCANNING -> READY     [node_filter_scan]  by the writer
 *     READY    -> WANTED    [node_filter_miss]  by the loop
 *
 * The loop reads the bits only while READY, and only the loop ends that phase.
 *
 * Invariant F2: while READY, every node in RocksDB has its bits set. The one thread that writes to
 * RocksDB also scans, and it calls node_filter_add() before each write. */
#ifndef CORE_STATE_NODE_FILTER_H
#define CORE_STATE_NODE_FILTER_H

#include "core/state/rocks.h"

enum {
    NODE_FILTER_WORDS = 1 << 18, /* 2 MiB: 0.5 % false positives with a million nodes */
    NODE_FILTER_MISSES = 256,
    NODE_FILTER_CHUNK_BYTES = 256 << 10,
    NODE_FILTER_STALE_MIN = 2 << 20, /* names that may be added before a new scan */
};

enum node_filter_phase {
    NODE_FILTER_UNUSED = 0,
    NODE_FILTER_WANTED,
    NODE_FILTER_SCANNING,
    NODE_FILTER_READY,
};

/* Starts as all zeros, except for `seed`. */
struct node_filter {
    uint64_t seed; /* of kv_hash() */
    _Atomic enum node_filter_phase phase;
    _Atomic uint64_t *words;
    atomic_bool chunk_due;
    atomic_bool stale;
    unsigned misses;         /* the loop's */
    uint64_t scanned, added; /* the writer's: names since the bits were cleared */
    struct buf cursor;       /* the writer's: the next key to scan */
};

void node_filter_fini(struct node_filter *f);

/* For the loop. False: RocksDB does not have this key. */
bool node_filter_may_have(const struct node_filter *f, struct bytes key, uint64_t hash);
/* For the loop, after RocksDB did not have this key. True: wake the writer. */
bool node_filter_miss(struct node_filter *f, struct bytes key);

/* For the writer, before the change is written. */
void node_filter_add(struct node_filter *f, const struct kv_change *change);
/* For the writer: scans a chunk if one is due. */
void node_filter_scan(struct node_filter *f, struct rocks *rocks);

#endif
