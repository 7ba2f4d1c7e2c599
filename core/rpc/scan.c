/* The format byte of a value tells all that the scan needs: how long its header is, and
 * either how many bytes of content follow or how many elements.  So the scan walks from
 * header to header, iteratively, and never reads content. */
#include "core/base/check.h"
#include "core/rpc/rpc.h"

struct header {
    size_t len;        /* of the header itself */
    uint64_t content;  /* bytes that follow it */
    uint64_t elements; /* values that follow it; a map's pair is two */
    bool whole;        /* false: only a part of the header has come, see `len` only */
};

/* A big-endian number of `size` bytes. */
static uint64_t number_read(const uint8_t *at, size_t size)
{
    uint64_t v = 0;

    for (size_t i = 0; i < size; i++) v = v << 8 | at[i];
    return v;
}

/* The length or count of `size` bytes that stands after the format byte. */
static uint64_t size_read(struct bytes left, size_t size, struct header *h)
{
    h->len = 1 + size;
    h->whole = left.len >= h->len;
    return h->whole ? number_read(left.ptr + 1, size) : 0;
}

/* The formats 0xc0 to 0xdf. */
static void wide_read(struct bytes left, struct header *h)
{
    const uint8_t format = left.ptr[0];

    if (format >= 0xc4 && format <= 0xc6) { /* bin */
        h->content = size_read(left, (size_t) 1 << (format - 0xc4), h);
    } else if (format >= 0xc7 && format <= 0xc9) { /* ext: one byte more, its type */
        h->content = 1 + size_read(left, (size_t) 1 << (format - 0xc7), h);
    } else if (format == 0xca || format == 0xcb) { /* float */
        h->content = format == 0xca ? 4 : 8;
    } else if (format >= 0xcc && format <= 0xd3) { /* uint, int */
        h->content = 1u << (format - 0xcc) % 4;
    } else if (format >= 0xd4 && format <= 0xd8) { /* fixext: its type, 1 to 16 bytes */
        h->content = 1 + (1u << (format - 0xd4));
    } else if (format >= 0xd9 && format <= 0xdb) { /* str */
        h->content = size_read(left, (size_t) 1 << (format - 0xd9), h);
    } else if (format >= 0xdc) { /* array 16, array 32, map 16, map 32 */
        h->elements = size_read(left, format % 2 == 0 ? 2 : 4, h);
        if (format >= 0xde) h->elements *= 2;
    }
}

/* `left` has a byte at least. */
static void header_read(struct bytes left, struct header *h)
{
    const uint8_t format = left.ptr[0];

    *h = (struct header){ .len = 1, .whole = true };
    if (format < 0x80 || format >= 0xe0) return; /* fixint */
    if (format < 0x90) {
        h->elements = 2u * (format & 0x0f); /* fixmap */
    } else if (format < 0xa0) {
        h->elements = format & 0x0f; /* fixarray */
    } else if (format < 0xc0) {
        h->content = format & 0x1f; /* fixstr */
    } else {
        wide_read(left, h);
    }
}

/* What is wrong with the header at the scan's place; NULL: nothing so far. */
static const char *header_judge(const struct rpc_scan *s, const struct header *h,
                                uint8_t format, size_t size_max)
{
    const size_t room = size_max > s->at ? size_max - s->at : 0;
    const bool front_array = format == 0xdc || format == 0xdd || format >> 4 == 9;

    if (format == 0xc1) return "the byte 0xc1 is not valid in MessagePack";
    if (s->at == 0 && !front_array) return "a message must be an array";
    if (h->len > room) return "the message is too long";
    if (!h->whole) return NULL;
    if (h->content > room - h->len) return "the message is too long";
    if (h->elements > room - h->len) return "an array or map has more elements than fit "
                                            "in the message size limit";
    if (s->at == 0 && (h->elements < 3 || h->elements > 4)) {
        return "a message must be an array of 3 or 4 elements";
    }
    if (h->elements > 0 && s->depth == RPC_DEPTH_MAX) return "the message is nested too deeply";
    return NULL;
}

/* One value was begun: counts it, enters it, and leaves all that it ends. */
static void place_advance(struct rpc_scan *s, const struct header *h)
{
    s->last = s->at;
    s->at += h->len + (size_t) h->content;
    s->left[s->depth]--;
    s->values += (uint32_t) h->elements;
    if (h->elements > 0) s->left[++s->depth] = h->elements;
    while (s->depth > 0 && s->left[s->depth] == 0) s->depth--;
}

/* The whole length of an integer, a short string, nil or a boolean; 0 for other formats. */
static size_t scalar_len(uint8_t format)
{
    if (format < 0x80 || format >= 0xe0) return 1;
    if (format >= 0xa0 && format < 0xc0) return 1u + (format & 0x1f);
    if (format >= 0xcc && format <= 0xd3) return 1u + (1u << (format - 0xcc) % 4);
    return format == 0xc0 || format == 0xc2 || format == 0xc3;
}

/* A shortcut for most values: skips scalars that have arrived, fit and end no container. */
static void scalars_skip(struct rpc_scan *s, struct bytes bytes, size_t size_max)
{
    const size_t end = bytes.len < size_max ? bytes.len : size_max;
    uint64_t left = s->left[s->depth];
    size_t at = s->at, last = s->last;

    for (; left > 1 && at < end; left--) {
        const size_t len = scalar_len(bytes.ptr[at]);

        if (len == 0 || len > end - at) break;
        last = at;
        at += len;
    }
    s->left[s->depth] = left;
    s->at = at;
    s->last = last;
}

void rpc_scan_init(struct rpc_scan *s)
{
    *s = (struct rpc_scan){ .left = { 1 } };
}

enum rpc_scan_verdict rpc_scan(struct rpc_scan *s, struct bytes bytes, size_t size_max,
                               size_t *len)
{
    struct header h;

    while (s->left[0] > 0 || s->depth > 0) {
        scalars_skip(s, bytes, size_max);
        /* `at` may stand beyond what has come: content is skipped unseen. */
        if (s->at >= bytes.len) return RPC_SCAN_MORE;

        const struct bytes left = bytes_of(bytes.ptr + s->at, bytes.len - s->at);

        header_read(left, &h);
        s->why = header_judge(s, &h, left.ptr[0], size_max);
        if (s->why != NULL) return RPC_SCAN_BAD;
        if (!h.whole) return RPC_SCAN_MORE;
        place_advance(s, &h);
    }
    if (s->at > bytes.len) return RPC_SCAN_MORE;
    if (s->at > size_max) { /* the limit was higher when the last value began */
        s->why = "the message is too long";
        return RPC_SCAN_BAD;
    }
    *len = s->at;
    *s = (struct rpc_scan){ .left = { 1 }, .values_of_whole = s->values };
    return RPC_SCAN_WHOLE;
}

/* --- text keys --- */

struct key_copy {
    struct buf *out;
    struct bytes packed;
    size_t copied; /* the bytes of `packed` that are in `out` */
};

static bool is_integer(uint8_t format)
{
    return format < 0x80 || format >= 0xe0 || (format >= 0xcc && format <= 0xd3);
}

static int64_t integer_read(const uint8_t *at)
{
    const size_t size = scalar_len(*at) - 1;

    if (size == 0) return (int8_t) *at;
    const uint64_t bits = number_read(at + 1, size), sign = UINT64_C(1) << (8 * size - 1);

    if (*at >= 0xd0) return (int64_t) ((bits ^ sign) - sign);
    return bits > INT64_MAX ? INT64_MAX : (int64_t) bits;
}

static void key_convert(struct key_copy *k, size_t at)
{
    const int64_t key = integer_read(k->packed.ptr + at);
    uint64_t rest = key < 0 ? -(uint64_t) key : (uint64_t) key;
    uint8_t text[24], *const end = text + sizeof text, *first = end;

    do *--first = (uint8_t) ('0' + rest % 10);
    while ((rest /= 10) > 0);
    if (key < 0) *--first = '-';
    buf_put(k->out, k->packed.ptr + k->copied, at - k->copied);
    pack_str(k->out, bytes_of(first, (size_t) (end - first)));
    k->copied = at + scalar_len(k->packed.ptr[at]);
}

/* Returns the end of the value that begins at `at`. The server has packed it, so it is valid. */
static size_t keys_convert(struct key_copy *k, size_t at)
{
    const uint8_t *const packed = k->packed.ptr;
    const bool is_map = packed[at] >> 4 == 8 || packed[at] == 0xde || packed[at] == 0xdf;
    struct header h;

    header_read(bytes_of(packed + at, k->packed.len - at), &h);
    at += h.len + (size_t) h.content;
    for (uint64_t i = 0; i < h.elements; i++) {
        CHECK(at < k->packed.len);
        const size_t len = scalar_len(packed[at]);

        if (is_map && i % 2 == 0 && is_integer(packed[at])) key_convert(k, at);
        at = len > 0 ? at + len : keys_convert(k, at);
    }
    return at;
}

void pack_text_keys(struct buf *b, struct bytes packed)
{
    struct key_copy k = { .out = b, .packed = packed };
    const size_t end = keys_convert(&k, 0);

    CHECK(end <= packed.len);
    buf_put(b, packed.ptr + k.copied, end - k.copied);
}
