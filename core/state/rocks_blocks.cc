#include "core/state/rocks_blocks.h"

#include <rocksdb/flush_block_policy.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <memory>

using namespace rocksdb;

/* As in RocksDB's db/c.cc, which no header exposes. */
struct rocksdb_block_based_table_options_t {
    BlockBasedTableOptions rep;
};

namespace
{

/* Only RocksDB's own policy can read the size of the block, so this one delegates to it. */
class Policy : public FlushBlockPolicy
{
  public:
    Policy(const BlockBasedTableOptions &options, const BlockBuilder &block)
        : bytes_min(options.block_size), deviation(options.block_size_deviation),
          block(block)
    {
    }

    bool Update(const Slice &key, const Slice &value) override
    {
        aim_at(std::max(bytes_min, BLOCK_BYTES_PER_INDEX_BYTE * (first_len + last_len)));
        const bool ends_block = by_size->Update(key, value);

        if (ends_block || first_len == 0) first_len = key.size();
        last_len = key.size();
        return ends_block;
    }

  private:
    void aim_at(uint64_t wanted)
    {
        if (wanted == bytes) return;
        bytes = wanted;
        by_size.reset(
            FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(bytes, deviation, block));
    }

    const uint64_t bytes_min;
    const int deviation;
    const BlockBuilder &block;
    std::unique_ptr<FlushBlockPolicy> by_size;
    uint64_t bytes = 0, first_len = 0, last_len = 0;
};

/* It keeps the name of its base, so that the OPTIONS file names nothing that RocksDB does not know. */
class Factory : public FlushBlockBySizePolicyFactory
{
    FlushBlockPolicy *NewFlushBlockPolicy(const BlockBasedTableOptions &options,
                                          const BlockBuilder &block) const override
    {
        return new Policy(options, block);
    }
};

} // namespace

void rocks_blocks_follow_keys(rocksdb_block_based_table_options_t *table)
{
    table->rep.flush_block_policy_factory = std::make_shared<Factory>();
}
