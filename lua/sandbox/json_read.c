/* json_read.c -- converts JSON to Lua values. See json.h. */
#include <lauxlib.h>
#include <math.h>
#include <string.h>

#include "core/base/json_parser.h"
#include "core/base/limits.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/json_inside.h"
#include "lua/sandbox/nulls.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

enum {
    FLOAT_BYTES_MAX = 64, /* more digits cannot change a double */
    PENDING_MAX = 64,     /* the most values stacked before they are moved into a table */
};

struct json_reader {
    lua_State *L;
    struct json_parser json;
    const uint8_t *start;
    unsigned depth;
    unsigned items; /* the number of values not yet charged as fuel */
};

static void push_value(struct json_reader *r);

/* Raises the parser's error if it has one, and otherwise `why`. */
static _Noreturn void fail(struct json_reader *r, const char *why)
{
    int line = 1;

    json_parse_fail(&r->json, why);
    for (const uint8_t *c = r->start; c < r->json.at; c++) line += *c == '\n';
    fault_raise(r->L, ERR_BAD_PARAMS, "json: line %d: %s", line, r->json.why);
}

static void push_text(struct json_reader *r)
{
    lua_pushlstring(r->L, (const char *) r->json.text.ptr, r->json.text.len);
}

static void push_float(struct json_reader *r)
{
    char text[FLOAT_BYTES_MAX + 1] = { 0 };

    if (r->json.text.len > FLOAT_BYTES_MAX) fail(r, "number has too many digits");
    memcpy(text, r->json.text.ptr, r->json.text.len);
    if (lua_stringtonumber(r->L, text) == 0 || !isfinite(lua_tonumber(r->L, -1))) {
        fail(r, "number is too large");
    }
}

static void push_integer(struct json_reader *r)
{
    const struct bytes text = r->json.text;
    const bool negative = text.ptr[0] == '-';
    const uint64_t max = (uint64_t) INT64_MAX + negative;
    uint64_t v = 0;

    for (size_t i = negative; i < text.len; i++) {
        const uint64_t digit = text.ptr[i] - (uint64_t) '0';

        if (v > (max - digit) / 10) fail(r, "integer does not fit in 64 bits");
        v = 10 * v + digit;
    }
    lua_pushinteger(r->L, (lua_Integer) (negative ? 0 - v : v));
}

/* Pops the values above stack index `table` into the array at that index, and creates the
 * array if necessary. Creating it this late lets a small array be allocated once, at its
 * final size. */
static void store_elements(lua_State *L, int table, size_t count)
{
    if (lua_isnil(L, table)) {
        lua_createtable(L, lua_gettop(L) - table, 0);
        lua_replace(L, table);
    }
    while (lua_gettop(L) > table) lua_rawseti(L, table, (lua_Integer) count--);
}

static void push_array(struct json_reader *r, int table)
{
    size_t count = 0;

    while (json_parse_element(&r->json, count)) {
        push_value(r);
        if (lua_isnil(r->L, -1)) {
            lua_pop(r->L, 1);
            value_push_null(r->L);
        }
        if (++count % PENDING_MAX == 0) store_elements(r->L, table, count);
    }
    store_elements(r->L, table, count);
    luaL_setmetatable(r->L, count == 0 ? VALUE_ARRAY : VALUE_DECODED);
}

/* Moves the keys and values above `table` into the table. */
static void store_members(struct json_reader *r, int table)
{
    lua_State *L = r->L;
    const int top = lua_gettop(L);

    if (lua_isnil(L, table)) {
        lua_createtable(L, 0, (top - table) / 2);
        lua_replace(L, table);
    }
    while (lua_gettop(L) > table) {
        if (nulls_add_member(L, table)) continue;
        fail(r,
             lua_pushfstring(L, "an object has the key \"%s\" twice", lua_tostring(L, -1)));
    }
}

static void push_object(struct json_reader *r, int table)
{
    size_t count = 0;

    while (json_parse_member(&r->json, count)) {
        push_text(r);
        push_value(r);
        if (++count % (PENDING_MAX / 2) == 0) store_members(r, table);
    }
    store_members(r, table);
}

static void push_container(struct json_reader *r, bool object)
{
    if (++r->depth > JSON_NESTING_MAX) fail(r, "arrays or objects are nested too deeply");
    luaL_checkstack(r->L, PENDING_MAX + 8, NULL);
    lua_pushnil(r->L); /* reserves the stack slot of the table */
    (object ? push_object : push_array)(r, lua_gettop(r->L));
    if (r->json.why != NULL) fail(r, NULL);
    r->depth--;
}

static void push_value(struct json_reader *r)
{
    const enum json_kind kind = json_parse_value(&r->json);

    if (++r->items == ITEMS_PAID) {
        sandbox_charge(r->L, ITEMS_PAID * ITEM_FUEL);
        r->items = 0;
    }
    switch (kind) {
    case JSON_INVALID:
        fail(r, NULL);
    case JSON_NULL:
        lua_pushnil(r->L);
        break;
    case JSON_FALSE:
    case JSON_TRUE:
        lua_pushboolean(r->L, kind == JSON_TRUE);
        break;
    case JSON_INTEGER:
        push_integer(r);
        break;
    case JSON_FLOAT:
        push_float(r);
        break;
    case JSON_STRING:
        push_text(r);
        break;
    case JSON_ARRAY:
    case JSON_OBJECT:
        push_container(r, kind == JSON_OBJECT);
        break;
    }
}

void json_value_push(lua_State *L, struct bytes text, struct buf *room)
{
    struct json_reader r = {
        .L = L,
        .json = { .at = text.ptr, .end = text.ptr + text.len, .scratch = room },
        .start = text.ptr,
    };

    sandbox_charge(L, text.len / BYTES_OF_FUEL);
    push_value(&r);
    sandbox_charge(L, r.items * ITEM_FUEL);
    if (!json_parse_end(&r.json)) fail(&r, NULL);
}
