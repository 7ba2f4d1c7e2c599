/* t_rocks_blocks.c -- long keys cannot make the indexes in memory as large as the data.
 *
 * Method: RocksDB's estimate of that memory is raised by `pretended`, so that little data is enough. */
#include <stdio.h>
#include <sys/stat.h>

#include "core/state/rocks_inside.h"
#include "tests/lib/storage/state_rig.h"

enum { KEYS = 1000, KEY_BYTES = 4000, DATA_BYTES = KEYS * KEY_BYTES, MUCH = 200 << 20 };

static struct rocks rocks;
static uint64_t pretended;
static char keys[KEYS][KEY_BYTES];

int __real_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value);
int __wrap_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value);
int __wrap_rocksdb_property_int(rocksdb_t *db, const char *name, uint64_t *value)
{
    const int code = __real_rocksdb_property_int(db, name, value);

    if (code == 0 && strcmp(name, "rocksdb.estimate-table-readers-mem") == 0)
        *value += pretended;
    return code;
}

static bool indexes_are_small(void)
{
    const uint64_t bytes = rocks_index_bytes(&rocks) - pretended;

    OK(bytes > 0);
    return bytes < DATA_BYTES / 6;
}

static void begin(uint64_t index_bytes)
{
    pretended = index_bytes;
    scratch_wipe(dir);
    IS(mkdir(dir, 0700), 0);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
}

static struct bytes key_of(int i)
{
    snprintf(keys[i], KEY_BYTES, "n%04d", i);
    return bytes_of(keys[i], KEY_BYTES);
}

static void write_keys(void)
{
    for (int i = 0; i < KEYS; i++)
        rocks_gather(&rocks,
                     &(struct kv_change){ .key = key_of(i), .value = BYTES_LIT("v") });
    rocks_look(&rocks);
    OK(rocks_write(&rocks));
}

static void rewrite_all_files(void)
{
    rocksdb_compactoptions_t *how = rocksdb_compactoptions_create();

    rocks_look(&rocks);
    IS(atomic_load(&rocks.phase), ROCKS_SOUND);
    rocksdb_compactoptions_set_bottommost_level_compaction(how, 2); /* kForce */
    rocksdb_compact_range_opt(rocks.db, how, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(how);
}

static void flushes_write_larger_blocks_while_the_indexes_are_large(void)
{
    begin(MUCH);
    write_keys();
    OK(indexes_are_small());
    rocks_close(&rocks);
}

static void compactions_follow_the_indexes_in_both_directions(void)
{
    begin(0);
    write_keys();
    OK(!indexes_are_small());
    pretended = MUCH;
    rewrite_all_files();
    OK(indexes_are_small());
    pretended = 0;
    rewrite_all_files();
    OK(!indexes_are_small());
    rocks_close(&rocks);
}

static void a_reclaim_does_not_enlarge_the_indexes(void)
{
    begin(MUCH);
    write_keys();
    pretended = 0;
    rocks_look(&rocks);
    atomic_store(&rocks.reclaim.phase, RECLAIM_RUNNING);
    rewrite_all_files();
    OK(indexes_are_small());
    rocks_close(&rocks);
}

static void a_reopened_database_keeps_the_size(void)
{
    begin(0);
    write_keys();
    pretended = MUCH;
    rocks_look(&rocks);
    atomic_store(&rocks.phase, ROCKS_ASKS);
    rocks_mend(&rocks);
    rewrite_all_files();
    OK(indexes_are_small());
    rocks_close(&rocks);
}

static void a_received_snapshot_gets_larger_blocks_too(void)
{
    struct buf cells = { 0 };

    begin(MUCH);
    for (int i = 0; i < KEYS; i++) {
        buf_put_bytes(&cells, key_of(i));
        buf_put_bytes(&cells, BYTES_LIT("v"));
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
    TEST(flushes_write_larger_blocks_while_the_indexes_are_large);
    TEST(compactions_follow_the_indexes_in_both_directions);
    TEST(a_reclaim_does_not_enlarge_the_indexes);
    TEST(a_reopened_database_keeps_the_size);
    TEST(a_received_snapshot_gets_larger_blocks_too);
    rig_end();
    return tap_done();
}
