/* rocks_pinning.h -- a setting that RocksDB's C API cannot change once the database is open. Internal
 * to core/state. */
#ifndef CORE_STATE_ROCKS_PINNING_H
#define CORE_STATE_ROCKS_PINNING_H

#include <rocksdb/c.h>
#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Whether files of level 0 pin their index and filter in the block cache. A file reads the setting
 * when it is opened, and keeps its pins until it is closed, even if it moves to another level. */
void rocks_pin_level0(rocksdb_options_t *options, bool pins);

#ifdef __cplusplus
}
#endif

#endif
