#include "core/base/bytes.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/log.h"

/* Not CHECK: memory is the world's. */
static void *had(void *ptr)
{
    if (ptr != NULL) return ptr;
    log_line(LOG_ERROR, "memory", "msg=\"out of memory; exiting\"");
    log_exit(70);
}

void *mem_alloc(size_t size)
{
    return had(malloc(size == 0 ? 1 : size));
}

void *mem_zalloc(size_t size)
{
    return had(calloc(1, size == 0 ? 1 : size));
}

void *mem_grow(void *ptr, size_t size)
{
    return had(realloc(ptr, size == 0 ? 1 : size));
}

struct bytes bytes_cut(struct bytes *rest, uint8_t end)
{
    const uint8_t *at = rest->len == 0 ? NULL : memchr(rest->ptr, end, rest->len);
    const struct bytes part =
        bytes_of(rest->ptr, at == NULL ? rest->len : (size_t) (at - rest->ptr));
    const size_t used = part.len + (at != NULL);

    if (used > 0) *rest = bytes_of(rest->ptr + used, rest->len - used);
    return part;
}

int hex_digit(int c)
{
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'A' && c <= 'F') return c - 'A' + 10;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int bytes_cmp(struct bytes a, struct bytes b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len == 0 ? 0 : memcmp(a.ptr, b.ptr, len);

    if (order != 0) return order;
    return (a.len > b.len) - (a.len < b.len);
}

bool bytes_equal_secret(struct bytes a, struct bytes b)
{
    uint8_t differs = 0;

    if (a.len != b.len) return false;
    for (size_t i = 0; i < a.len; i++) differs |= a.ptr[i] ^ b.ptr[i];
    return differs == 0;
}

void buf_fini(struct buf *b)
{
    free(b->ptr);
    *b = (struct buf){ 0 };
}

void buf_grow(struct buf *b, size_t more)
{
    size_t cap = b->cap == 0 ? 64 : b->cap;

    while (cap - b->len < more) {
        CHECK(cap <= SIZE_MAX / 2);
        cap *= 2;
    }
    b->ptr = mem_grow(b->ptr, cap);
    b->cap = cap;
}

void buf_drop(struct buf *b, size_t count)
{
    CHECK(count <= b->len);
    if (count == 0) return;
    memmove(b->ptr, b->ptr + count, b->len - count);
    b->len -= count;
}

void buf_printf(struct buf *b, const char *format, ...)
{
    va_list arguments;

    for (size_t room = 128;;) { /* enough for most, which are then formatted once */
        buf_reserve(b, room);
        va_start(arguments, format);
        const int len = vsnprintf((char *) b->ptr + b->len, room, format, arguments);
        va_end(arguments);
        CHECK(len >= 0);
        if ((size_t) len < room) {
            b->len += (size_t) len;
            return;
        }
        room = (size_t) len + 1;
    }
}

void buf_set_u32(struct buf *b, size_t at, uint32_t v)
{
    CHECK(b->len >= 4);
    CHECK(at <= b->len - 4);
    put_u32(b->ptr + at, v);
}

/* Continues a number whose first `done` bytes have the value `v`. */
static uint64_t read_uint_rest(struct reader *r, size_t done, uint64_t v)
{
    const uint8_t *at = r->at;
    const size_t left = reader_left(r), len_max = left < UINT_BYTES_MAX ? left : UINT_BYTES_MAX;

    for (size_t i = done; i < len_max; i++) {
        v |= (uint64_t) (at[i] & 0x7f) << (7 * i);
        if (at[i] >= 0x80) continue;
        if (i == UINT_BYTES_MAX - 1 && at[i] > 1) break; /* would not fit in 64 bits */
        r->at = at + i + 1;
        return v;
    }
    r->bad = true;
    return 0;
}

/* Joins the low seven bits of eight bytes. */
static inline uint64_t join_groups(uint64_t word)
{
    word = (word & 0x007f007f007f007f) | (word & 0x7f007f007f007f00) >> 1;
    word = (word & 0x00003fff00003fff) | (word & 0x3fff00003fff0000) >> 2;
    return (word & 0x000000000fffffff) | (word & 0x0fffffff00000000) >> 4;
}

uint64_t read_uint_long(struct reader *r)
{
    if (reader_left(r) < 8) return read_uint_rest(r, 0, 0);
    const uint64_t word = get_u64(r->at), ends = ~word & 0x8080808080808080;

    if ((word & 0x8080) == 0x0080) { /* two bytes, like most lengths */
        r->at += 2;
        return (word & 0x7f) | (word & 0x7f00) >> 1;
    }
    if (ends == 0) return read_uint_rest(r, 8, join_groups(word));
    r->at += (unsigned) __builtin_ctzll(ends) / 8 + 1;
    return join_groups(word & (ends ^ (ends - 1)));
}
