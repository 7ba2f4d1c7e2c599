/* rocks_blocks.c -- enlarges the blocks of new files as the indexes grow.
 *
 * RocksDB keeps two keys of each block in memory. Small blocks make reads cheap, but with long keys
 * their index is larger than the data. */
#include "core/state/rocks_inside.h"

#include <stdio.h>

#include "core/base/log.h"

enum {
    BLOCK_BYTES_MAX =
        64 << 10, /* the index of the longest keys is then an eighth of the data */
    DOUBLING_INDEX_BYTES = 32 << 20, /* each such amount of indexes doubles the size */
};

uint64_t rocks_index_bytes(const struct rocks *r)
{
    uint64_t bytes = 0;

    (void) rocksdb_property_int(r->db, "rocksdb.estimate-table-readers-mem", &bytes);
    return bytes;
}

static size_t block_bytes_for(uint64_t index_bytes)
{
    size_t bytes = BLOCK_BYTES_MIN;

    for (uint64_t i = index_bytes / DOUBLING_INDEX_BYTES; i > 0 && bytes < BLOCK_BYTES_MAX;
         i--)
        bytes *= 2;
    return bytes;
}

/* Flushes and a reopened database take the size from `options`, and compactions from the open
 * database. Reopening therefore also completes a change that has failed. */
bool rocks_fit_blocks(struct rocks *r)
{
    size_t bytes = block_bytes_for(rocks_index_bytes(r));
    char text[64], *error = NULL;

    if (bytes > r->block_bytes_most) r->block_bytes_most = bytes;
    /* With smaller blocks, the output of a compaction could outgrow its input and the reserve. */
    if (rocks_is_short(r) || reclaim_phase(&r->reclaim) != RECLAIM_IDLE)
        bytes = r->block_bytes_most;
    if (bytes == r->block_bytes) return true;
    r->block_bytes = bytes;
    snprintf(text, sizeof text, "block_based_table_factory={block_size=%zu}", bytes);
    rocks_set_by_name(r->options, text);
    snprintf(text, sizeof text, "%zu", bytes);
    rocksdb_set_options(r->db, 1, (const char *[]){ "table_factory.block_size" },
                        (const char *[]){ text }, &error);
    if (error == NULL) return true;
    log_line(LOG_WARN, "state",
             "msg=\"cannot change the block size of the state database; reopening it\" "
             "error=\"%s\"",
             error);
    rocksdb_free(error);
    atomic_store(&r->phase, ROCKS_BROKEN);
    return false;
}
