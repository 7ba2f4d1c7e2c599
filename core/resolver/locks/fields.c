#include "core/resolver/locks/fields.h"

#include "core/tree/path.h"

enum head_kind { HEAD_OTHER, HEAD_UINT, HEAD_TEXT, HEAD_LIST, HEAD_MAP };

struct head {
    enum head_kind kind;
    uint64_t number; /* the value, or the number of elements or of bytes that follow */
};

static struct bytes take(struct reader *r, uint64_t len)
{
    if (r->bad || len > reader_left(r)) {
        r->bad = true;
        return (struct bytes){ 0 };
    }
    r->at += len;
    return bytes_of(r->at - len, len);
}

static struct head sized(struct reader *r, enum head_kind kind, unsigned width_log2)
{
    const struct bytes digits = take(r, 1u << width_log2);
    struct head h = { .kind = kind };

    for (size_t i = 0; i < digits.len; i++) h.number = h.number << 8 | digits.ptr[i];
    return h;
}

static struct head read_long_head(struct reader *r, unsigned type)
{
    if (type >= 0xde) return sized(r, HEAD_MAP, type - 0xdd);
    if (type >= 0xdc) return sized(r, HEAD_LIST, type - 0xdb);
    if (type >= 0xd9) return sized(r, HEAD_TEXT, type - 0xd9);
    if (type >= 0xd4) return (struct head){ HEAD_OTHER, 1 + (1u << (type - 0xd4)) };
    if (type >= 0xd0)
        return sized(r, HEAD_UINT, type - 0xd0); /* signed, but never negative here */
    if (type >= 0xcc) return sized(r, HEAD_UINT, type - 0xcc);
    if (type >= 0xca) return (struct head){ HEAD_OTHER, 4u << (type - 0xca) };
    if (type >= 0xc7)
        return (struct head){ HEAD_OTHER, 1 + sized(r, HEAD_OTHER, type - 0xc7).number };
    if (type >= 0xc4) return sized(r, HEAD_TEXT, type - 0xc4);
    return (struct head){ HEAD_OTHER, 0 };
}

static inline struct head read_head(struct reader *r)
{
    const unsigned type = read_u8(r);

    if (r->bad || type >= 0xe0) return (struct head){ HEAD_OTHER, 0 };
    if (type >= 0xc0) return read_long_head(r, type);
    if (type >= 0xa0) return (struct head){ HEAD_TEXT, type - 0xa0 };
    if (type >= 0x90) return (struct head){ HEAD_LIST, type - 0x90 };
    if (type >= 0x80) return (struct head){ HEAD_MAP, type - 0x80 };
    return (struct head){ HEAD_UINT, type };
}

static void skip(struct reader *r)
{
    for (uint64_t left = 1; left > 0 && !r->bad; left--) {
        const struct head h = read_head(r);

        if (h.kind == HEAD_LIST) left += h.number;
        else if (h.kind == HEAD_MAP) left += 2 * h.number;
        else if (h.kind != HEAD_UINT) (void) take(r, h.number);
    }
}

struct bytes packed_text(struct reader *r)
{
    const struct head h = read_head(r);

    r->bad |= h.kind != HEAD_TEXT;
    return take(r, h.number);
}

struct bytes packed_path(struct reader *r)
{
    const struct bytes text = packed_text(r);

    return text.len > 0 && path_check(text) == 0 ? text : (struct bytes){ 0 };
}

uint64_t packed_uint(struct reader *r, uint64_t otherwise)
{
    const struct head h = read_head(r);

    return h.kind == HEAD_UINT && !r->bad ? h.number : otherwise;
}

uint64_t packed_list(struct reader *r)
{
    const struct head h = read_head(r);

    return h.kind == HEAD_LIST && h.number <= reader_left(r) ? h.number : 0;
}

struct reader packed_field_anywhere(struct bytes map, struct bytes name)
{
    struct reader r = reader_of(map);
    const struct head h = read_head(&r);

    for (uint64_t i = 0; h.kind == HEAD_MAP && i < h.number && !r.bad; i++) {
        if (bytes_equal(packed_text(&r), name)) return r;
        skip(&r);
    }
    return reader_of(BYTES_LIT(""));
}

struct reader packed_field(struct bytes map, struct bytes name)
{
    const size_t searched_max = 128 << 10; /* enough for the 64 paths of lock.acquire_all */

    if (map.len > searched_max) map.len = searched_max;
    return packed_field_anywhere(map, name);
}
