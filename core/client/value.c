/* MessagePack for programs that know nothing of it. What is read came from a program or a
 * server; so it is scanned like anything from the wire, and bounded in depth. */
#include "core/base/check.h"
#include "core/client/call.h"

void *tl_map(const tl_pair *pairs, size_t count, size_t *len)
{
    struct buf map = { 0 };

    pack_map(&map, (uint32_t) count);
    for (size_t i = 0; i < count; i++) {
        pack_cstr(&map, pairs[i].name);
        if (pairs[i].text != NULL) {
            pack_cstr(&map, pairs[i].text);
        } else {
            pack_int(&map, pairs[i].number);
        }
    }
    *len = map.len;
    return map.ptr;
}

/* The scan takes messages, so the value is put into one, and is as deep as that may be. */
bool value_is_sound(struct bytes value)
{
    struct buf message = { 0 };
    struct rpc_scan scan;
    size_t len = 0;

    pack_array(&message, 3);
    pack_nil(&message);
    pack_nil(&message);
    buf_put_bytes_raw(&message, value);
    rpc_scan_init(&scan);
    const bool whole = rpc_scan(&scan, buf_bytes(&message), message.len, &len) ==
                       RPC_SCAN_WHOLE;
    const bool sound = whole && len == message.len;
    buf_fini(&message);
    return sound;
}

/* What is found borrows from `value`, not from the zone. */
static bool find(struct bytes value, const char *name, msgpack_object *found)
{
    msgpack_zone *zone;
    size_t end = 0;

    if (value.ptr == NULL || !value_is_sound(value)) return false;
    zone = msgpack_zone_new(MSGPACK_ZONE_CHUNK_SIZE);
    CHECK(zone != NULL);

    msgpack_object whole;
    const bool read = msgpack_unpack((const char *) value.ptr, value.len, &end, zone,
                                     &whole) == MSGPACK_UNPACK_SUCCESS;
    const msgpack_object *part = NULL;

    if (read) part = name == NULL ? &whole : rpc_member(&whole, name);
    if (part != NULL) *found = *part;
    msgpack_zone_free(zone);
    return part != NULL;
}

bool tl_value_text(const void *value, size_t value_len, const char *name, const char **text,
                   size_t *len)
{
    msgpack_object found;

    if (!find(bytes_of(value, value_len), name, &found)) return false;
    const struct bytes bytes = rpc_bytes(&found);

    if (bytes.ptr == NULL) return false;
    *text = (const char *) bytes.ptr;
    *len = bytes.len;
    return true;
}

bool tl_value_number(const void *value, size_t value_len, const char *name, int64_t *number)
{
    msgpack_object found;

    if (!find(bytes_of(value, value_len), name, &found)) return false;
    if (found.type != MSGPACK_OBJECT_NEGATIVE_INTEGER &&
        (found.type != MSGPACK_OBJECT_POSITIVE_INTEGER || found.via.u64 > INT64_MAX)) {
        return false;
    }
    *number = found.via.i64;
    return true;
}

/* --- parts of a value, as the bytes that they are --- */

struct parts { /* what stands in a sound array or map, one after the other */
    struct bytes left;
    uint32_t count;
};

static uint32_t big_endian(const uint8_t *at, size_t len)
{
    uint32_t number = 0;

    for (size_t i = 0; i < len; i++) number = number << 8 | at[i];
    return number;
}

/* `fix` and `wide` are the format's first bytes for a short one, and for one with a count of
 * 16 bits; that of 32 bits follows. */
static bool parts_begin(struct parts *p, struct bytes value, uint8_t fix, uint8_t wide)
{
    const uint8_t first = value.ptr[0];
    const size_t size = first == wide ? 2 : first == wide + 1 ? 4 : 0;

    if (size == 0 && (first & 0xf0) != fix) return false;
    p->count = size == 0 ? first & 0x0f : big_endian(value.ptr + 1, size);
    p->left = bytes_of(value.ptr + 1 + size, value.len - 1 - size);
    return true;
}

static struct bytes parts_next(struct parts *p)
{
    msgpack_zone *zone = msgpack_zone_new(MSGPACK_ZONE_CHUNK_SIZE);
    const uint8_t *from = p->left.ptr;
    msgpack_object part;
    size_t len = 0;

    CHECK(zone != NULL);
    (void) msgpack_unpack((const char *) from, p->left.len, &len, zone, &part);
    msgpack_zone_free(zone);
    p->left = bytes_of(from + len, p->left.len - len);
    return bytes_of(from, len);
}

/* Null bytes: it is no map, or has no such member. */
static struct bytes member_bytes(struct bytes map, const char *name)
{
    struct parts parts;

    if (!parts_begin(&parts, map, 0x80, 0xde)) return (struct bytes){ 0 };
    for (uint32_t i = 0; i < parts.count; i++) {
        const struct bytes key = parts_next(&parts), value = parts_next(&parts);
        const char *text;
        size_t len;

        if (tl_value_text(key.ptr, key.len, NULL, &text, &len) &&
            bytes_equal(bytes_of(text, len), bytes_str(name))) {
            return value;
        }
    }
    return (struct bytes){ 0 };
}

bool tl_value_item(const void *value, size_t value_len, const char *name, size_t i,
                   const void **item, size_t *item_len)
{
    struct bytes list = bytes_of(value, value_len), at = { 0 };
    struct parts parts;

    if (value == NULL || !value_is_sound(list)) return false;
    if (name != NULL) list = member_bytes(list, name);
    if (list.ptr == NULL || !parts_begin(&parts, list, 0x90, 0xdc)) return false;
    if (i >= parts.count) return false;
    for (size_t k = 0; k <= i; k++) at = parts_next(&parts);
    *item = at.ptr;
    *item_len = at.len;
    return true;
}
