/* rocks_stopped_key.h -- a function that RocksDB's C API lacks. Internal to core/state. */
#ifndef CORE_STATE_ROCKS_STOPPED_KEY_H
#define CORE_STATE_ROCKS_STOPPED_KEY_H

#include <rocksdb/c.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The key at which an iterator gave up after max_skippable_internal_keys, or NULL if RocksDB
 * cannot tell. The caller frees it. */
char *rocks_stopped_key_dup(rocksdb_iterator_t *iterator, size_t *len);

#ifdef __cplusplus
}
#endif

#endif
