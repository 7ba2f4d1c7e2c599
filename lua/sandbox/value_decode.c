/* Converts MessagePack to Lua values. See value.h. */
#include <lauxlib.h>
#include <math.h>

#include "core/base/limits.h"
#include "core/base/utf8.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/nulls.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

enum {
    ITEM_FUEL = 2,   /* the fuel for each value, in addition to the fuel for its memory */
    ITEMS_PAID = 32, /* values are charged in batches of this size */
};

struct value_decoder {
    struct reader in;
    unsigned depth;
    unsigned integer_keys;
    unsigned items; /* the number of values not yet charged as fuel */
    bool is_finite; /* NaN and infinities are rejected */
};

static void decode_value(lua_State *L, struct value_decoder *d);

/* Reads `size` big-endian bytes. If the input is truncated, sets d->in.bad. */
static uint64_t read_be(struct value_decoder *d, unsigned size)
{
    uint64_t v = 0;

    while (size-- > 0) v = v << 8 | read_u8(&d->in);
    return v;
}

/* Raises an error if the input was truncated, before a value is built from it. */
static void check_bytes(lua_State *L, const struct value_decoder *d)
{
    if (d->in.bad) fault_raise(L, ERR_BAD_PARAMS, "the MessagePack value is truncated");
}

static void decode_unsigned(lua_State *L, uint64_t v)
{
    if (v > INT64_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "an integer exceeds the maximum, 9223372036854775807");
    }
    lua_pushinteger(L, (lua_Integer) v);
}

static void decode_signed(lua_State *L, struct value_decoder *d, unsigned size)
{
    unsigned shift = 64 - 8 * size;

    lua_pushinteger(L, (lua_Integer) (read_be(d, size) << shift) >> shift);
}

static void decode_float(lua_State *L, struct value_decoder *d, unsigned size)
{
    uint64_t bits = read_be(d, size);
    uint32_t bits_short = (uint32_t) bits;
    double number;
    float number_short;

    if (size == 4) {
        memcpy(&number_short, &bits_short, 4);
        number = (double) number_short;
    } else {
        memcpy(&number, &bits, 8);
    }
    if (d->is_finite && !isfinite(number)) {
        fault_raise(L, ERR_BAD_PARAMS, "the arguments contain a number that is %s",
                    isnan(number) ? "NaN" : "infinite");
    }
    lua_pushnumber(L, number);
}

static void decode_string(lua_State *L, struct value_decoder *d, uint64_t len)
{
    check_bytes(L, d);
    if (len > reader_left(&d->in)) d->in.bad = true;
    check_bytes(L, d);
    lua_pushlstring(L, (const char *) d->in.at, (size_t) len);
    d->in.at += len;
}

/* Begins a container of `count` items, each of which needs at least one byte of input. */
static int open_table(lua_State *L, struct value_decoder *d, uint64_t count)
{
    check_bytes(L, d);
    if (count > reader_left(&d->in)) d->in.bad = true;
    check_bytes(L, d);
    if (++d->depth > VALUE_DEPTH_MAX) {
        fault_raise(L, ERR_BAD_PARAMS, "the value is nested deeper than %d levels",
                    VALUE_DEPTH_MAX);
    }
    luaL_checkstack(L, 8, NULL);
    /* The table's initial size is capped, because the count comes from untrusted input. */
    return count < 1024 ? (int) count : 1024;
}

static void decode_array(lua_State *L, struct value_decoder *d, uint64_t count)
{
    lua_createtable(L, open_table(L, d, count), 0);
    for (uint64_t i = 1; i <= count; i++) {
        decode_value(L, d);
        if (lua_isnil(L, -1)) {
            lua_pop(L, 1);
            value_push_null(L);
        }
        lua_rawseti(L, -2, (lua_Integer) i);
    }
    luaL_setmetatable(L, count == 0 ? VALUE_ARRAY : VALUE_DECODED);
    d->depth--;
}

static void decode_key(lua_State *L, struct value_decoder *d)
{
    lua_Integer key;

    decode_value(L, d);
    if (lua_type(L, -1) == LUA_TSTRING) return;
    if (!value_to_integer(L, -1, &key)) {
        fault_raise(L, ERR_BAD_PARAMS, "a map's key must be a string or an integer");
    }
    if (++d->integer_keys > VALUE_INTEGER_KEYS_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "the value has too many integer map keys (more than %d in total): use "
                    "string keys or arrays instead",
                    VALUE_INTEGER_KEYS_MAX);
    }
}

static void decode_map(lua_State *L, struct value_decoder *d, uint64_t count)
{
    unsigned integer_keys = d->integer_keys;
    const int map = lua_gettop(L) + 1;

    lua_createtable(L, 0, open_table(L, d, count));
    for (uint64_t i = 0; i < count; i++) {
        decode_key(L, d);
        decode_value(L, d);
        if (i == 0 && !lua_isnil(L, -1)) lua_rawset(L, map); /* it cannot be a repeat */
        else if (!nulls_add_member(L, map))
            fault_raise(L, ERR_BAD_PARAMS, "a map has the key %s twice",
                        lua_tostring(L, -1));
    }
    /* Mark a map that has integer keys, so that it is not mistaken for an array. */
    if (d->integer_keys != integer_keys && !nulls_are_kept(L, map))
        luaL_setmetatable(L, VALUE_MAP);
    d->depth--;
}

/* Decodes the tags 0xc0 to 0xdf. All other tags embed a value or length in the tag byte. */
static void decode_tagged(lua_State *L, struct value_decoder *d, uint8_t tag)
{
    switch (tag) {
    case 0xc0:
        lua_pushnil(L);
        break;
    case 0xc2:
        lua_pushboolean(L, 0);
        break;
    case 0xc3:
        lua_pushboolean(L, 1);
        break;
    case 0xc4:
    case 0xd9:
        decode_string(L, d, read_be(d, 1));
        break;
    case 0xc5:
    case 0xda:
        decode_string(L, d, read_be(d, 2));
        break;
    case 0xc6:
    case 0xdb:
        decode_string(L, d, read_be(d, 4));
        break;
    case 0xca:
        decode_float(L, d, 4);
        break;
    case 0xcb:
        decode_float(L, d, 8);
        break;
    case 0xcc:
    case 0xcd:
    case 0xce:
    case 0xcf:
        decode_unsigned(L, read_be(d, 1u << (tag - 0xcc)));
        break;
    case 0xd0:
    case 0xd1:
    case 0xd2:
    case 0xd3:
        decode_signed(L, d, 1u << (tag - 0xd0));
        break;
    case 0xdc:
        decode_array(L, d, read_be(d, 2));
        break;
    case 0xdd:
        decode_array(L, d, read_be(d, 4));
        break;
    case 0xde:
        decode_map(L, d, read_be(d, 2));
        break;
    case 0xdf:
        decode_map(L, d, read_be(d, 4));
        break;
    default:
        fault_raise(L, ERR_BAD_PARAMS, "MessagePack extension types are not supported");
    }
}

static void decode_value(lua_State *L, struct value_decoder *d)
{
    uint8_t tag = read_u8(&d->in);

    if (++d->items == ITEMS_PAID) {
        sandbox_charge(L, ITEMS_PAID * ITEM_FUEL);
        d->items = 0;
    }
    check_bytes(L, d);
    if (tag < 0x80) {
        lua_pushinteger(L, tag);
    } else if (tag < 0x90) {
        decode_map(L, d, tag & 0x0fu);
    } else if (tag < 0xa0) {
        decode_array(L, d, tag & 0x0fu);
    } else if (tag < 0xc0) {
        decode_string(L, d, tag & 0x1fu);
    } else if (tag < 0xe0) {
        decode_tagged(L, d, tag);
    } else {
        lua_pushinteger(L, (lua_Integer) tag - 256);
    }
    check_bytes(L, d);
}

static void push(lua_State *L, struct bytes msgpack, bool is_finite)
{
    struct value_decoder d = { .in = reader_of(msgpack), .is_finite = is_finite };

    luaL_checkstack(L, 8, NULL);
    sandbox_charge(L, msgpack.len / SANDBOX_FUEL_BYTES + 1);
    decode_value(L, &d);
    sandbox_charge(L, d.items * ITEM_FUEL);
    if (!reader_done(&d.in)) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "there are unexpected bytes after the MessagePack value");
    }
}

void value_push(lua_State *L, struct bytes msgpack)
{
    push(L, msgpack, false);
}

void value_push_arguments(lua_State *L, struct bytes msgpack)
{
    push(L, msgpack, true);
}

/* Reads the rest of a header. Returns how many bytes of content follow it. */
static uint64_t content_len(struct value_decoder *d, uint8_t tag)
{
    if (tag >= 0xa0 && tag < 0xc0) return tag & 0x1fu;
    if (tag >= 0xc4 && tag <= 0xc6) return read_be(d, 1u << (tag - 0xc4));
    if (tag >= 0xc7 && tag <= 0xc9) return 1 + read_be(d, 1u << (tag - 0xc7));
    if (tag == 0xca || tag == 0xcb) return 4u << (tag - 0xca);
    if (tag >= 0xcc && tag <= 0xd3) return 1u << (tag - 0xcc) % 4;
    if (tag >= 0xd4 && tag <= 0xd8) return 1 + (1u << (tag - 0xd4));
    if (tag >= 0xd9 && tag <= 0xdb) return read_be(d, 1u << (tag - 0xd9));
    return 0;
}

/* Skips one value. msgpack-c is unsuitable for this, because it allocates whatever size an
 * untrusted header claims. */
static bool skip_value(struct value_decoder *d, unsigned levels)
{
    const uint8_t tag = read_u8(&d->in);
    uint64_t count;

    if (d->in.bad || tag == 0xc1) return false;
    if (tag >= 0x80 && tag < 0xa0) {
        count = (tag & 0x0fu) * (tag < 0x90 ? 2u : 1u);
    } else if (tag >= 0xdc && tag < 0xe0) {
        count = read_be(d, tag % 2 == 0 ? 2 : 4) * (tag >= 0xde ? 2u : 1u);
    } else {
        const uint64_t len = content_len(d, tag);

        if (d->in.bad || len > reader_left(&d->in)) return false;
        const bool is_str = (tag >= 0xa0 && tag < 0xc0) || (tag >= 0xd9 && tag <= 0xdb);

        d->in.at += len;
        return !is_str || utf8_is_text(bytes_of(d->in.at - len, len));
    }
    if (d->in.bad || levels == 0) return false;
    while (count-- > 0) {
        if (!skip_value(d, levels - 1)) return false;
    }
    return true;
}

bool value_can_be_echoed(struct bytes packed)
{
    struct value_decoder d = { .in = reader_of(packed) };

    return skip_value(&d, VALUE_DEPTH_MAX) && reader_done(&d.in);
}
