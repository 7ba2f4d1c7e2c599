#include "core/state/rocks_pinning.h"

#include <rocksdb/options.h>
#include <rocksdb/table.h>

/* As in RocksDB's db/c.cc, which no header exposes. */
struct rocksdb_options_t {
    rocksdb::Options rep;
};

/* The database shares the table factory with `options`. A file that another thread opens meanwhile
 * may get either value. */
void rocks_pin_level0(rocksdb_options_t *options, bool pins)
{
    auto *table = options->rep.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();

    __atomic_store_n(&table->pin_l0_filter_and_index_blocks_in_cache, pins,
                     __ATOMIC_RELAXED);
}
