/* cache.h -- clean cells in memory: what RocksDB holds, by key.
 *
 * Internal to core/state. Keys come with their hashes. Not a view: state.c asks it first and
 * RocksDB after. Cells come in when they are read; they go when they change, and in
 * cache_trim(), so that values may be borrowed until then (R2). A few keys that are not there
 * are known, too (absent.h), and of a kind of which there are few, all (quota_filter.h).
 * The order of going is second chance (CLOCK): a cell that was asked for since it was last
 * looked at stays for another round.
 *
 * Invariant C1: after cache_trim() `bytes` is at most `bytes_max`. */
#ifndef CORE_STATE_CACHE_H
#define CORE_STATE_CACHE_H

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "core/state/absent.h"
#include "core/state/quota_filter.h"

enum {
    CACHE_LOANS_BYTES = 1 << 20, /* for the nodes that walks read between two trims */
    CACHE_LOAN_BYTES_MAX = 2048, /* a larger value is worth keeping */
};

struct cache_cell;

struct cache {
    size_t bytes_max;
    size_t bytes; /* keys, values and what keeping them costs */
    size_t count;
    struct cache_cell **table;
    size_t table_size; /* a power of 2, fixed */
    size_t buckets;    /* in use, from the start of the table */
    size_t mask;       /* covers the index of the last one */
    struct list clock; /* the next to be looked at first */
    uint8_t *loans;    /* of cache_lend() */
    size_t loans_bytes;
    struct absent absent;
    struct quota_filter quota_filter;
};

void cache_init(struct cache *c, size_t bytes_max);
void cache_fini(struct cache *c);

/* Borrowed until cache_put() or cache_renew() of that key, or cache_trim(). */
bool cache_get(struct cache *c, struct bytes key, uint64_t hash, struct bytes *value);
/* Copies. Returns the value as the cache holds it. */
struct bytes cache_put(struct cache *c, struct bytes key, uint64_t hash,
                       struct bytes value);
/* Replaces `value` with a copy that lasts only until cache_trim(), and evicts nothing. False: the value
 * is large, or there is no room. */
bool cache_lend(struct cache *c, struct bytes *value);
/* The key has changed; value.ptr NULL = it is gone. What was read before is likely to be
 * read again, so its new value is kept. */
void cache_renew(struct cache *c, struct bytes key, uint64_t hash, struct bytes value);
void cache_trim(struct cache *c);

#endif
