/* packer.h -- writes MessagePack values at a cursor (core/base/cursor.h).
 *
 * A number counts as one field of cursor_begin(). The shortest form is used, as in rpc.h. */
#ifndef CORE_RPC_PACKER_H
#define CORE_RPC_PACKER_H

#include <assert.h>

#include "core/base/cursor.h"

enum { PACKED_NAME_BYTES_MAX = 32 };

static_assert(UINT_BYTES_MAX >= 9, "a cursor's field has room for any packed number");

/* A format byte and the low `width` bytes of `v`. It always writes 9 bytes. */
static inline uint8_t *packer_sized(uint8_t *at, uint8_t format, uint64_t v, unsigned width)
{
    const uint64_t swapped = __builtin_bswap64(v << (64 - 8 * width));

    at[0] = format;
    put_u64(at + 1, swapped);
    return at + 1 + width;
}

static inline uint8_t *packer_uint(uint8_t *at, uint64_t v)
{
    if (v < 0x80) {
        *at = (uint8_t) v;
        return at + 1;
    }
    if (v > UINT32_MAX) return packer_sized(at, 0xcf, v, 8);
    if (v > UINT16_MAX) return packer_sized(at, 0xce, v, 4);
    return v > UINT8_MAX ? packer_sized(at, 0xcd, v, 2) : packer_sized(at, 0xcc, v, 1);
}

static inline uint8_t *packer_int(uint8_t *at, int64_t v)
{
    if (v >= 0) return packer_uint(at, (uint64_t) v);
    if (v >= -32) {
        *at = (uint8_t) v;
        return at + 1;
    }
    if (v < INT32_MIN) return packer_sized(at, 0xd3, (uint64_t) v, 8);
    if (v < INT16_MIN) return packer_sized(at, 0xd2, (uint64_t) v, 4);
    if (v < INT8_MIN) return packer_sized(at, 0xd1, (uint64_t) v, 2);
    return packer_sized(at, 0xd0, (uint64_t) v, 1);
}

/* A literal that is shorter than PACKED_NAME_BYTES_MAX. */
static inline uint8_t *packer_name(uint8_t *at, const char *name)
{
    const size_t len = strlen(name);

    CHECK(len < PACKED_NAME_BYTES_MAX);
    at[0] = (uint8_t) (0xa0 | len);
    memcpy(at + 1, name, len);
    return at + 1 + len;
}

#endif
