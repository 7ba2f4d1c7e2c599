#include "core/state/rocks_stopped_key.h"

#include <rocksdb/iterator.h>

#include <cstdlib>
#include <string>

/* As in RocksDB's db/c.cc, which no header exposes. */
struct rocksdb_iterator_t {
    rocksdb::Iterator *rep;
};

char *rocks_stopped_key_dup(rocksdb_iterator_t *iterator, size_t *len)
{
    std::string key;

    if (!iterator->rep->GetProperty("rocksdb.iterator.internal-key", &key).ok())
        return nullptr;
    char *copy = static_cast<char *>(std::malloc(key.size() + 1));

    if (copy != nullptr) *len = key.copy(copy, key.size());
    return copy;
}
