/* t_hash_long.c -- stored checksums and digests do not depend on the processor, and clients
 * cannot make the keys of a table collide. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "core/base/hash.h"
#include "core/kv/kv.h"
#include "core/watch/watch_inside.h"
#include "tests/lib/tap.h"

static void every_length_and_alignment_has_the_hash_of_the_portable_code(void)
{
    static uint8_t data[5000];

    for (size_t i = 0; i < sizeof data; i++) data[i] = (uint8_t) hash_u64(i, 1);
    for (size_t skip = 0; skip < sizeof data; skip++) {
        const struct bytes s = bytes_of(data + skip, sizeof data - skip);

        OK(hash_bytes(s, 0) == XXH3_64bits(s.ptr, s.len));
        OK(hash_bytes(s, ~skip) == XXH3_64bits_withSeed(s.ptr, s.len, ~skip));
    }
}

enum { NAME_BYTES = 960 };

/* XXH3 combines these two words with secret words that often differ in the same bits as they do.
 * It then makes no difference which of them has the further bit. */
static struct bytes colliding_name(uint8_t room[1 + NAME_BYTES], bool is_second)
{
    const uint64_t word = UINT64_C(0x4444444450505030), bit = UINT64_C(1) << 37;

    memset(room, 'x', 1 + NAME_BYTES);
    room[0] = '/';
    put_u64(room + 1 + 25 * 8, word | (is_second ? bit : 0));
    put_u64(room + 1 + 105 * 8, (word ^ 0x030a2841) | (is_second ? 0 : bit));
    return bytes_of(room, 1 + NAME_BYTES);
}

static void names_that_collide_under_many_seeds_do_not_collide_in_tables(void)
{
    uint8_t rooms[2][1 + NAME_BYTES];
    const struct bytes a = colliding_name(rooms[0], false),
                       b = colliding_name(rooms[1], true);
    int plain = 0, nodes = 0, watches = 0;

    for (uint64_t i = 0; i < 20000; i++) {
        const struct watch_table table = { .seed = hash_u64(i, 1) };

        plain += hash_bytes(bytes_of(a.ptr + 1, NAME_BYTES), table.seed) ==
                 hash_bytes(bytes_of(b.ptr + 1, NAME_BYTES), table.seed);
        nodes += kv_hash(a, table.seed) == kv_hash(b, table.seed);
        watches += watch_hash_path(&table, a, true) == watch_hash_path(&table, b, true);
        watches += watch_hash_path(&table, a, false) == watch_hash_path(&table, b, false);
    }
    OK(plain > 20);
    IS(nodes, 0);
    IS(watches, 0);
}

/* The records of lock delays store it. */
static void the_keyed_hash_does_not_change(void)
{
    uint8_t room[1 + NAME_BYTES];

    OK(hash_keyed(BYTES_LIT("/a"), 7) == XXH3_64bits_withSeed("/a", 2, 7));
    IS(hash_keyed(colliding_name(room, false), 7) >> 1, 702157026664486787);
}

int main(void)
{
    TEST(names_that_collide_under_many_seeds_do_not_collide_in_tables);
    TEST(the_keyed_hash_does_not_change);
    TEST(every_length_and_alignment_has_the_hash_of_the_portable_code);
    return tap_done();
}
