/* t_hash_long.c -- stored checksums and digests do not depend on the processor. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "core/base/hash.h"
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

int main(void)
{
    TEST(every_length_and_alignment_has_the_hash_of_the_portable_code);
    return tap_done();
}
