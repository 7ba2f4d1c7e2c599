/* hash_avx2.h -- hash_bytes() compiled for AVX2, which is faster for long inputs and gives the
 * same result. Internal to hash.c. */
#ifndef CORE_BASE_HASH_AVX2_H
#define CORE_BASE_HASH_AVX2_H

#include "core/base/bytes.h"

enum { HASH_AVX2_BYTES_MIN = 512 };

static inline bool hash_avx2_is_supported(void)
{
#ifdef __x86_64__
    return __builtin_cpu_supports("avx2");
#else
    return false;
#endif
}

uint64_t hash_avx2(struct bytes s, uint64_t seed);

#endif
