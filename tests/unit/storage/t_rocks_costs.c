/* t_rocks_costs.c -- the names that users choose cannot multiply the work of RocksDB.
 *
 * Method: RocksDB's own counters for the calling thread, which here reads and writes. */
#include <sys/resource.h>

#include "core/base/os_descriptors.h"
#include "core/state/rocks.h"
#include "tests/lib/storage/state_rig.h"

enum { KEYS_MAX = 20000, PERF_COUNTS = 2 /* kEnableCount */ };

static struct rocks rocks;
static rocksdb_perfcontext_t *counters;
static char keys[KEYS_MAX][32];

static void begin(void)
{
    scratch_wipe(dir);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
}

static void gather(struct bytes key, struct bytes value)
{
    rocks_gather(&rocks, &(struct kv_change){ .key = key, .value = value });
}

/* Each `period` keys, one is stored instead, and so ends a stretch of deletions. */
static void delete_many(const char *prefix, int count, int period)
{
    for (int i = 0; i < count; i++) {
        snprintf(keys[i], sizeof keys[i], "%s%06d", prefix, i);
        gather(bytes_str(keys[i]),
               i % period == period - 1 ? BYTES_LIT("") : (struct bytes){ 0 });
    }
    OK(rocks_write(&rocks));
}

static void a_write_does_not_pass_old_tombstones_for_each_of_its_deletions(void)
{
    enum { DELETED = 6400 };

    for (int period = 100; period <= 10000; period *= 100) {
        begin();
        gather(BYTES_LIT("t2999999"), BYTES_LIT("keeps the tombstones from being dropped"));
        OK(rocks_write(&rocks));
        delete_many("t2", KEYS_MAX, KEYS_MAX + 1);
        rocksdb_perfcontext_reset(counters);
        delete_many("t1", DELETED, period);
        OK(rocksdb_perfcontext_metric(counters, rocksdb_internal_delete_skipped_count) <
           DELETED);
        rocks_close(&rocks);
    }
}

/* As in the index of expiries: the entries are gone before they reach the lowest file. */
static void tombstones_within_the_range_of_a_lower_file_are_compacted(void)
{
    begin();
    gather(BYTES_LIT("m"), BYTES_LIT(""));
    gather(BYTES_LIT("w"), BYTES_LIT(""));
    OK(rocks_write(&rocks));
    delete_many("t1", KEYS_MAX, KEYS_MAX + 1);
    delete_many("t2", KEYS_MAX, KEYS_MAX + 1);
    IS(rocks_marks(&rocks), 2 * KEYS_MAX);
    rocks_compactor(&rocks, 100, 16);
    IS(rocks_marks(&rocks), 0);
    rocks_close(&rocks);
}

static void count_cell(void *ctx, struct bytes key, struct bytes value)
{
    int *next = ctx;

    snprintf(keys[0], sizeof keys[0], "t%06d", *next);
    OK(bytes_equal(key, bytes_str(keys[0])) && value.ptr != NULL);
    *next += next[1];
}

/* The periods place a remaining key at each position around the one where RocksDB gives up. */
static void a_scan_pauses_among_deleted_keys_and_misses_no_other(void)
{
    enum { COUNT = 3000 };

    for (int period = 62; period <= 1000; period += period < 68 ? 1 : 900) {
        int next[] = { period - 1, period };
        struct buf cursor = { 0 };
        bool ended = false;

        begin();
        delete_many("t", COUNT, 1);
        delete_many("t", COUNT, period);
        for (int chunks = 0; !ended && chunks < COUNT; chunks++) {
            struct rocks_scan chunk = {
                .cursor = &cursor, .bytes_max = SIZE_MAX, .each = count_cell, .ctx = next
            };

            rocksdb_perfcontext_reset(counters);
            ended = rocks_scan(&rocks, &chunk);
            if (period > 100)
                OK(rocksdb_perfcontext_metric(counters,
                                              rocksdb_internal_delete_skipped_count) < 200);
        }
        OK(ended);
        IS(next[0], (COUNT / period + 1) * period - 1);
        buf_fini(&cursor);
        rocks_close(&rocks);
    }
}

/* A lookup that the Bloom filter lets pass reads any block whose range contains its key. */
static void the_shortest_tombstone_shares_no_block_with_a_large_value(void)
{
    static const uint8_t large[900000];
    struct bytes value;

    begin();
    gather(BYTES_LIT("n/\0a"), BYTES_LIT("old"));
    OK(rocks_write(&rocks));
    gather(BYTES_LIT("n/\0a"), (struct bytes){ 0 });
    gather(BYTES_LIT("n/\0z"), bytes_of(large, sizeof large));
    OK(rocks_write(&rocks));
    rocks_close(&rocks); /* to empty the cache */
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
    rocksdb_perfcontext_reset(counters);
    OK(rocks_get(&rocks, BYTES_LIT("n/\0a"), &value) == NULL);
    const uint64_t bytes = rocksdb_perfcontext_metric(counters, rocksdb_block_read_byte);

    OK(bytes > 0 && bytes < sizeof large / 10);
    rocks_close(&rocks);
}

static void set_descriptor_limit(rlim_t count)
{
    struct rlimit limit;

    IS(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = count < limit.rlim_max ? count : limit.rlim_max;
    IS(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static uint64_t blocks_read_for_last_children(int directories)
{
    struct bytes value;

    rocksdb_perfcontext_reset(counters);
    for (int i = 0; i < directories; i++) {
        snprintf(keys[0], sizeof keys[0], "n/%03d%c499", i, '\0');
        rocksdb_pinnableslice_destroy(rocks_get(&rocks, bytes_of(keys[0], 9), &value));
        OK(value.ptr != NULL);
    }
    return rocksdb_perfcontext_metric(counters, rocksdb_block_read_count);
}

/* Opening a file reads its whole index, which long paths make as large as its data. Each directory
 * here has its own file. */
static void a_lookup_opens_no_file_even_after_a_restart(void)
{
    enum { DIRECTORIES = 14, CHILDREN = SORTED_STRETCH_MIN };

    set_descriptor_limit(20000);
    const int writes = ((int) os_descriptor_shares().database_files - 30) / DIRECTORIES;

    printf("# %d files\n", writes * DIRECTORIES);
    begin();
    for (int write = 0; write < writes; write++) {
        for (int i = 0; i < DIRECTORIES * CHILDREN; i++) {
            snprintf(keys[i], sizeof keys[i], "n/%03d%c%03d",
                     write * DIRECTORIES + i / CHILDREN, '\0', i % CHILDREN);
            rocks_gather(&rocks, &(struct kv_change){ .key = bytes_of(keys[i], 9),
                                                      .value = BYTES_LIT(""),
                                                      .is_new = true });
        }
        OK(rocks_write(&rocks));
    }
    IS(blocks_read_for_last_children(writes * DIRECTORIES), writes * DIRECTORIES);
    rocks_close(&rocks);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
    IS(blocks_read_for_last_children(writes * DIRECTORIES), writes * DIRECTORIES);
    rocks_close(&rocks);
}

static void the_database_and_the_connections_never_take_all_descriptors(void)
{
    for (uint32_t limit = 256; limit <= 4096; limit++) {
        set_descriptor_limit(limit);
        const struct descriptor_shares shares = os_descriptor_shares();

        OK(shares.connections + shares.database_files + 64 <= limit);
    }
}

int main(void)
{
    if (!rig_begin("t_rocks_costs")) return 1;
    rocksdb_set_perf_level(PERF_COUNTS);
    counters = rocksdb_perfcontext_create();
    TEST(a_write_does_not_pass_old_tombstones_for_each_of_its_deletions);
    TEST(tombstones_within_the_range_of_a_lower_file_are_compacted);
    TEST(a_scan_pauses_among_deleted_keys_and_misses_no_other);
    TEST(the_shortest_tombstone_shares_no_block_with_a_large_value);
    TEST(a_lookup_opens_no_file_even_after_a_restart);
    TEST(the_database_and_the_connections_never_take_all_descriptors);
    rocksdb_perfcontext_destroy(counters);
    rig_end();
    return tap_done();
}
