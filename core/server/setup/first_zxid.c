#include "core/server/setup/first_zxid.h"

#include "core/base/hash.h"

enum { TIME_BITS = 34, RANDOM_BITS = 8, HASH_BITS = 22, UNIT_MS = 64 };

static uint64_t low_bits(uint64_t value, unsigned count)
{
    return value & ((UINT64_C(1) << count) - 1);
}

static uint64_t with_hash(uint32_t id, uint64_t front)
{
    return front << HASH_BITS | low_bits(hash_u64(front, id), HASH_BITS);
}

uint64_t first_zxid_incarnation(uint32_t id, int64_t time_ms, uint64_t random)
{
    const int64_t units = (time_ms - FIRST_ZXID_EPOCH_MS) / UNIT_MS;

    if (units <= 0 || units >= INT64_C(1) << TIME_BITS) return random;
    return with_hash(id, (uint64_t) units << RANDOM_BITS | low_bits(random, RANDOM_BITS));
}

uint64_t first_zxid_of(const struct roster *founders)
{
    uint64_t latest = 0;

    for (uint32_t i = 0; i < founders->count; i++) {
        const struct member *m = &founders->at[i];
        const uint64_t front = m->incarnation >> HASH_BITS;

        if (m->incarnation != with_hash(m->id, front)) return 0;
        if (front >> RANDOM_BITS > latest) latest = front >> RANDOM_BITS;
    }
    return latest * UNIT_MS * FIRST_ZXID_PER_MS;
}
