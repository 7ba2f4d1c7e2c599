/* MessagePack into a buffer: every value takes the shortest form that the format has for it, so
 * the same value always gives the same bytes. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/utf8.h"
#include "core/rpc/packer.h"
#include "core/rpc/rpc.h"

static inline int append(void *buffer, const char *bytes, size_t len)
{
    buf_put(buffer, bytes, len);
    return 0;
}

#define PACKER(b) (&(msgpack_packer){ .data = (b), .callback = append })

void pack_nil(struct buf *b)
{
    buf_put_u8(b, 0xc0);
}

void pack_bool(struct buf *b, bool v)
{
    buf_put_u8(b, v ? 0xc3 : 0xc2);
}

void pack_uint(struct buf *b, uint64_t v)
{
    cursor_end(b, packer_uint(cursor_begin(b, 1, 0), v));
}

void pack_int(struct buf *b, int64_t v)
{
    cursor_end(b, packer_int(cursor_begin(b, 1, 0), v));
}

void pack_array(struct buf *b, uint32_t count)
{
    if (count < 16) buf_put_u8(b, (uint8_t) (0x90 | count));
    else msgpack_pack_array(PACKER(b), count);
}

void pack_map(struct buf *b, uint32_t count)
{
    if (count < 16) buf_put_u8(b, (uint8_t) (0x80 | count));
    else msgpack_pack_map(PACKER(b), count);
}

void pack_str(struct buf *b, struct bytes s)
{
    CHECK(s.len <= UINT32_MAX);
    if (s.len < 32) buf_put_u8(b, (uint8_t) (0xa0 | s.len));
    else msgpack_pack_str(PACKER(b), s.len);
    buf_put_bytes_raw(b, s);
}

void pack_message(struct buf *b, struct bytes s)
{
    struct buf text = { 0 };

    if (utf8_is_text(s)) {
        pack_str(b, s);
        return;
    }
    for (size_t at = 0; at < s.len;) {
        const size_t step = utf8_step(bytes_of(s.ptr + at, s.len - at));
        static const char hex[] = "0123456789abcdef";
        const char spelt[] = { '\\', 'x', hex[s.ptr[at] >> 4], hex[s.ptr[at] & 15] };

        if (step == 0) buf_put(&text, spelt, sizeof spelt);
        else buf_put(&text, s.ptr + at, step);
        at += step == 0 ? 1 : step;
    }
    pack_str(b, buf_bytes(&text));
    buf_fini(&text);
}

void pack_bin(struct buf *b, struct bytes s)
{
    if (s.ptr == NULL) {
        CHECK(s.len == 0);
        pack_nil(b);
        return;
    }
    CHECK(s.len <= UINT32_MAX);
    msgpack_pack_bin(PACKER(b), s.len);
    buf_put_bytes_raw(b, s);
}

/* A message can hold a million values of one byte, and the library makes a callback for each. */
void pack_object(struct buf *b, const msgpack_object *o)
{
    switch (o->type) {
    case MSGPACK_OBJECT_NIL: pack_nil(b); break;
    case MSGPACK_OBJECT_BOOLEAN: pack_bool(b, o->via.boolean); break;
    case MSGPACK_OBJECT_POSITIVE_INTEGER: pack_uint(b, o->via.u64); break;
    case MSGPACK_OBJECT_NEGATIVE_INTEGER: pack_int(b, o->via.i64); break;
    case MSGPACK_OBJECT_STR: pack_str(b, bytes_of(o->via.str.ptr, o->via.str.size)); break;
    case MSGPACK_OBJECT_ARRAY: /* no deeper than the scan let in */
        pack_array(b, o->via.array.size);
        for (uint32_t i = 0; i < o->via.array.size; i++) pack_object(b, &o->via.array.ptr[i]);
        break;
    case MSGPACK_OBJECT_MAP:
        pack_map(b, o->via.map.size);
        for (uint32_t i = 0; i < o->via.map.size; i++) {
            pack_object(b, &o->via.map.ptr[i].key);
            pack_object(b, &o->via.map.ptr[i].val);
        }
        break;
    case MSGPACK_OBJECT_FLOAT32:
    case MSGPACK_OBJECT_FLOAT64:
    case MSGPACK_OBJECT_BIN:
    case MSGPACK_OBJECT_EXT: CHECK(msgpack_pack_object(PACKER(b), *o) == 0);
    }
}
