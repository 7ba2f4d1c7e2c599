/* rocks_cache.c -- the size of RocksDB's block cache, which also holds the indexes and filters.
 *
 * The cache would fill any size with data blocks, which Tidelock's own cache makes nearly useless. So
 * it grows only with the indexes and filters. Beyond the limit, RocksDB drops those that were used
 * least recently, and reads them again when it needs them. */
#include "core/state/rocks_inside.h"

#include <stdlib.h>

#include "core/state/rocks_pinning.h"

rocksdb_cache_t *rocks_cache_new(void)
{
    rocksdb_lru_cache_options_t *o = rocksdb_lru_cache_options_create();

    /* Until the first rocks_cache_fit(), so that opening the files evicts no index. */
    rocksdb_lru_cache_options_set_capacity(o, BLOCK_CACHE_BYTES_MAX);
    /* With several shards, a full one evicts indexes although all of them fit in total. */
    rocksdb_lru_cache_options_set_num_shard_bits(o, 0);
    rocksdb_cache_t *cache = rocksdb_cache_create_lru_opts(o);

    rocksdb_lru_cache_options_destroy(o);
    return cache;
}

/* The text has the form "name=1; other name (a remark)=2; ". */
static uint64_t number_of(const char *properties, const char *name)
{
    const char *at = strstr(properties, name);

    if (at != NULL) at = strchr(at, '=');
    return at == NULL ? 0 : strtoull(at + 1, NULL, 10);
}

void rocks_cache_fit(struct rocks *r)
{
    char *totals = rocksdb_property_value(r->db, "rocksdb.aggregated-table-properties");

    if (totals != NULL) { /* otherwise a file is unreadable, which its reader reports */
        r->index_bytes =
            number_of(totals, "index block size") + number_of(totals, "filter block size");
        rocksdb_free(totals);
    }
    const uint64_t bytes = BLOCK_CACHE_DATA_BYTES + r->index_bytes;
    const bool all_fit = bytes <= r->cache_bytes_max;

    rocksdb_cache_set_capacity(r->blocks, all_fit ? bytes : r->cache_bytes_max);
    /* A lookup checks the filter of every file in level 0, which is much faster if it is pinned. But
     * pinned blocks cannot be evicted. */
    rocks_pin_level0(r->options, all_fit);
}
