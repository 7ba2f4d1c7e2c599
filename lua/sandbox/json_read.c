/* JSON to Lua values: json.h. */
#include <lauxlib.h>
#include <string.h>

#include "core/base/limits.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/json_inside.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"

static void push_value(struct json_reader *r);

_Noreturn void json_refuse(const struct json_reader *r, const char *why)
{
    int line = 1;

    for (const char *c = r->start; c < r->at; c++) line += *c == '\n';
    fault_raise(r->L, ERR_BAD_PARAMS, "json: line %d: %s", line, why);
}

static inline int skip_blank(struct json_reader *r)
{
    if (json_peek(r) > ' ') return json_peek(r); /* mostly there is none */
    while (r->at < r->end &&
           (*r->at == ' ' || *r->at == '\n' || *r->at == '\t' || *r->at == '\r')) {
        r->at++;
    }
    return json_peek(r);
}

static void take(struct json_reader *r, char want, const char *why)
{
    if (skip_blank(r) != want) json_refuse(r, why);
    r->at++;
}

/* Parts wait on the stack, so that most tables are made as large as they will be. Below
 * them is a place for the table, nil until there is one. */
enum {
    PARTS_MAX = 64,
    PARTS_EXPECTED_MAX = 1024,
    DEPTH_STEP = 4, /* room on the stack is asked for so many tables in each other */
};

/* `count` are read, and there may be more. The outermost value ends with the text: when the
 * others are as long as these, its table need not grow. Of an inner one nobody knows. */
static int parts_expected(const struct json_reader *r, int count)
{
    const size_t all = (size_t) (r->end - r->start), read = (size_t) (r->at - r->start);

    if (r->depth > 1 || count < PARTS_MAX / 2) return count;
    const size_t expected = (size_t) count * all / read;
    return expected < PARTS_EXPECTED_MAX ? (int) expected : PARTS_EXPECTED_MAX;
}

/* `count` values on top become the next ones of the list at `table`. */
static void settle_list(struct json_reader *r, int table, int count, lua_Integer *length)
{
    lua_State *L = r->L;

    if (*length == 0) {
        lua_createtable(L, parts_expected(r, count), 0);
        lua_replace(L, table);
    }
    *length += count;
    for (int i = 0; i < count; i++) lua_rawseti(L, table, *length - i);
}

static void push_array(struct json_reader *r)
{
    lua_Integer length = 0;
    int table, count = 0;

    r->at++;
    if (skip_blank(r) == ']') {
        r->at++;
        lua_newtable(r->L);
        luaL_setmetatable(r->L, VALUE_ARRAY);
        return;
    }
    lua_pushnil(r->L);
    table = lua_gettop(r->L);
    for (;; r->at++) {
        push_value(r);
        if (lua_isnil(r->L, -1)) {
            lua_pop(r->L, 1);
            value_push_null(r->L);
        }
        if (++count == PARTS_MAX) {
            settle_list(r, table, count, &length);
            count = 0;
        }
        if (skip_blank(r) != ',') break;
    }
    settle_list(r, table, count, &length);
    take(r, ']', "expected , or ] in an array");
}

static bool are_different(const char *const names[], int count)
{
    for (int i = 0; i < count; i++) {
        if (names[i] == NULL) return count == 1;
        for (int k = 0; k < i; k++) {
            if (names[k] == names[i]) return false;
        }
    }
    return true;
}

/* The same for `count` names and values. The last of a name counts: so those that are all
 * different, as nearly always, may be taken from the top. */
static void settle_members(struct json_reader *r, int table, int count,
                           const char *const names[])
{
    lua_State *L = r->L;

    if (lua_isnil(L, table)) {
        lua_createtable(L, 0, parts_expected(r, count));
        lua_replace(L, table);
    }
    if (are_different(names, count)) {
        while (count-- > 0) lua_rawset(L, table);
        return;
    }
    for (int at = table + 1; count-- > 0; at += 2) {
        lua_pushvalue(L, at);
        lua_pushvalue(L, at + 1);
        lua_rawset(L, table);
    }
    lua_settop(L, table);
}

static void push_object(struct json_reader *r)
{
    const char *names[PARTS_MAX / 2];
    int table, count = 0;

    r->at++;
    if (skip_blank(r) == '}') {
        r->at++;
        lua_newtable(r->L);
        return;
    }
    lua_pushnil(r->L);
    table = lua_gettop(r->L);
    for (;; r->at++) {
        if (skip_blank(r) != '"')
            json_refuse(r, "expected the name of a member, in double quotes");
        names[count] = json_push_string(r);
        take(r, ':', "expected : after a key");
        push_value(r);
        if (++count == PARTS_MAX / 2) {
            settle_members(r, table, count, names);
            count = 0;
        }
        if (skip_blank(r) != ',') break;
    }
    settle_members(r, table, count, names);
    take(r, '}', "expected , or } in an object");
}

static void take_word(struct json_reader *r, const char *word)
{
    const size_t len = strlen(word);

    if ((size_t) (r->end - r->at) < len || memcmp(r->at, word, len) != 0) {
        json_refuse(r, "expected a value");
    }
    r->at += len;
}

static void push_container(struct json_reader *r)
{
    if (r->depth % DEPTH_STEP == 0) {
        luaL_checkstack(r->L, DEPTH_STEP * (PARTS_MAX + 8), NULL);
    }
    if (++r->depth > JSON_NESTING_MAX) json_refuse(r, "nested too deep");
    if (json_peek(r) == '{') push_object(r);
    else push_array(r);
    r->depth--;
}

static void push_value(struct json_reader *r)
{
    const int c = skip_blank(r);

    if (++r->items == ITEMS_PAID) {
        sandbox_charge(r->L, ITEMS_PAID * ITEM_FUEL);
        r->items = 0;
    }
    switch (c) {
    case '{':
    case '[':
        push_container(r);
        break;
    case '"':
        (void) json_push_string(r);
        break;
    case 't':
        take_word(r, "true");
        lua_pushboolean(r->L, 1);
        break;
    case 'f':
        take_word(r, "false");
        lua_pushboolean(r->L, 0);
        break;
    case 'n':
        take_word(r, "null");
        lua_pushnil(r->L);
        break;
    default:
        if (c != '-' && (c < '0' || c > '9')) json_refuse(r, "expected a value");
        json_push_number(r);
    }
}

void json_value_push(lua_State *L, struct bytes text, struct buf *room)
{
    const char *start = (const char *) text.ptr;
    struct json_reader r = {
        .L = L, .at = start, .start = start, .end = start + text.len, .room = room
    };

    string_cache_init(&r.known, L);
    sandbox_charge(L, text.len / BYTES_OF_FUEL);
    push_value(&r);
    sandbox_charge(L, r.items * ITEM_FUEL);
    if (skip_blank(&r) != -1) json_refuse(&r, "unexpected text after the value");
    string_cache_fini(&r.known, L);
}
