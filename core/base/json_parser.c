#include "core/base/json_parser.h"

#include <string.h>

#include "core/base/utf8.h"

bool json_parse_fail(struct json_parser *p, const char *why)
{
    if (p->why == NULL) p->why = why;
    return false;
}

static inline int peek(struct json_parser *p)
{
    while (p->at == p->end) {
        if (p->read_more == NULL || p->why != NULL || !p->read_more(p)) return -1;
    }
    return *p->at;
}

static inline bool accept(struct json_parser *p, int c)
{
    if (peek(p) != c) return false;
    p->at++;
    return true;
}

int json_parse_peek(struct json_parser *p)
{
    int c;

    if (p->why != NULL) return -1;
    p->token = p->at;
    while ((c = peek(p)) == ' ' || c == '\n' || c == '\t' || c == '\r') p->at++;
    p->token = p->at;
    return c;
}

/* --- strings --- */

static bool parse_hex(struct json_parser *p, uint32_t *unit)
{
    *unit = 0;
    for (int i = 0; i < 4; i++, p->at++) {
        const int digit = hex_digit(peek(p));

        if (digit < 0)
            return json_parse_fail(p, "the escape \\u must be followed by four "
                                      "hexadecimal digits");
        *unit = *unit << 4 | (uint32_t) digit;
    }
    return true;
}

static bool parse_unicode(struct json_parser *p)
{
    uint32_t unit, low = 0;

    if (!parse_hex(p, &unit)) return false;
    if (unit >= 0xd800 && unit <= 0xdfff) {
        if (unit < 0xdc00 && accept(p, '\\') && accept(p, 'u') && !parse_hex(p, &low))
            return false;
        if (low < 0xdc00 || low > 0xdfff)
            return json_parse_fail(p, "a \\u escape has an incomplete UTF-16 surrogate "
                                      "pair");
        unit = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
    }
    utf8_put(p->scratch, unit);
    return true;
}

static bool parse_escape(struct json_parser *p)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";

    if (accept(p, 'u')) return parse_unicode(p);
    for (size_t i = 0; i < sizeof from - 1; i++) {
        if (!accept(p, from[i])) continue;
        buf_put_u8(p->scratch, (uint8_t) to[i]);
        return true;
    }
    return json_parse_fail(p, "invalid escape in a string");
}

/* Consumes the bytes that need no decoding, as far as the input is in memory. */
static struct bytes take_plain(struct json_parser *p)
{
    const uint8_t *const first = p->at, *const end = p->end, *c = first;

    while (c < end && *c >= 0x20 && *c != '"' && *c != '\\') c++;
    p->at = c;
    return bytes_of(first, (size_t) (c - first));
}

static bool parse_string(struct json_parser *p)
{
    p->at++;
    p->text = take_plain(p);
    if (p->read_more == NULL && accept(p, '"')) return true; /* the input does not move */
    buf_clear(p->scratch);
    buf_reserve(p->scratch, 1); /* an empty string is not a null one */
    buf_put_bytes_raw(p->scratch, p->text);
    while (!accept(p, '"')) {
        if (peek(p) < 0x20)
            return json_parse_fail(p,
                                   "unterminated string, or unescaped control character");
        if (accept(p, '\\') && !parse_escape(p)) return false;
        buf_put_bytes_raw(p->scratch, take_plain(p));
    }
    p->text = bytes_of(p->scratch->ptr, p->scratch->len);
    return true;
}

/* --- other values --- */

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static bool parse_digits(struct json_parser *p)
{
    if (!is_digit(peek(p))) return json_parse_fail(p, "invalid number");
    while (is_digit(peek(p))) p->at++;
    return true;
}

static enum json_kind parse_number(struct json_parser *p)
{
    enum json_kind kind = JSON_INTEGER;

    (void) accept(p, '-');
    if (!accept(p, '0') && !parse_digits(p)) return JSON_INVALID;
    if (accept(p, '.')) {
        kind = JSON_FLOAT;
        if (!parse_digits(p)) return JSON_INVALID;
    }
    if (accept(p, 'e') || accept(p, 'E')) {
        kind = JSON_FLOAT;
        if (!accept(p, '-')) (void) accept(p, '+');
        if (!parse_digits(p)) return JSON_INVALID;
    }
    p->text = bytes_of(p->token, (size_t) (p->at - p->token));
    return kind;
}

static enum json_kind parse_word(struct json_parser *p, const char *word,
                                 enum json_kind kind)
{
    while (*word != '\0' && accept(p, *word)) word++;
    if (*word == '\0') return kind;
    p->at = p->token;
    json_parse_fail(p, "expected a value");
    return JSON_INVALID;
}

enum json_kind json_parse_value(struct json_parser *p)
{
    const int c = json_parse_peek(p);

    if (p->why != NULL) return JSON_INVALID;
    if (c == '[' || c == '{') {
        p->at++;
        return c == '[' ? JSON_ARRAY : JSON_OBJECT;
    }
    if (c == '"') return parse_string(p) ? JSON_STRING : JSON_INVALID;
    if (c == '-' || is_digit(c)) return parse_number(p);
    if (c == 't') return parse_word(p, "true", JSON_TRUE);
    if (c == 'f') return parse_word(p, "false", JSON_FALSE);
    return parse_word(p, "null", JSON_NULL);
}

/* --- arrays and objects --- */

static bool accept_token(struct json_parser *p, int c)
{
    return json_parse_peek(p) == c && accept(p, c);
}

bool json_parse_element(struct json_parser *p, size_t count)
{
    if (accept_token(p, ']') || p->why != NULL) return false;
    return count == 0 || accept(p, ',') ||
           json_parse_fail(p, "expected , or ] in an array");
}

bool json_parse_member(struct json_parser *p, size_t count)
{
    if (accept_token(p, '}') || p->why != NULL) return false;
    if (count > 0 && !accept(p, ','))
        return json_parse_fail(p, "expected , or } in an object");
    if (json_parse_peek(p) != '"')
        return json_parse_fail(p, "expected an object key in double quotes");
    return parse_string(p) &&
           (accept_token(p, ':') || json_parse_fail(p, "expected : after a key"));
}

bool json_parse_end(struct json_parser *p)
{
    if (json_parse_peek(p) != -1) json_parse_fail(p, "unexpected text after the value");
    return p->why == NULL;
}
