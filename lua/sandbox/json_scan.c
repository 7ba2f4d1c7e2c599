/* Strings and numbers out of JSON: json_inside.h. */
#include <math.h>
#include <string.h>

#include "core/base/utf8.h"
#include "lua/sandbox/decimal.h"
#include "lua/sandbox/json_inside.h"

enum {
    NUMBER_BYTES_MAX = 64, /* of one that is no integer: more digits mean nothing */
    PLAIN_BYTES_MAX = 20,  /* of digits and a point: 64 bits hold them */
    PLAIN_DIGITS_MAX = 18, /* of an integer: it fits whatever they are */
};

/* --- strings --- */

static unsigned read_hex(struct json_reader *r)
{
    unsigned v = 0;

    for (int i = 0; i < 4; i++) {
        const int digit = hex_digit(json_peek(r));

        if (digit < 0) json_refuse(r, "\\u needs four hexadecimal digits");
        v = v << 4 | (unsigned) digit;
        r->at++;
    }
    return v;
}

/* Two halves of a pair make one character; a half alone makes none. */
static unsigned read_unicode(struct json_reader *r)
{
    const unsigned high = read_hex(r);
    unsigned low = 0;

    if (high < 0xd800 || high > 0xdfff) return high;
    if (high < 0xdc00 && r->end - r->at > 2 && r->at[0] == '\\' && r->at[1] == 'u') {
        r->at += 2;
        low = read_hex(r);
    }
    if (low < 0xdc00 || low > 0xdfff) json_refuse(r, "incomplete surrogate pair");
    return 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00);
}

static void read_escape(struct json_reader *r)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
    const char *found;

    r->at++;
    if (json_peek(r) == 'u') {
        r->at++;
        utf8_put(r->room, read_unicode(r));
        return;
    }
    found = json_peek(r) > 0 ? strchr(from, json_peek(r)) : NULL;
    if (found != NULL) buf_put_u8(r->room, (uint8_t) to[found - from]);
    else json_refuse(r, "invalid escape in a string");
    r->at++;
}

/* The highest bit of the first byte that is a quote, a backslash or a control is the lowest
 * one that is set; 0: none is. */
static uint64_t ends_in(uint64_t eight)
{
    const uint64_t ones = UINT64_MAX / 255, high = ones << 7;
    const uint64_t quote = eight ^ ones * '"', slash = eight ^ ones * '\\';

    return (((eight - ones * 0x20) & ~eight) | ((quote - ones) & ~quote) |
            ((slash - ones) & ~slash)) &
           high;
}

/* Where the plain characters end that begin here. */
static const char *plain_end(const struct json_reader *r)
{
    const char *c = r->at;

    for (; r->end - c >= 8; c += 8) {
        const uint64_t ends = ends_in(get_u64((const uint8_t *) c));

        if (ends != 0) return c + __builtin_ctzll(ends) / 8;
    }
    while (c < r->end && *c != '"' && *c != '\\' && (unsigned char) *c >= 0x20) c++;
    return c;
}

static const char *push_escaped(struct json_reader *r, const char *start)
{
    buf_clear(r->room);
    buf_put(r->room, start, (size_t) (r->at - start));
    while (json_peek(r) != '"') {
        if (json_peek(r) != '\\') {
            json_refuse(r, "unterminated string, or unescaped control character");
        }
        read_escape(r);
        start = r->at;
        r->at = plain_end(r);
        buf_put(r->room, start, (size_t) (r->at - start));
    }
    r->at++;
    lua_pushlstring(r->L, (const char *) r->room->ptr, r->room->len);
    return NULL;
}

const char *json_push_string(struct json_reader *r)
{
    const char *start = ++r->at;
    const size_t left = (size_t) (r->end - start);

    r->at = plain_end(r);
    if (json_peek(r) != '"') return push_escaped(r, start);
    r->at++; /* mostly: as it stands there */
    return string_cache_push(&r->known, r->L, bytes_of(start, left),
                             (size_t) (r->at - 1 - start));
}

/* --- numbers --- */

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

static void skip_digits(struct json_reader *r)
{
    if (!is_digit(json_peek(r))) json_refuse(r, "invalid number");
    while (is_digit(json_peek(r))) r->at++;
}

static void push_float(struct json_reader *r, const char *start)
{
    const size_t len = (size_t) (r->at - start);
    char text[NUMBER_BYTES_MAX + 1] = { 0 };

    if (len <= NUMBER_BYTES_MAX) memcpy(text, start, len);
    else json_refuse(r, "number has too many digits");
    if (lua_stringtonumber(r->L, text) == 0 || !isfinite(lua_tonumber(r->L, -1))) {
        json_refuse(r, "number is too large");
    }
}

static void push_integer(struct json_reader *r, const char *start)
{
    const bool negative = *start == '-';
    const uint64_t max = (uint64_t) INT64_MAX + negative;
    uint64_t v = 0;

    for (const char *c = start + negative; c < r->at; c++) {
        const uint64_t digit = (uint64_t) (*c - '0');

        if (v > (max - digit) / 10) json_refuse(r, "integer does not fit in 64 bits");
        v = 10 * v + digit;
    }
    lua_pushinteger(r->L, (lua_Integer) (negative ? 0 - v : v));
}

/* Without an exponent, and with so few digits that they fit. False: it is another number,
 * or none. */
static bool push_plain(struct json_reader *r)
{
    const bool negative = *r->at == '-';
    const char *first = r->at + negative, *c = first, *point = NULL;
    uint64_t digits = 0;
    double number;

    for (; c < r->end && c - first <= PLAIN_BYTES_MAX; c++) {
        if (is_digit(*c)) digits = 10 * digits + (uint64_t) (*c - '0');
        else if (*c == '.' && point == NULL) point = c;
        else break;
    }
    if (c == first || point == first || point == c - 1) return false;
    if (c - first > (point == NULL ? PLAIN_DIGITS_MAX : PLAIN_BYTES_MAX)) return false;
    if (*first == '0' && c - first > 1 && point != first + 1) return false;
    if (c < r->end && (*c == 'e' || *c == 'E' || *c == '.')) return false;
    if (point == NULL) {
        lua_pushinteger(r->L, negative ? -(lua_Integer) digits : (lua_Integer) digits);
    } else {
        if (!decimal_read(digits, (unsigned) (c - point - 1), &number)) return false;
        lua_pushnumber(r->L, negative ? -number : number);
    }
    r->at = c;
    return true;
}

void json_push_number(struct json_reader *r)
{
    const char *start = r->at;
    bool integer = true;

    if (push_plain(r)) return;
    if (json_peek(r) == '-') r->at++;
    if (json_peek(r) == '0') r->at++;
    else skip_digits(r);
    if (json_peek(r) == '.') {
        integer = false;
        r->at++;
        skip_digits(r);
    }
    if (json_peek(r) == 'e' || json_peek(r) == 'E') {
        integer = false;
        r->at++;
        if (json_peek(r) == '+' || json_peek(r) == '-') r->at++;
        skip_digits(r);
    }
    if (integer) push_integer(r, start);
    else push_float(r, start);
}
