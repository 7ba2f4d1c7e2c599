/* rocks_blocks.h -- ends the blocks of new files so that long keys cannot inflate the index.
 *
 * Internal to core/state. The index has the first and the last key of each block. Small blocks make
 * reads cheap, but with long keys their index would be larger than the data, and too slow to read
 * again after an eviction. RocksDB's C API has only a fixed block size.
 *
 * Invariant B1: a block may grow to BLOCK_BYTES_PER_INDEX_BYTE times the length of those two keys. A
 * block also ends before an entry that does not fit, so the keys in the index take at most twice
 * that share of a file, apart from those of its last block. */
#ifndef CORE_STATE_ROCKS_BLOCKS_H
#define CORE_STATE_ROCKS_BLOCKS_H

#include <rocksdb/c.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { BLOCK_BYTES_PER_INDEX_BYTE = 16 };

/* The block size of `table` becomes the minimum. */
void rocks_blocks_follow_keys(rocksdb_block_based_table_options_t *table);

#ifdef __cplusplus
}
#endif

#endif
