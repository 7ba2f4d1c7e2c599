/* t_sorted_names.c -- the set of names behind a large ZooKeeper listing stays sorted and
 * complete.
 *
 * Method: random insertions and removals, compared with an array of flags. The set grows
 * over many blocks, becomes empty, and grows again. */
#include "core/base/hash.h"
#include "core/server/clients/zookeeper/sorted_names.h"
#include "tests/lib/tap.h"

enum { NAMES = 3000, STEPS = 12000 };

static struct zk_names set;
static bool present[NAMES];

/* Names sort by their number and differ in length. Valid until the next call. */
static struct bytes name_of(uint64_t number)
{
    static char text[64];

    snprintf(text, sizeof text, "%04u%.*s", (unsigned) number, (int) (number % 29),
             "-----------------------------");
    return bytes_str(text);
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

            if (step % 500 == 0) check_set();
            change(random % NAMES, (random >> 32) % 4 != 0);
        }
        for (uint64_t i = 0; i < NAMES; i++) {
            change((i + NAMES / 2) % NAMES, false);
            if (i % 500 == 0) check_set();
        }
        change(0, false);
        check_set();
    }
    change(7, true);
    zk_names_fini(&set);
    present[7] = false;
    check_set();
}

/* Every change searches one block from its start, so a block must hold few names. */
static void blocks_are_small_and_never_empty(void)
{
    static char text[4096];

    memset(text, '-', sizeof text);
    for (unsigned i = 0; i < NAMES; i++) {
        const unsigned number = i * 7 % NAMES;

        memcpy(text, name_of(number).ptr, 4);
        zk_names_put(&set, bytes_of(text, number % 1000 < 3 ? sizeof text : 4));
    }
    IS(set.count, NAMES);
    for (size_t i = 0; i < set.blocks_count; i++) {
        struct reader r = reader_of(buf_bytes(&set.blocks[i]));
        size_t count = 0;

        for (; reader_left(&r) > 0; count++) (void) jute_bytes(&r);
        OK(count >= 1 && count <= 512);
    }
    zk_names_fini(&set);
}

static struct bytes padded_name(unsigned number, size_t len)
{
    static char text[4096];

    memset(text, '-', len);
    memcpy(text, name_of(number).ptr, 4);
    return bytes_of(text, len);
}

static void check_proportions(void)
{
    size_t memory = 0;

    for (size_t i = 0; i < set.blocks_count; i++) memory += set.blocks[i].cap;
    OK(set.blocks_count <= 2 + set.bytes / 256);
    OK(memory <= 4 * set.bytes + 8192);
    zk_names_fini(&set);
}

static void long_names_do_not_leave_short_ones_in_blocks_of_their_own(void)
{
    zk_names_put(&set, padded_name(0, 4090));
    for (unsigned i = NAMES; i > 0; i--) zk_names_put(&set, padded_name(i, 4));
    check_proportions();
    for (unsigned i = 0; i < NAMES; i++)
        zk_names_put(&set, padded_name(i, i % 16 == 0 ? 4 : 4090));
    for (unsigned i = 0; i < NAMES; i++) zk_names_take_out(&set, padded_name(i, 4090));
    check_proportions();
}

static void long_names_share_their_blocks(void)
{
    enum { COUNT = 3200 };
    struct zk_names names = { 0 };
    char name[600] = "";

    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "%04d", i);
        zk_names_append(&names, bytes_of(name, sizeof name));
    }
    OK(names.blocks_count <= COUNT / 16);
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "%04d", i);
        if (i % 16 != 0) zk_names_take_out(&names, bytes_of(name, sizeof name));
    }
    OK(names.blocks_count <= (size_t) names.count / 4);
    zk_names_fini(&names);
}

int main(void)
{
    TEST(long_names_do_not_leave_short_ones_in_blocks_of_their_own);
    TEST(the_set_has_exactly_the_names_that_were_added_and_not_removed);
    TEST(blocks_are_small_and_never_empty);
    TEST(long_names_share_their_blocks);
    return tap_done();
}
