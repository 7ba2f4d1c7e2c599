/* Converts Lua values to MessagePack. See value.h. */
#include <lauxlib.h>
#include <math.h>
#include <msgpack.h>

#include "core/base/limits.h"
#include "core/base/utf8.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

/* Instantiates msgpack-c's packer templates under the names put_nil() and so on. These copies
 * write directly into the buffer, which avoids a callback for every few bytes. */
#define msgpack_pack_inline_func(name)      __attribute__((unused)) static inline int put##name
#define msgpack_pack_inline_func_cint(name) msgpack_pack_inline_func(name)
#define msgpack_pack_inline_func_fixint(name)                                              \
    __attribute__((unused)) static inline int put_fix##name
#define msgpack_pack_user msgpack_packer *
#define msgpack_pack_append_buffer(user, bytes, len)                                       \
    do {                                                                                   \
        buf_put((user)->data, bytes, len);                                                 \
        return 0;                                                                          \
    } while (0)
#include <msgpack/pack_template.h>

enum {
    ITEM_FUEL = 3,   /* the fuel for each value or key */
    ITEMS_PAID = 32, /* values are charged in batches of this size */
};

static_assert(VALUE_DEPTH_MAX + 4 <= RPC_DEPTH_MAX, "a value fits into its message");

struct encoder {
    struct buf *out;
    msgpack_packer pk;
    unsigned depth;
    unsigned items; /* the number of values not yet charged as fuel */
    /* If true, a map must not have both an integer key and its string form, such as 1 and
     * "1". Set by value_encode_result(). */
    bool is_result;
    /* Set once a table that was partly encoded as an array proves not to be one. From then on,
     * each table's keys are inspected before it is encoded. */
    bool doubts;
};

static void encode_value(lua_State *L, int index, struct encoder *e);

static void pay_item(lua_State *L, struct encoder *e)
{
    if (++e->items < ITEMS_PAID) return;
    sandbox_charge(L, ITEMS_PAID * ITEM_FUEL);
    e->items = 0;
}

/* Raises ERR_TOO_LARGE if a header and `more` bytes would exceed REQUEST_BYTES_MAX. */
static void check_size(lua_State *L, const struct encoder *e, size_t more)
{
    if (more <= REQUEST_BYTES_MAX && e->out->len + more + 9 <= REQUEST_BYTES_MAX) return;
    fault_raise(L, ERR_TOO_LARGE,
                "the value is larger than %d bytes: return the data in "
                "pages, over several calls",
                (int) REQUEST_BYTES_MAX);
}

static void encode_string(struct encoder *e, const char *s, size_t len)
{
    if (utf8_is_text(bytes_of(s, len))) put_str(&e->pk, len);
    else put_bin(&e->pk, len);
    buf_put(e->out, s, len);
}

static void encode_number(lua_State *L, int index, struct encoder *e)
{
    double number;

    if (lua_isinteger(L, index)) {
        put_int64(&e->pk, lua_tointeger(L, index));
        return;
    }
    number = lua_tonumber(L, index);
    if (!isfinite(number)) {
        fault_raise(L, ERR_SCRIPT_FAILED, "cannot encode a number that is %s",
                    isnan(number) ? "NaN" : "infinite");
    }
    put_double(&e->pk, number);
}

/* Returns false, and writes nothing, if the table is not an array. */
static bool encode_list(lua_State *L, int index, struct encoder *e, size_t count)
{
    const size_t begun = e->out->len;
    const int top = lua_gettop(L);
    size_t at = 0;

    check_size(L, e, count);
    put_array(&e->pk, count);
    for (lua_pushnil(L); keys_next_of_list(L, index, &at); lua_settop(L, top + 1)) {
        encode_value(L, top + 2, e);
    }
    if (at == count) return true;
    e->out->len = begun;
    e->doubts = true;
    return false;
}

static void encode_array(lua_State *L, int index, struct encoder *e, size_t count)
{
    check_size(L, e, count);
    put_array(&e->pk, count);
    for (size_t i = 1; i <= count; i++) {
        lua_rawgeti(L, index, (lua_Integer) i);
        encode_value(L, lua_gettop(L), e);
        lua_pop(L, 1);
    }
}

static void encode_key(lua_State *L, struct encoder *e, const struct key *key)
{
    pay_item(L, e);
    if (key->str == NULL) {
        put_int64(&e->pk, key->integer);
        return;
    }
    check_size(L, e, key->len);
    encode_string(e, key->str, key->len);
}

static void encode_map(lua_State *L, int index, struct encoder *e, const struct keys *k)
{
    const bool may_collide = e->is_result && keys_have_string(k);

    check_size(L, e, k->count);
    put_map(&e->pk, k->count);
    for (size_t i = 0; i < k->count; i++) {
        const struct key place = { .integer = (lua_Integer) i + 1 };
        const struct key *key = k->sequence ? &place : &k->at[i];

        if (may_collide && key->str == NULL) value_check_key(L, index, key->integer);
        encode_key(L, e, key);
        if (key->value != 0) {
            encode_value(L, key->value, e);
            continue;
        }
        key_push(L, key);
        lua_rawget(L, index);
        encode_value(L, lua_gettop(L), e);
        lua_pop(L, 1);
    }
}

static void encode_binary(lua_State *L, int index, struct encoder *e)
{
    const char *s;
    size_t len;

    if (lua_rawgeti(L, index, 1) != LUA_TSTRING) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the table that binary() returned no longer contains a string: do "
                    "not modify that table");
    }
    s = lua_tolstring(L, -1, &len);
    check_size(L, e, len);
    sandbox_charge(L, len / SANDBOX_FUEL_BYTES);
    put_bin(&e->pk, len);
    buf_put(e->out, s, len);
    lua_pop(L, 1);
}

static void encode_keys(lua_State *L, int index, struct encoder *e, enum value_mark mark)
{
    const size_t count = mark == MARK_MAP ? 0 : lua_rawlen(L, index);
    struct keys k;

    if (count > 0 && !e->doubts && encode_list(L, index, e, count)) return;
    keys_gather_pairs(L, index, count > 0, &k);
    if (mark == MARK_ARRAY && !k.sequence) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "an array must have consecutive integer keys "
                    "from 1, and no other keys");
    }
    if (k.sequence && mark != MARK_MAP && (mark != MARK_NONE || k.count > 0)) {
        encode_array(L, index, e, k.count);
    } else {
        encode_map(L, index, e, &k);
    }
}

static void encode_table(lua_State *L, int index, struct encoder *e)
{
    const int top = lua_gettop(L);
    const enum value_mark mark = value_prepare_table(L, &index);

    if (++e->depth > VALUE_DEPTH_MAX) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "a table is cyclic or nested deeper than %d levels", VALUE_DEPTH_MAX);
    }
    luaL_checkstack(L, 8, NULL);
    sandbox_check_stall(L);
    if (mark == MARK_BINARY) encode_binary(L, index, e);
    else encode_keys(L, index, e, mark);
    lua_settop(L, top);
    e->depth--;
}

/* `index` must be an absolute (positive) Lua stack index. */
static void encode_value(lua_State *L, int index, struct encoder *e)
{
    const int type = lua_type(L, index);
    const char *s;
    size_t len;

    pay_item(L, e);
    check_size(L, e, 0);
    if (type == LUA_TTABLE) {
        encode_table(L, index, e);
    } else if (type == LUA_TSTRING) {
        s = lua_tolstring(L, index, &len);
        check_size(L, e, len);
        if (len >= SANDBOX_FUEL_BYTES) sandbox_charge(L, len / SANDBOX_FUEL_BYTES);
        encode_string(e, s, len);
    } else if (type == LUA_TNUMBER) {
        encode_number(L, index, e);
    } else if (type == LUA_TBOOLEAN) {
        if (lua_toboolean(L, index)) put_true(&e->pk);
        else put_false(&e->pk);
    } else if (type == LUA_TNIL || value_is_null(L, index)) {
        put_nil(&e->pk);
    } else {
        fault_raise(L, ERR_SCRIPT_FAILED, "cannot encode a value of type %s",
                    lua_typename(L, type));
    }
}

static void encode(lua_State *L, int index, struct buf *out, bool is_result)
{
    struct encoder e = { .out = out, .pk = { .data = out }, .is_result = is_result };

    luaL_checkstack(L, 8, NULL);
    encode_value(L, lua_absindex(L, index), &e);
    sandbox_charge(L, e.items * ITEM_FUEL);
}

void value_encode(lua_State *L, int index, struct buf *out)
{
    encode(L, index, out, false);
}

void value_encode_result(lua_State *L, int index, struct buf *out)
{
    encode(L, index, out, true);
}
