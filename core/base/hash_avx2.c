/* Clang lacks this pragma, and compiles the portable code. */
#if defined(__x86_64__) && !defined(__clang__)
#pragma GCC target("avx2")
#endif

#define XXH_INLINE_ALL
#include "core/base/hash_avx2.h"

#include <xxhash.h>

uint64_t hash_avx2(struct bytes s, uint64_t seed)
{
    return XXH3_64bits_withSeed(s.ptr, s.len, seed);
}
