/* json_parse.c -- the reading half of json.h.
 *
 * MessagePack counts its elements in front of them, so the elements of an array or object
 * are packed aside first; the depth bounds how often a byte is copied for that. */
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/json_parser.h"
#include "core/base/list.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/json/json.h"
#include "core/rpc/rpc.h"

/* A stream has no end that would limit these. No valid import comes near them. */
enum { STREAM_TOKEN_BYTES_MAX = 16 << 20, STREAM_MEMBERS_MAX = 10000 };

struct parse {
    struct json_parser json;
    const uint8_t *start;
    struct os_input *stream; /* NULL: all of the text is in memory */
    struct buf window;       /* of a stream: holds the text from start on */
    uint64_t dropped;        /* bytes of the stream before start */
    uint64_t dropped_lines;
    unsigned depth;
};

static bool parse_value(struct parse *p, struct buf *out);

static bool wrong(struct parse *p, const char *why)
{
    return json_parse_fail(&p->json, why);
}

static uint64_t count_newlines(const uint8_t *at, const uint8_t *end)
{
    uint64_t count = 0;

    for (; at != end; at++) count += *at == '\n';
    return count;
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
    p->dropped_lines += count_newlines(p->start, json->token);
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

static int compare_keys(const void *a, const void *b)
{
    return bytes_cmp(*(const struct bytes *) a, *(const struct bytes *) b);
}

/* `keys` has `count` keys, each as LEB128 length and bytes. Sorting keeps large objects cheap. */
static bool has_duplicate(struct bytes keys, uint32_t count)
{
    if (count < 2) return false;
    struct bytes *sorted = mem_alloc(count * sizeof *sorted);
    struct reader r = reader_of(keys);
    bool found = false;

    for (uint32_t i = 0; i < count; i++) sorted[i] = read_bytes(&r, keys.len);
    qsort(sorted, count, sizeof *sorted, compare_keys);
    for (uint32_t i = 1; i < count; i++) found |= bytes_equal(sorted[i - 1], sorted[i]);
    free(sorted);
    return found;
}

static bool parse_key(struct parse *p, struct buf *content, struct buf *keys, uint32_t count)
{
    if (!json_parse_member(&p->json, count)) return false;
    if (p->stream != NULL && count == STREAM_MEMBERS_MAX) {
        return wrong(p, "an object has more than 10000 members");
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
    if (object && has_duplicate(buf_bytes(&keys), count)) wrong(p, "an object has a duplicate key");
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

static void check_encoding(struct parse *p)
{
    enum { BOM_BYTES = 3 };
    struct json_parser *json = &p->json;

    while (p->stream != NULL && (size_t) (json->end - json->at) < BOM_BYTES) {
        if (!read_more(json)) break;
    }
    const struct bytes text = bytes_of(json->at, (size_t) (json->end - json->at));

    if (text_is_utf16(text) || (text.len >= 2 && text.ptr[0] != '\0' && text.ptr[1] == '\0')) wrong(p, "the input is UTF-16; save it as UTF-8");
    if (p->stream == NULL && !utf8_is_text(text)) wrong(p, "the input is not UTF-8");
    json->at = text_without_bom(text).ptr;
}

/* Names what people write in place of JSON, from the text at the error. */
static const char *hint_of(struct bytes rest)
{
    static const char *const hints[][2] = {
        { "//", "JSON does not allow comments" },
        { "/*", "JSON does not allow comments" },
        { "#", "JSON does not allow comments" },
        { "```", "remove the Markdown code fence" },
        { "'", "JSON strings need double quotes" },
        { "\xe2\x80\x9c", "replace the typographic quotes with \"" },
        { "\xc2\xa0", "replace the no-break space with a space" },
        { "NaN", "JSON does not allow NaN" },
        { "Infinity", "JSON does not allow Infinity" },
    };

    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        if (bytes_begin_with(rest, bytes_str(hints[i][0]))) return hints[i][1];
    }
    return NULL;
}

static bool is_after_trailing_comma(const struct parse *p)
{
    const struct bytes before = text_trim(bytes_of(p->start, (size_t) (p->json.at - p->start)));

    return p->json.at < p->json.end && (*p->json.at == ']' || *p->json.at == '}') &&
           before.len > 0 && before.ptr[before.len - 1] == ',';
}

static const char *describe_error(const struct parse *p)
{
    static _Thread_local char room[240];
    const uint64_t line = p->dropped_lines + count_newlines(p->start, p->json.at) + 1;
    const char *hint = is_after_trailing_comma(p)
                           ? "remove the trailing comma"
                           : hint_of(bytes_of(p->json.at, (size_t) (p->json.end - p->json.at)));
    char where[32] = "";

    if (line > 1) snprintf(where, sizeof where, " (line %" PRIu64 ")", line);
    snprintf(room, sizeof room, "%s, at byte %" PRIu64 "%s%s%s", p->json.why,
             p->dropped + (uint64_t) (p->json.at - p->start) + 1, where,
             hint == NULL ? "" : ": ", hint == NULL ? "" : hint);
    return room;
}

static bool parse_document(struct parse *p, struct buf *out, const char **why)
{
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
    *why = describe_error(p);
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
