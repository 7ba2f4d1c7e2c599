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
    msgpack_pack_array(PACKER(b), count);
}

void pack_map(struct buf *b, uint32_t count)
{
    msgpack_pack_map(PACKER(b), count);
}

void pack_str(struct buf *b, struct bytes s)
{
    CHECK(s.len <= UINT32_MAX);
    msgpack_pack_str(PACKER(b), s.len);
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
        char spelt[8];

        snprintf(spelt, sizeof spelt, "\\x%02x", s.ptr[at]);
        buf_put_bytes_raw(&text, step == 0 ? bytes_str(spelt) : bytes_of(s.ptr + at, step));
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

void pack_object(struct buf *b, const msgpack_object *o)
{
    CHECK(msgpack_pack_object(PACKER(b), *o) == 0); /* no deeper than the scan let in */
}

static void pack_text_key(struct buf *b, const msgpack_object *key)
{
    char text[24];

    if (key->type != MSGPACK_OBJECT_POSITIVE_INTEGER &&
        key->type != MSGPACK_OBJECT_NEGATIVE_INTEGER) {
        pack_object(b, key);
        return;
    }
    snprintf(text, sizeof text, "%lld", (long long) rpc_int(key, INT64_MAX));
    pack_cstr(b, text);
}

static void pack_with_text_keys(struct buf *b, const msgpack_object *o)
{
    if (o->type == MSGPACK_OBJECT_ARRAY) {
        pack_array(b, o->via.array.size);
        for (uint32_t i = 0; i < o->via.array.size; i++) {
            pack_with_text_keys(b, &o->via.array.ptr[i]);
        }
    } else if (o->type == MSGPACK_OBJECT_MAP) {
        pack_map(b, o->via.map.size);
        for (uint32_t i = 0; i < o->via.map.size; i++) {
            pack_text_key(b, &o->via.map.ptr[i].key);
            pack_with_text_keys(b, &o->via.map.ptr[i].val);
        }
    } else {
        pack_object(b, o);
    }
}

void pack_text_keys(struct buf *b, struct bytes packed)
{
    msgpack_unpacked value;
    size_t end = 0;

    msgpack_unpacked_init(&value);
    const bool whole = msgpack_unpack_next(&value, (const char *) packed.ptr, packed.len,
                                           &end) == MSGPACK_UNPACK_SUCCESS;

    CHECK(whole); /* the server packed it itself */
    pack_with_text_keys(b, &value.data);
    msgpack_unpacked_destroy(&value);
}
