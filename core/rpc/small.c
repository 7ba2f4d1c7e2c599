/* Each function that reads returns the position after the value, or NULL to give up. */
#include "core/rpc/small.h"

static_assert(sizeof(msgpack_object_kv) == 2 * sizeof(msgpack_object),
              "a map's pairs are read as twice as many values");

struct small_input {
    const uint8_t *end;
    msgpack_object *unused, *values_end;
};

static const uint8_t *read_values(struct small_input *d, const uint8_t *at,
                                  msgpack_object *o, size_t count, unsigned depth);

static const uint8_t *read_container(struct small_input *d, const uint8_t *at,
                                     msgpack_object *o, uint8_t format, unsigned depth)
{
    const bool is_map = format < 0x90;
    const uint32_t size = format & 0x0f, count = is_map ? 2 * size : size;
    msgpack_object *elements = d->unused;

    if (depth == RPC_DEPTH_MAX || count > d->values_end - elements) return NULL;
    d->unused += count;
    if (is_map) {
        o->type = MSGPACK_OBJECT_MAP;
        o->via.map = (msgpack_object_map){ size, (msgpack_object_kv *) (void *) elements };
    } else {
        o->type = MSGPACK_OBJECT_ARRAY;
        o->via.array = (msgpack_object_array){ size, elements };
    }
    return read_values(d, at, elements, count, depth + 1);
}

/* `width` is 1, 2, 4 or 8. */
static inline uint64_t big_endian(const uint8_t *at, size_t width)
{
    if (width == 1) return at[0];
    if (width == 2) return (uint64_t) at[0] << 8 | at[1];
    return width == 4 ? __builtin_bswap32(get_u32(at)) : get_u64_be(at);
}

static inline const uint8_t *read_integer(const uint8_t *at, const uint8_t *end,
                                          msgpack_object *o, size_t width, bool is_signed)
{
    if (width > (size_t) (end - at)) return NULL;
    const bool negative = is_signed && at[0] >= 0x80;

    o->type = negative ? MSGPACK_OBJECT_NEGATIVE_INTEGER : MSGPACK_OBJECT_POSITIVE_INTEGER;
    o->via.u64 = big_endian(at, width) | (negative ? UINT64_MAX << (8 * width - 1) : 0);
    return at + width;
}

static inline const uint8_t *read_text(const uint8_t *at, const uint8_t *end,
                                       msgpack_object *o, msgpack_object_type type,
                                       uint32_t len)
{
    if (len > (size_t) (end - at)) return NULL;
    o->type = type;
    if (type == MSGPACK_OBJECT_STR) {
        o->via.str = (msgpack_object_str){ len, (const char *) at };
    } else {
        o->via.bin = (msgpack_object_bin){ len, (const char *) at };
    }
    return at + len;
}

static inline const uint8_t *read_sized_text(const uint8_t *at, const uint8_t *end,
                                             msgpack_object *o, msgpack_object_type type,
                                             size_t width)
{
    if (width > (size_t) (end - at)) return NULL;
    return read_text(at + width, end, o, type, (uint32_t) big_endian(at, width));
}

/* The formats from 0xc0 on. */
static const uint8_t *read_scalar(const uint8_t *at, const uint8_t *end, msgpack_object *o,
                                  uint8_t format)
{
    switch (format) {
    case 0xc0:
        o->type = MSGPACK_OBJECT_NIL;
        return at;
    case 0xc2:
    case 0xc3:
        o->type = MSGPACK_OBJECT_BOOLEAN;
        o->via.boolean = format == 0xc3;
        return at;
    case 0xc4:
        return read_sized_text(at, end, o, MSGPACK_OBJECT_BIN, 1);
    case 0xc5:
        return read_sized_text(at, end, o, MSGPACK_OBJECT_BIN, 2);
    case 0xcc:
        return read_integer(at, end, o, 1, false);
    case 0xcd:
        return read_integer(at, end, o, 2, false);
    case 0xce:
        return read_integer(at, end, o, 4, false);
    case 0xcf:
        return read_integer(at, end, o, 8, false);
    case 0xd0:
    case 0xd1:
    case 0xd2:
    case 0xd3:
        return read_integer(at, end, o, (size_t) 1 << (format - 0xd0), true);
    case 0xd9:
        return read_sized_text(at, end, o, MSGPACK_OBJECT_STR, 1);
    case 0xda:
        return read_sized_text(at, end, o, MSGPACK_OBJECT_STR, 2);
    }
    /* A negative fixint is its own content. */
    return format >= 0xe0 ? read_integer(at - 1, end, o, 1, true) : NULL;
}

static const uint8_t *read_values(struct small_input *d, const uint8_t *at,
                                  msgpack_object *o, size_t count, unsigned depth)
{
    const uint8_t *const end = d->end;

    for (const msgpack_object *stop = o + count; o != stop; o++) {
        if (at == end) return NULL;
        const uint8_t format = *at++;

        if (format < 0x80) {
            o->type = MSGPACK_OBJECT_POSITIVE_INTEGER;
            o->via.u64 = format;
        } else if (format < 0xa0) {
            at = read_container(d, at, o, format, depth);
        } else if (format < 0xc0) {
            at = read_text(at, end, o, MSGPACK_OBJECT_STR, format & 0x1f);
        } else {
            at = read_scalar(at, end, o, format);
        }
        if (at == NULL) return NULL;
    }
    return at;
}

size_t rpc_small_decode(const struct rpc_scan *scan, struct bytes bytes, size_t size_max,
                        struct rpc_small *small)
{
    const size_t len = bytes.len < size_max ? bytes.len : size_max;
    msgpack_object root;

    if (scan->at != 0 || len == 0 || bytes.ptr[0] >> 4 != 9) return 0;
    struct small_input d = { bytes.ptr + len, small->values,
                             small->values + RPC_SMALL_VALUES };
    const uint8_t *end = read_container(&d, bytes.ptr + 1, &root, bytes.ptr[0], 0);

    if (end == NULL || rpc_message_of(&root, &small->message) != 0) return 0;
    return (size_t) (end - bytes.ptr);
}
