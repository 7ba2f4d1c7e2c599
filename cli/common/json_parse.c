/* json_parse.c -- the reading half of json.h: recursive descent, bounded by depth.
 *
 * MessagePack counts its elements in front of them, so the elements of an array or object
 * are packed aside first; the depth bounds how often a byte is copied for that. */
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/json.h"
#include "core/base/utf8.h"
#include "core/rpc/rpc.h"

/* A stream has no end that would limit these. No valid import comes near them. */
enum { STREAM_TOKEN_BYTES_MAX = 16 << 20, STREAM_MEMBERS_MAX = 10000 };

struct parse {
    const uint8_t *start, *at, *end;
    struct os_input *stream; /* NULL: all of the text is between start and end */
    struct buf window;       /* of a stream: holds start..end */
    uint64_t dropped;        /* bytes of the stream before start */
    const uint8_t *token;    /* where the current token began; the window keeps it */
    unsigned depth;
    const char *why; /* of the first mistake; at stands there */
};

static bool parse_value(struct parse *p, struct buf *out);

static bool wrong(struct parse *p, const char *why)
{
    if (p->why == NULL) p->why = why;
    return false;
}

/* Drops the text before the current token, and appends the next piece of the stream. */
static bool read_more(struct parse *p)
{
    const size_t kept = (size_t) (p->end - p->token), at = (size_t) (p->at - p->token);

    if (p->stream == NULL || p->why != NULL) return false;
    if (kept > STREAM_TOKEN_BYTES_MAX) {
        return wrong(p, "a string, number or run of spaces is longer than 16 MiB");
    }
    p->dropped += (uint64_t) (p->token - p->start);
    if (p->token > p->start) memmove(p->window.ptr, p->token, kept);
    p->window.len = kept;
    const bool more = os_input_more(p->stream, &p->window);

    p->start = p->token = p->window.ptr;
    p->at = p->start + at;
    p->end = p->start + p->window.len;
    return more ||
           (p->stream->status != OS_INPUT_END && wrong(p, "the input cannot be read"));
}

/* Whether `count` bytes follow. It may move the text: only pointers in `p` stay valid. */
static inline bool has(struct parse *p, size_t count)
{
    while ((size_t) (p->end - p->at) < count) {
        if (!read_more(p)) return false;
    }
    return true;
}

static void skip_space(struct parse *p)
{
    p->token = p->at;
    while (has(p, 1) &&
           (*p->at == ' ' || *p->at == '\t' || *p->at == '\n' || *p->at == '\r')) {
        p->at++;
    }
    p->token = p->at;
}

static bool at_char(struct parse *p, char c)
{
    return has(p, 1) && *p->at == (uint8_t) c;
}

static bool skip_char(struct parse *p, char c)
{
    if (!at_char(p, c)) return false;
    p->at++;
    return true;
}

static bool parse_word(struct parse *p, struct bytes word)
{
    if (!has(p, word.len) || memcmp(p->at, word.ptr, word.len) != 0) {
        return wrong(p, "a value was expected");
    }
    p->at += word.len;
    return true;
}

/* --- strings --- */

static bool parse_hex4(struct parse *p, uint32_t *unit)
{
    *unit = 0;
    if (!has(p, 4)) return wrong(p, "\\u needs four hexadecimal digits");
    for (int i = 0; i < 4; i++, p->at++) {
        if (hex_digit(*p->at) < 0) return wrong(p, "\\u needs four hexadecimal digits");
        *unit = *unit * 16 + (uint32_t) hex_digit(*p->at);
    }
    return true;
}

static bool parse_unicode(struct parse *p, struct buf *text)
{
    uint32_t unit, low;

    if (!parse_hex4(p, &unit)) return false;
    if (unit >= 0xdc00 && unit <= 0xdfff)
        return wrong(p, "a string contains an unpaired surrogate");
    if (unit >= 0xd800 && unit <= 0xdbff) {
        if (!skip_char(p, '\\') || !skip_char(p, 'u')) {
            return wrong(p, "a string contains an unpaired surrogate");
        }
        if (!parse_hex4(p, &low)) return false;
        if (low < 0xdc00 || low > 0xdfff)
            return wrong(p, "a string contains an unpaired surrogate");
        unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
    }
    utf8_put(text, unit);
    return true;
}

static bool parse_escape(struct parse *p, struct buf *text)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";

    if (skip_char(p, 'u')) return parse_unicode(p, text);
    for (size_t i = 0; i < sizeof from - 1; i++) {
        if (!skip_char(p, from[i])) continue;
        buf_put_u8(text, (uint8_t) to[i]);
        return true;
    }
    return wrong(p, "unknown escape in a string");
}

/* Reads a string's content into `text` (cleared first). */
static bool parse_text(struct parse *p, struct buf *text)
{
    buf_clear(text);
    if (!skip_char(p, '"')) return wrong(p, "a string was expected");
    while (!skip_char(p, '"')) {
        if (!has(p, 1)) return wrong(p, "a string has no closing quote");
        if (*p->at < 0x20)
            return wrong(p, "a control character in a string must be escaped");
        if (skip_char(p, '\\')) {
            if (!parse_escape(p, text)) return false;
        } else {
            buf_put_u8(text, *p->at++);
        }
    }
    return p->stream == NULL || utf8_is_text(buf_bytes(text)) ||
           wrong(p, "the input is not UTF-8");
}

static bool parse_string(struct parse *p, struct buf *out)
{
    struct buf text = { 0 };
    const bool good = parse_text(p, &text);

    if (good)
        pack_str(out, bytes_of(text.len == 0 ? (const void *) "" : text.ptr, text.len));
    buf_fini(&text);
    return good;
}

/* --- numbers --- */

static bool skip_digits(struct parse *p)
{
    bool any = false;

    for (; has(p, 1) && *p->at >= '0' && *p->at <= '9'; p->at++) any = true;
    return any;
}

/* Walks over a number by JSON's grammar; *whole tells whether it is an integer. */
static bool scan_number(struct parse *p, bool *whole)
{
    *whole = true;
    skip_char(p, '-');
    if (!skip_char(p, '0') && !skip_digits(p)) return wrong(p, "a value was expected");
    if (skip_char(p, '.')) {
        *whole = false;
        if (!skip_digits(p)) return wrong(p, "a decimal point must be followed by digits");
    }
    if (skip_char(p, 'e') || skip_char(p, 'E')) {
        *whole = false;
        if (!skip_char(p, '-')) skip_char(p, '+');
        if (!skip_digits(p)) return wrong(p, "an exponent needs digits");
    }
    return true;
}

static bool pack_number(struct parse *p, const char *text, bool whole, struct buf *out)
{
    errno = 0;
    if (!whole) {
        const double number = strtod(text, NULL);
        const uint64_t bits = ((union {
                                  double d;
                                  uint64_t u;
                              }){ .d = number })
                                  .u;
        if (!isfinite(number)) return wrong(p, "a number is too large");
        buf_put_u8(out, 0xcb); /* float 64 */
        buf_reserve(out, 8);
        put_u64_be(out->ptr + out->len, bits);
        out->len += 8;
        return true;
    }
    if (text[0] == '-') {
        pack_int(out, strtoll(text, NULL, 10));
    } else {
        pack_uint(out, strtoull(text, NULL, 10));
    }
    if (errno == ERANGE) return wrong(p, "an integer does not fit in 64 bits");
    return true;
}

static bool parse_number(struct parse *p, struct buf *out)
{
    bool whole, good;
    char *text;

    if (!scan_number(p, &whole)) return false;
    text = strndup((const char *) p->token, (size_t) (p->at - p->token));
    good = text != NULL && pack_number(p, text, whole, out);
    free(text);
    return good;
}

/* --- arrays and objects --- */

static bool parse_elements(struct parse *p, struct buf *content, uint32_t *count)
{
    *count = 0;
    skip_space(p);
    if (skip_char(p, ']')) return true;
    for (;;) {
        if (!parse_value(p, content)) return false;
        *count += 1;
        skip_space(p);
        if (skip_char(p, ']')) return true;
        if (!skip_char(p, ','))
            return wrong(p, "array elements must be separated by commas");
    }
}

/* `keys` gathers every key as LEB128 length and bytes, to find one that comes twice. */
static bool key_is_new(struct bytes keys, struct bytes key)
{
    struct reader r = reader_of(keys);

    while (reader_left(&r) > 0) {
        if (bytes_equal(read_bytes(&r, keys.len), key)) return false;
    }
    return true;
}

static bool parse_member(struct parse *p, struct buf *content, struct buf *keys)
{
    struct buf key = { 0 };
    bool good;

    skip_space(p);
    good = parse_text(p, &key);
    if (good) {
        const struct bytes name =
            bytes_of(key.len == 0 ? (const void *) "" : key.ptr, key.len);
        good =
            key_is_new(buf_bytes(keys), name) || wrong(p, "an object has a duplicate key");
        buf_put_bytes(keys, name);
        pack_str(content, name);
    }
    skip_space(p);
    good = good && (skip_char(p, ':') || wrong(p, "a key must be followed by a colon"));
    buf_fini(&key);
    return good && parse_value(p, content);
}

static bool parse_members(struct parse *p, struct buf *content, struct buf *keys,
                          uint32_t *count)
{
    *count = 0;
    skip_space(p);
    if (skip_char(p, '}')) return true;
    for (;;) {
        if (p->stream != NULL && *count == STREAM_MEMBERS_MAX) {
            return wrong(p, "an object has more than 10000 members");
        }
        if (!parse_member(p, content, keys)) return false;
        *count += 1;
        skip_space(p);
        if (skip_char(p, '}')) return true;
        if (!skip_char(p, ','))
            return wrong(p, "object members must be separated by commas");
    }
}

static bool parse_container(struct parse *p, struct buf *out)
{
    struct buf content = { 0 }, keys = { 0 };
    const bool object = *p->at++ == '{';
    uint32_t count = 0;
    bool good;

    if (p->depth == JSON_DEPTH_MAX) return wrong(p, "the value is nested too deeply");
    p->depth++;
    good = object ? parse_members(p, &content, &keys, &count)
                  : parse_elements(p, &content, &count);
    if (good && object) pack_map(out, count);
    if (good && !object) pack_array(out, count);
    if (good) buf_put_bytes_raw(out, buf_bytes(&content));
    p->depth--;
    buf_fini(&content);
    buf_fini(&keys);
    return good;
}

static bool parse_value(struct parse *p, struct buf *out)
{
    skip_space(p);
    if (!has(p, 1)) return wrong(p, "a value was expected");
    switch (*p->at) {
    case '{':
    case '[':
        return parse_container(p, out);
    case '"':
        return parse_string(p, out);
    case 't':
        pack_bool(out, true);
        return parse_word(p, BYTES_LIT("true"));
    case 'f':
        pack_bool(out, false);
        return parse_word(p, BYTES_LIT("false"));
    case 'n':
        pack_nil(out);
        return parse_word(p, BYTES_LIT("null"));
    default:
        return parse_number(p, out);
    }
}

/* As some editors and shells of Windows write text: two bytes for each character. */
static bool is_utf16(struct bytes text)
{
    return text.len >= 2 &&
           (memcmp(text.ptr, "\xff\xfe", 2) == 0 || memcmp(text.ptr, "\xfe\xff", 2) == 0 ||
            (text.ptr[0] != '\0' && text.ptr[1] == '\0'));
}

static bool parse_document(struct parse *p, struct buf *out, const char **why)
{
    static char room[120];
    static const char mark[] = "\xef\xbb\xbf"; /* some editors put it in front of UTF-8 */
    const size_t before = out->len;

    p->token = p->at;
    if (has(p, 2) && is_utf16(bytes_of(p->at, 2)))
        wrong(p, "the input is UTF-16; save it as UTF-8");
    if (p->stream == NULL && !utf8_is_text(bytes_of(p->at, (size_t) (p->end - p->at)))) {
        wrong(p, "the input is not UTF-8");
    }
    if (at_char(p, mark[0]) && has(p, 3) && memcmp(p->at, mark, 3) == 0) p->at += 3;
    skip_space(p);
    if (!has(p, 1)) wrong(p, "the input is empty");
    if (p->why == NULL) (void) parse_value(p, out);
    skip_space(p);
    if (has(p, 1)) wrong(p, "unexpected text follows the value");
    if (p->why == NULL) return true;
    out->len = before;
    snprintf(room, sizeof room, "%s, at byte %" PRIu64, p->why,
             p->dropped + (uint64_t) (p->at - p->start) + 1);
    *why = room;
    return false;
}

bool json_to_msgpack(struct bytes text, struct buf *out, const char **why)
{
    struct parse p = { .start = text.ptr, .at = text.ptr, .end = text.ptr + text.len };

    return parse_document(&p, out, why);
}

bool json_stream_to_msgpack(struct os_input *stream, struct buf *out, const char **why)
{
    struct parse p = { .stream = stream };

    buf_reserve(&p.window, 1);
    p.start = p.at = p.end = p.window.ptr;
    const bool good = parse_document(&p, out, why);

    buf_fini(&p.window);
    return good;
}
