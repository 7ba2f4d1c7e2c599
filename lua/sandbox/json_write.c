/* Converts Lua values to JSON. See json.h. */
#include <lauxlib.h>
#include <locale.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>

#include "core/base/limits.h"
#include "core/base/utf8.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/json_inside.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

struct json_writer {
    lua_State *L;
    struct buf *out;
    unsigned depth;
    unsigned items; /* the number of values not yet charged as fuel */
    /* Set after a table was partly encoded as an array but proved to be a map. The keys of
     * later tables are then checked before encoding. */
    bool doubts;
};

static void put_value(struct json_writer *p, int index);

static void check_size(const struct json_writer *p, size_t more)
{
    if (more <= REQUEST_BYTES_MAX && p->out->len + more <= REQUEST_BYTES_MAX) return;
    fault_raise(p->L, ERR_TOO_LARGE, "json: the encoded text is longer than %d bytes",
                (int) REQUEST_BYTES_MAX);
}

static void put_escaped(struct buf *out, uint8_t c)
{
    static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
    const char *found = c == 0 ? NULL : strchr(from, c);
    const char text[] = {
        '\\', 'u', '0', '0', "01"[c >> 4 & 1], "0123456789abcdef"[c & 15]
    };

    if (found != NULL) {
        buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t) to[found - from]);
        return;
    }
    buf_put(out, text, sizeof text);
}

/* True if any of these eight bytes is a quote, a backslash, a control character or not ASCII. */
static bool is_special(uint64_t eight)
{
    const uint64_t ones = UINT64_MAX / 255, high = ones << 7;
    const uint64_t quote = eight ^ ones * '"', slash = eight ^ ones * '\\';

    return ((eight | (eight - ones * 0x20) | (quote - ones) | (slash - ones)) & high) != 0;
}

/* The fast path for strings that need no escaping. Returns false, and writes nothing, if this
 * string may need it. */
static bool put_plain(struct buf *out, const char *s, size_t len)
{
    uint8_t *to;
    size_t i = 0;

    buf_reserve(out, len + 2);
    to = out->ptr + out->len + 1;
    for (; i + 8 <= len; i += 8) {
        uint64_t eight;

        memcpy(&eight, s + i, 8);
        if (is_special(eight)) return false;
        memcpy(to + i, &eight, 8);
    }
    for (; i < len; i++) {
        const uint8_t c = (uint8_t) s[i];

        if (c < 0x20 || c >= 0x80 || c == '"' || c == '\\') return false;
        to[i] = c;
    }
    to[-1] = to[len] = '"';
    out->len += len + 2;
    return true;
}

static void put_string(struct json_writer *p, const char *s, size_t len)
{
    const uint8_t *at = (const uint8_t *) s, *end = at + len;
    const size_t plain_end = p->out->len + len + 2;

    check_size(p, len);
    if (len >= BYTES_OF_FUEL) sandbox_charge(p->L, len / BYTES_OF_FUEL);
    if (put_plain(p->out, s, len)) return;
    if (!utf8_is_text(bytes_of(s, len))) {
        fault_raise(p->L, ERR_SCRIPT_FAILED, "json: a string is not valid UTF-8");
    }
    buf_put_u8(p->out, '"');
    while (at < end) {
        const uint8_t *start = at;

        while (at < end && *at >= 0x20 && *at != '"' && *at != '\\') at++;
        buf_put(p->out, start, (size_t) (at - start));
        if (at < end) put_escaped(p->out, *at++);
    }
    buf_put_u8(p->out, '"');
    sandbox_charge(p->L, (p->out->len - plain_end) / BYTES_OF_FUEL);
}

static void put_integer(struct buf *out, lua_Integer v)
{
    uint64_t left = v < 0 ? 0 - (uint64_t) v : (uint64_t) v;
    char digits[20];
    size_t at = sizeof digits;

    do digits[--at] = (char) ('0' + left % 10);
    while ((left /= 10) > 0);
    if (v < 0) buf_put_u8(out, '-');
    buf_put(out, digits + at, sizeof digits - at);
}

/* Writes a float with the fewest digits that preserve its value. Appends ".0" if the text would
 * otherwise parse as an integer. */
static void put_float(struct json_writer *p, double number)
{
    char text[32];

    if (!isfinite(number)) {
        fault_raise(p->L, ERR_SCRIPT_FAILED, "json: a number must not be %s",
                    isnan(number) ? "NaN" : "infinite");
    }
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, number);
        if (strtod(text, NULL) == number) break;
    }
    /* Replaces the locale's decimal point with '.'. A program that embeds the server may have
     * set a locale. */
    char *point = strchr(text, lua_getlocaledecpoint());

    if (point != NULL) *point = '.';
    buf_put_bytes_raw(p->out, bytes_str(text));
    if (strpbrk(text, ".e") == NULL) buf_put_bytes_raw(p->out, BYTES_LIT(".0"));
}

/* Returns false, and writes nothing, if the table is not an array. */
static bool put_list(struct json_writer *p, int index, size_t count)
{
    const size_t begun = p->out->len;
    const int top = lua_gettop(p->L);
    size_t at = 0;

    buf_put_u8(p->out, '[');
    for (lua_pushnil(p->L); keys_next_of_list(p->L, index, &at);
         lua_settop(p->L, top + 1)) {
        if (at > 1) buf_put_u8(p->out, ',');
        put_value(p, top + 2);
    }
    buf_put_u8(p->out, ']');
    if (at == count) return true;
    p->out->len = begun;
    p->doubts = true;
    return false;
}

static void put_array(struct json_writer *p, int index, size_t count)
{
    buf_put_u8(p->out, '[');
    for (size_t i = 1; i <= count; i++) {
        if (i > 1) buf_put_u8(p->out, ',');
        lua_rawgeti(p->L, index, (lua_Integer) i);
        put_value(p, lua_gettop(p->L));
        lua_pop(p->L, 1);
    }
    buf_put_u8(p->out, ']');
}

static void put_name(struct json_writer *p, const struct key *key)
{
    if (key->str != NULL) {
        put_string(p, key->str, key->len);
    } else {
        buf_put_u8(p->out, '"');
        put_integer(p->out, key->integer);
        buf_put_u8(p->out, '"');
    }
    buf_put_u8(p->out, ':');
}

static void put_object(struct json_writer *p, int index, const struct keys *k)
{
    buf_put_u8(p->out, '{');
    for (size_t i = 0; i < k->count; i++) {
        const struct key place = { .integer = (lua_Integer) i + 1 };
        const struct key *key = k->sequence ? &place : &k->at[i];

        if (i > 0) buf_put_u8(p->out, ',');
        if (key->str == NULL && keys_have_string(k))
            value_check_key(p->L, index, key->integer);
        put_name(p, key);
        if (key->value != 0) {
            put_value(p, key->value);
            continue;
        }
        key_push(p->L, key);
        lua_rawget(p->L, index);
        put_value(p, lua_gettop(p->L));
        lua_pop(p->L, 1);
    }
    buf_put_u8(p->out, '}');
}

static void put_keys(struct json_writer *p, int index, enum value_mark mark)
{
    const size_t count = mark == MARK_MAP ? 0 : lua_rawlen(p->L, index);
    struct keys k;

    if (count > 0 && !p->doubts && put_list(p, index, count)) return;
    keys_gather_pairs(p->L, index, count > 0, &k);
    if (mark == MARK_ARRAY && !k.sequence) {
        fault_raise(p->L, ERR_SCRIPT_FAILED,
                    "an array must have consecutive integer keys from 1, and no "
                    "other keys");
    }
    if (k.sequence && mark != MARK_MAP && (mark != MARK_NONE || k.count > 0)) {
        put_array(p, index, k.count);
    } else {
        put_object(p, index, &k);
    }
}

static void put_table(struct json_writer *p, int index)
{
    const int top = lua_gettop(p->L);
    const enum value_mark mark = value_prepare_table(p->L, &index);

    if (++p->depth > JSON_NESTING_MAX) {
        fault_raise(p->L, ERR_SCRIPT_FAILED,
                    "json: a table contains itself or is nested deeper than %d levels",
                    JSON_NESTING_MAX);
    }
    if (mark == MARK_BINARY) {
        fault_raise(p->L, ERR_SCRIPT_FAILED, "json: binary data cannot be encoded");
    }
    luaL_checkstack(p->L, 8, NULL);
    sandbox_check_stall(p->L);
    put_keys(p, index, mark);
    lua_settop(p->L, top);
    p->depth--;
}

/* `index` must be an absolute (positive) Lua stack index. */
static void put_value(struct json_writer *p, int index)
{
    const int type = lua_type(p->L, index);
    const char *s;
    size_t len;

    if (++p->items == ITEMS_PAID) {
        sandbox_charge(p->L, ITEMS_PAID * ITEM_FUEL);
        p->items = 0;
    }
    check_size(p, 32);
    if (type == LUA_TTABLE) {
        put_table(p, index);
    } else if (type == LUA_TSTRING) {
        s = lua_tolstring(p->L, index, &len);
        put_string(p, s, len);
    } else if (type == LUA_TNUMBER && lua_isinteger(p->L, index)) {
        put_integer(p->out, lua_tointeger(p->L, index));
    } else if (type == LUA_TNUMBER) {
        put_float(p, lua_tonumber(p->L, index));
    } else if (type == LUA_TBOOLEAN) {
        buf_put_bytes_raw(p->out, lua_toboolean(p->L, index) ? BYTES_LIT("true")
                                                             : BYTES_LIT("false"));
    } else if (type == LUA_TNIL || value_is_null(p->L, index)) {
        buf_put_bytes_raw(p->out, BYTES_LIT("null"));
    } else {
        fault_raise(p->L, ERR_SCRIPT_FAILED, "json: cannot encode a value of type %s",
                    lua_typename(p->L, type));
    }
}

void json_value_put(lua_State *L, int index, struct buf *out)
{
    struct json_writer p = { .L = L, .out = out };

    put_value(&p, lua_absindex(L, index));
    sandbox_charge(L, p.items * ITEM_FUEL);
}
