/* json_parse.c -- the reading half of json.h.
 *
 * MessagePack counts its elements in front of them, so the elements of an array or object
 * are packed aside first; the depth bounds how often a byte is copied for that. */
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/json.h"
#include "core/base/check.h"
#include "core/base/json_parser.h"
#include "core/base/list.h"
#include "core/base/utf8.h"
#include "core/rpc/rpc.h"

/* A stream has no end that would limit these. No valid import comes near them. */
enum { STREAM_TOKEN_BYTES_MAX = 16 << 20, STREAM_MEMBERS_MAX = 10000 };

struct parse {
    struct json_parser json;
    const uint8_t *start;
    struct os_input *stream; /* NULL: all of the text is in memory */
    struct buf window;       /* of a stream: holds the text from start on */
    uint64_t dropped;        /* bytes of the stream before start */
    unsigned depth;
};

static bool parse_value(struct parse *p, struct buf *out);

static bool wrong(struct parse *p, const char *why)
{
    return json_parse_fail(&p->json, why);
}

/* Drops the text before the current token, and appends the next piece of the stream. */
static bool read_more(struct json_parser *json)
{
    struct parse *p = CONTAINER_OF(json, struct parse, json);
    const size_t kept = (size_t) (json->end - json->token);
    const size_t at = (size_t) (json->at - json->token);

    if (kept > STREAM_TOKEN_BYTES_MAX) {
        return wrong(p, "a string, number or run of spaces is longer than 16 MiB");
    }
    p->dropped += (uint64_t) (json->token - p->start);
    if (json->token > p->start) memmove(p->window.ptr, json->token, kept);
    p->window.len = kept;
    const bool more = os_input_more(p->stream, &p->window);

    p->start = json->token = p->window.ptr;
    json->at = p->start + at;
    json->end = p->start + p->window.len;
    return more ||
           (p->stream->status != OS_INPUT_END && wrong(p, "the input cannot be read"));
}

static bool pack_text(struct parse *p, struct buf *out)
{
    pack_str(out, p->json.text);
    return utf8_is_text(p->json.text) || wrong(p, "the input is not UTF-8");
}

static bool pack_number(struct parse *p, enum json_kind kind, struct buf *out)
{
    char *text = strndup((const char *) p->json.text.ptr, p->json.text.len);

    CHECK(text != NULL);
    errno = 0;
    if (kind == JSON_FLOAT) {
        const msgpack_object o = { MSGPACK_OBJECT_FLOAT64, { .f64 = strtod(text, NULL) } };

        pack_object(out, &o);
        if (!isfinite(o.via.f64)) wrong(p, "a number is too large");
    } else {
        if (text[0] == '-') pack_int(out, strtoll(text, NULL, 10));
        else pack_uint(out, strtoull(text, NULL, 10));
        if (errno == ERANGE) wrong(p, "an integer does not fit in 64 bits");
    }
    free(text);
    return p->json.why == NULL;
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

static bool parse_key(struct parse *p, struct buf *content, struct buf *keys, uint32_t count)
{
    if (!json_parse_member(&p->json, count)) return false;
    if (p->stream != NULL && count == STREAM_MEMBERS_MAX) {
        return wrong(p, "an object has more than 10000 members");
    }
    if (!key_is_new(buf_bytes(keys), p->json.text)) {
        return wrong(p, "an object has a duplicate key");
    }
    buf_put_bytes(keys, p->json.text);
    return pack_text(p, content);
}

static bool parse_container(struct parse *p, bool object, struct buf *out)
{
    struct buf content = { 0 }, keys = { 0 };
    uint32_t count = 0;

    if (p->depth == JSON_DEPTH_MAX) return wrong(p, "the value is nested too deeply");
    p->depth++;
    while ((object ? parse_key(p, &content, &keys, count)
                   : json_parse_element(&p->json, count)) &&
           parse_value(p, &content)) {
        count++;
    }
    p->depth--;
    if (p->json.why == NULL) {
        (object ? pack_map : pack_array)(out, count);
        buf_put_bytes_raw(out, buf_bytes(&content));
    }
    buf_fini(&content);
    buf_fini(&keys);
    return p->json.why == NULL;
}

static bool parse_value(struct parse *p, struct buf *out)
{
    const enum json_kind kind = json_parse_value(&p->json);

    switch (kind) {
    case JSON_INVALID:
        return false;
    case JSON_NULL:
        pack_nil(out);
        return true;
    case JSON_FALSE:
    case JSON_TRUE:
        pack_bool(out, kind == JSON_TRUE);
        return true;
    case JSON_INTEGER:
    case JSON_FLOAT:
        return pack_number(p, kind, out);
    case JSON_STRING:
        return pack_text(p, out);
    case JSON_ARRAY:
    case JSON_OBJECT:
        return parse_container(p, kind == JSON_OBJECT, out);
    }
    return false;
}

/* As some editors and shells of Windows write text: two bytes for each character. */
static bool is_utf16(struct bytes text)
{
    return text.len >= 2 &&
           (memcmp(text.ptr, "\xff\xfe", 2) == 0 || memcmp(text.ptr, "\xfe\xff", 2) == 0 ||
            (text.ptr[0] != '\0' && text.ptr[1] == '\0'));
}

static void check_encoding(struct parse *p)
{
    const struct bytes mark = BYTES_LIT("\xef\xbb\xbf"); /* some editors put it in front */
    struct json_parser *json = &p->json;

    while (p->stream != NULL && (size_t) (json->end - json->at) < mark.len) {
        if (!read_more(json)) break;
    }
    const struct bytes text = bytes_of(json->at, (size_t) (json->end - json->at));

    if (is_utf16(text)) wrong(p, "the input is UTF-16; save it as UTF-8");
    if (p->stream == NULL && !utf8_is_text(text)) wrong(p, "the input is not UTF-8");
    if (bytes_begin_with(text, mark)) json->at += mark.len;
}

static bool parse_document(struct parse *p, struct buf *out, const char **why)
{
    static char room[120];
    const size_t before = out->len;
    struct buf scratch = { 0 };

    p->json.scratch = &scratch;
    p->json.token = p->json.at = p->start;
    check_encoding(p);
    if (json_parse_peek(&p->json) == -1) wrong(p, "the input is empty");
    const bool good = parse_value(p, out) && json_parse_end(&p->json);

    p->json.scratch = NULL;
    buf_fini(&scratch);
    if (good) return true;
    out->len = before;
    snprintf(room, sizeof room, "%s, at byte %" PRIu64, p->json.why,
             p->dropped + (uint64_t) (p->json.at - p->start) + 1);
    *why = room;
    return false;
}

bool json_to_msgpack(struct bytes text, struct buf *out, const char **why)
{
    struct parse p = { .start = text.ptr, .json.end = text.ptr + text.len };

    return parse_document(&p, out, why);
}

bool json_stream_to_msgpack(struct os_input *stream, struct buf *out, const char **why)
{
    struct parse p = { .stream = stream, .json.read_more = read_more };

    buf_reserve(&p.window, 1);
    p.start = p.json.end = p.window.ptr;
    const bool good = parse_document(&p, out, why);

    buf_fini(&p.window);
    return good;
}
