/* cursor.h -- appends many fields to a buffer with one check for room.
 *
 * The encodings are those of bytes.h. Each function takes the position and returns the next one,
 * so the position stays in a register. Pure. */
#ifndef CORE_BASE_CURSOR_H
#define CORE_BASE_CURSOR_H

#include "core/base/bytes.h"

/* Makes room for `fields` numbers or lengths, and for `bytes` of content. */
static inline uint8_t *cursor_begin(struct buf *b, size_t fields, size_t bytes)
{
    buf_reserve(b, fields * UINT_BYTES_MAX + bytes);
    return b->ptr + b->len;
}

static inline void cursor_end(struct buf *b, const uint8_t *at)
{
    b->len = (size_t) (at - b->ptr);
    CHECK(b->len <= b->cap);
}

static inline uint8_t *cursor_uint(uint8_t *at, uint64_t v)
{
    for (; v >= 0x80; v >>= 7) *at++ = (uint8_t) (v | 0x80);
    *at = (uint8_t) v;
    return at + 1;
}

static inline uint8_t *cursor_u32(uint8_t *at, uint32_t v)
{
    put_u32(at, v);
    return at + 4;
}

static inline uint8_t *cursor_raw(uint8_t *at, struct bytes s)
{
    if (s.len > 0) memcpy(at, s.ptr, s.len);
    return at + s.len;
}

static inline uint8_t *cursor_bytes(uint8_t *at, struct bytes s)
{
    CHECK(s.ptr != NULL || s.len == 0);
    return cursor_raw(cursor_uint(at, s.ptr == NULL ? 0 : (uint64_t) s.len + 1), s);
}

#endif
