/* t_sorted_names.c -- the set of names behind a large ZooKeeper listing stays sorted and
 * complete.
 *
 * Method: random insertions and removals, compared with an array of flags. The set grows
 * over many blocks, becomes empty, and grows again. */
#include "core/base/hash.h"
#include "core/server/clients/zookeeper/sorted_names.h"
#include "tests/lib/tap.h"

enum { NAMES = 60000, STEPS = 120000 };

static struct zk_names set;
static bool present[NAMES];

/* Names sort by their number and differ in length. Valid until the next call. */
static struct bytes name_of(uint64_t number)
{
    static char text[ZK_SHORT_NAME_BYTES_MAX + 32];
    const size_t len =
        5 + number % 29 + (number % 7 < 2 ? ZK_SHORT_NAME_BYTES_MAX - 10 : 0);

    memset(text, '-', sizeof text);
    snprintf(text, sizeof text, "%05u", (unsigned) number);
    text[5] = '-';
    return bytes_of(text, len);
}

static void check_set(void)
{
    struct buf got = { 0 }, expected = { 0 };
    int count = 0;

    for (uint64_t i = 0; i < NAMES; i++) {
        if (present[i]) jute_put_bytes(&expected, name_of(i));
        count += present[i];
    }
    zk_names_copy(&set, &got);
    OK(bytes_equal(buf_bytes(&got), buf_bytes(&expected)));
    IS(set.count, count);
    IS(set.bytes, expected.len);
    buf_fini(&got);
    buf_fini(&expected);
}

static void change(uint64_t number, bool add)
{
    (add ? zk_names_put : zk_names_take_out)(&set, name_of(number));
    present[number] = add;
}

static void the_set_has_exactly_the_names_that_were_added_and_not_removed(void)
{
    const uint64_t seed = tap_seed(1);

    for (uint64_t i = 1; i < NAMES; i += 3) {
        zk_names_append(&set, name_of(i));
        present[i] = true;
    }
    for (uint64_t round = 0; round < 2; round++) {
        for (uint64_t step = 0; step < STEPS; step++) {
            const uint64_t random = hash_u64(round * STEPS + step, seed);

            if (step % 5000 == 0) check_set();
            change(random % NAMES, (random >> 32) % 4 != 0);
        }
        for (uint64_t i = 0; i < NAMES; i++) {
            change((i + NAMES / 2) % NAMES, false);
            if (i % 5000 == 0) check_set();
        }
        change(0, false);
        check_set();
    }
    change(7, true);
    zk_names_fini(&set);
    present[7] = false;
    check_set();
}

static void check_blocks(const struct zk_name_blocks *n, size_t len_min, size_t len_max)
{
    OK(n->blocks_count > 0 && n->blocks_count <= ZK_RUN_BLOCKS_MAX);
    for (size_t i = 0; i < n->blocks_count; i++) {
        struct reader r = reader_of(buf_bytes(&n->blocks[i]));
        size_t count = 0;

        for (; reader_left(&r) > 0; count++) {
            const size_t len = jute_bytes(&r).len;

            OK(len >= len_min && len <= len_max);
        }
        OK(count >= 1 && count <= 512);
    }
}

static void check_runs(void)
{
    for (size_t i = 0; i < set.short_names.runs_count; i++)
        check_blocks(&set.short_names.runs[i], 0, ZK_SHORT_NAME_BYTES_MAX);
    for (size_t i = 0; i < set.long_names.runs_count; i++)
        check_blocks(&set.long_names.runs[i], ZK_SHORT_NAME_BYTES_MAX + 1, SIZE_MAX);
}

static size_t count_blocks(const struct zk_name_runs *all, size_t *memory)
{
    size_t count = 0;

    for (size_t run = 0; run < all->runs_count; run++) {
        for (size_t i = 0; i < all->runs[run].blocks_count; i++, count++)
            *memory += all->runs[run].blocks[i].cap;
    }
    return count;
}

/* Every change searches one block from its start, so a block must hold few names. */
static void blocks_are_small_never_empty_and_have_short_or_long_names(void)
{
    static char text[4096];

    memset(text, '-', sizeof text);
    for (unsigned i = 0; i < NAMES; i++) {
        const unsigned number = i * 7 % NAMES;

        memcpy(text, name_of(number).ptr, 5);
        zk_names_put(&set, bytes_of(text, number % 1000 < 3 ? sizeof text : 5));
    }
    IS(set.count, NAMES);
    OK(set.short_names.runs_count > 0 && set.long_names.runs_count > 0);
    check_runs();
    zk_names_fini(&set);
}

/* Adding or removing a block moves the other blocks of its run. */
static void runs_stay_short_however_the_set_grows(void)
{
    for (int appends = 0; appends <= 1; appends++) {
        for (uint64_t i = 0; i < NAMES; i++) {
            (appends ? zk_names_append
                     : zk_names_put)(&set, name_of(appends ? i : NAMES - 1 - i));
            present[i] = true;
        }
        OK(set.short_names.runs_count > 2 && set.long_names.runs_count > 2);
        check_runs();
        check_set();
        for (uint64_t i = 0; i < NAMES; i++) change(i, i % 10000 == 0);
        check_runs();
        check_set();
        zk_names_fini(&set);
    }
}

static struct bytes padded_name(unsigned number, size_t len)
{
    static char text[4096];

    memset(text, '-', len);
    memcpy(text, name_of(number).ptr, 5);
    return bytes_of(text, len);
}

static void check_proportions(void)
{
    size_t memory = 0;

    OK(count_blocks(&set.short_names, &memory) + count_blocks(&set.long_names, &memory) <=
       2 + set.bytes / 256);
    OK(memory <= 4 * set.bytes + 8192);
    zk_names_fini(&set);
}

static void long_names_do_not_leave_short_ones_in_blocks_of_their_own(void)
{
    zk_names_put(&set, padded_name(0, 4090));
    for (unsigned i = NAMES; i > 0; i--) zk_names_put(&set, padded_name(i, 5));
    check_proportions();
    for (unsigned i = 0; i < NAMES; i++)
        zk_names_put(&set, padded_name(i, i % 16 == 0 ? 5 : 4090));
    for (unsigned i = 0; i < NAMES; i++) zk_names_take_out(&set, padded_name(i, 4090));
    check_proportions();
}

static void long_names_share_their_blocks(void)
{
    enum { COUNT = 3200 };
    struct zk_names names = { 0 };
    char name[600] = "";
    size_t memory = 0;

    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "%04d", i);
        zk_names_append(&names, bytes_of(name, sizeof name));
    }
    OK(count_blocks(&names.long_names, &memory) <= COUNT / 16);
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "%04d", i);
        if (i % 16 != 0) zk_names_take_out(&names, bytes_of(name, sizeof name));
    }
    OK(count_blocks(&names.long_names, &memory) <= (size_t) names.count / 4);
    zk_names_fini(&names);
}

static size_t comparisons;

int __real_memcmp(const void *a, const void *b, size_t len);

int __wrap_memcmp(const void *a, const void *b, size_t len)
{
    comparisons++;
    return __real_memcmp(a, b, len);
}

static void a_copy_compares_each_name_only_a_few_times(void)
{
    enum { SHORT = 50, LONG = 2000 };
    struct buf got = { 0 };

    for (unsigned i = 0; i < SHORT + LONG; i++)
        zk_names_append(&set, padded_name(i, i < SHORT ? 5 : 300));
    comparisons = 0;
    zk_names_copy(&set, &got);
    IS(got.len, set.bytes);
    OK(comparisons > 0 && comparisons <= 3 * (SHORT + LONG));
    buf_fini(&got);
    zk_names_fini(&set);
}

int main(void)
{
    TEST(long_names_do_not_leave_short_ones_in_blocks_of_their_own);
    TEST(the_set_has_exactly_the_names_that_were_added_and_not_removed);
    TEST(blocks_are_small_never_empty_and_have_short_or_long_names);
    TEST(runs_stay_short_however_the_set_grows);
    TEST(long_names_share_their_blocks);
    TEST(a_copy_compares_each_name_only_a_few_times);
    return tap_done();
}
