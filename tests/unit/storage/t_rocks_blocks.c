/* t_rocks_blocks.c -- whatever the keys, RocksDB's indexes and filters take a limited amount of memory.
 *
 * Method: RocksDB's own counters. The limit of the cache is lowered, so that little data exceeds it. */
#include <stdio.h>
#include <sys/stat.h>

#include "core/state/rocks_blocks.h"
#include "core/state/rocks_inside.h"
#include "tests/lib/storage/state_rig.h"

enum {
    KEYS = 1000, /* of one file */
    KEY_BYTES = 4000,
    FILES = 16,
    READER_BYTES_MAX = 8 << 10, /* of an open file, outside the cache */
    PERF_COUNTS = 2,            /* kEnableCount */
};

/* Of the keys, in turn. `shared`: they differ only at their ends, which data blocks compress. */
struct shape {
    size_t key_bytes[2], value_bytes[2];
    bool shared;
};

static const struct shape long_keys = { { KEY_BYTES, KEY_BYTES }, { 1, 1 }, false };
static struct rocks rocks;
static char keys[KEYS][KEY_BYTES];

static uint64_t property(const char *name)
{
    uint64_t value = 0;

    IS(rocksdb_property_int(rocks.db, name, &value), 0);
    return value;
}

static uint64_t memory_bytes(void)
{
    return property("rocksdb.estimate-table-readers-mem") +
           property("rocksdb.block-cache-usage");
}

static void begin(void)
{
    scratch_wipe(dir);
    IS(mkdir(dir, 0700), 0);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
}

/* All files overlap, so most stay in level 0. They are too few to start a compaction. */
static struct bytes key_of(const struct shape *shape, int file, int i)
{
    const size_t len = shape->key_bytes[i % 2];

    memset(keys[i], 'n', len);
    snprintf(keys[i] + (shape->shared ? len - 12 : 1), 12, "%04d%02d", i % KEYS,
             file % 100);
    return bytes_of(keys[i], len);
}

static struct bytes value_of(const struct shape *shape, int i)
{
    static const uint8_t zeros[200000];

    return bytes_of(zeros, shape->value_bytes[i % 2]);
}

static void write_file(const struct shape *shape, int file, int count)
{
    for (int i = 0; i < count; i++)
        rocks_gather(&rocks, &(struct kv_change){ .key = key_of(shape, file, i),
                                                  .value = value_of(shape, i) });
    OK(rocks_write(&rocks));
}

static void read_key(int file, int i)
{
    OK(rocks_touch(&rocks, key_of(&long_keys, file, i)) == 1);
}

static void rewrite_all_files(void)
{
    rocksdb_compactoptions_t *how = rocksdb_compactoptions_create();

    rocksdb_compactoptions_set_bottommost_level_compaction(how, 2); /* kForce */
    rocksdb_compact_range_opt(rocks.db, how, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(how);
}

static bool indexes_are_small(void)
{
    rocks_cache_fit(&rocks);
    OK(rocks.index_bytes > 0);
    return rocks.index_bytes <
           2 * property("rocksdb.live-sst-files-size") / BLOCK_BYTES_PER_INDEX_BYTE;
}

static void the_memory_stays_limited_when_the_indexes_exceed_it(void)
{
    enum { LIMIT_BYTES = 1 << 20 };

    begin();
    rocks.cache_bytes_max = LIMIT_BYTES;
    for (int file = 0; file < FILES; file++) write_file(&long_keys, file, KEYS);
    OK(rocks.index_bytes > 3 * LIMIT_BYTES);
    for (int i = 0; i < KEYS; i += 100) {
        for (int file = 0; file < FILES; file++) read_key(file, i);
        OK(memory_bytes() <= LIMIT_BYTES + FILES * READER_BYTES_MAX);
    }
    rocks_close(&rocks);
}

static void level0_is_pinned_while_all_indexes_fit(void)
{
    begin();
    for (int file = 0; file < FILES; file++) write_file(&long_keys, file, KEYS);
    OK(property("rocksdb.block-cache-pinned-usage") > rocks.index_bytes / 2);
    rocks_close(&rocks);
}

static void data_blocks_neither_enlarge_the_cache_nor_evict_indexes_in_use(void)
{
    rocksdb_perfcontext_t *counters = rocksdb_perfcontext_create();

    begin();
    for (int file = 0; file < FILES; file++) write_file(&long_keys, file, KEYS);
    rocks_close(&rocks);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
    for (int file = 0; file < FILES; file++) read_key(file, 0);
    rocksdb_perfcontext_reset(counters);
    for (int i = 100; i < KEYS; i += 100)
        for (int file = 0; file < FILES; file++) read_key(file, i);
    IS(rocksdb_perfcontext_metric(counters, rocksdb_block_read_count), 9 * FILES);
    OK(memory_bytes() <=
       BLOCK_CACHE_DATA_BYTES + rocks.index_bytes + FILES * READER_BYTES_MAX);
    rocksdb_perfcontext_destroy(counters);
    rocks_close(&rocks);
}

static void flushes_and_compactions_write_small_indexes_for_any_keys(void)
{
    static const struct shape shapes[] = {
        { { KEY_BYTES, KEY_BYTES }, { 1, 1 }, false },
        { { KEY_BYTES, KEY_BYTES }, { 1, 1 }, true },
        { { 1000, 1000 }, { 1, 1 }, true },
        { { KEY_BYTES, 20 }, { 1, 3000 }, false },
        { { KEY_BYTES, KEY_BYTES }, { 100, 140000 }, false },
    };

    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) {
        begin();
        write_file(&shapes[i], 0, shapes[i].value_bytes[1] > KEY_BYTES ? KEYS / 10 : KEYS);
        OK(indexes_are_small());
        atomic_store(&rocks.phase, ROCKS_ASKS); /* a reopened database keeps the rule */
        rocks_mend(&rocks);
        rewrite_all_files();
        OK(indexes_are_small());
        rocks_close(&rocks);
    }
}

static void a_received_snapshot_gets_small_indexes_too(void)
{
    struct buf cells = { 0 };

    begin();
    for (int i = 0; i < KEYS; i++) {
        buf_put_bytes(&cells, key_of(&long_keys, 0, i));
        buf_put_bytes(&cells, value_of(&long_keys, i));
    }
    IS(rocks_put_cells(&rocks, buf_bytes(&cells), why, sizeof why), 0);
    IS(rocks_try_flush(&rocks, why, sizeof why), 0);
    OK(indexes_are_small());
    rocks_close(&rocks);
    buf_fini(&cells);
}

int main(void)
{
    if (!rig_begin("t_rocks_blocks")) return 1;
    rocksdb_set_perf_level(PERF_COUNTS);
    TEST(the_memory_stays_limited_when_the_indexes_exceed_it);
    TEST(level0_is_pinned_while_all_indexes_fit);
    TEST(data_blocks_neither_enlarge_the_cache_nor_evict_indexes_in_use);
    TEST(flushes_and_compactions_write_small_indexes_for_any_keys);
    TEST(a_received_snapshot_gets_small_indexes_too);
    rig_end();
    return tap_done();
}
