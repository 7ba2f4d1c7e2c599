/* schema.c -- validates an `about` table and compiles it. */
#include "lua/api/schema.h"

#include <lauxlib.h>
#include <string.h>

#include "core/base/utf8.h"
#include "lua/api/tx_grant.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

#define OTHERS "..."

enum {
    TYPE_FUEL = 20,
    TYPES_MAX =
        20000, /* of a recipe and its libraries; a shared table counts each time it is used */
};

static const char *const KIND_NAMES[SCHEMA_KINDS] = {
    [SCHEMA_ANY] = "any",         [SCHEMA_NIL] = "nil",
    [SCHEMA_BOOLEAN] = "boolean", [SCHEMA_INTEGER] = "integer",
    [SCHEMA_NATURAL] = "natural", [SCHEMA_NUMBER] = "number",
    [SCHEMA_STRING] = "string",   [SCHEMA_BYTES] = "bytes",
    [SCHEMA_PATH] = "path",       [SCHEMA_NAME] = "name",
    [SCHEMA_TABLE] = "table",     [SCHEMA_LIST] = "list",
    [SCHEMA_MAP] = "map",         [SCHEMA_RECORD] = "record",
};

/* The position of the value on top of the stack within `about`. */
struct about_place {
    const struct about_place *outer;
    const char *key;
};

/* --- errors --- */

static const char *push_place(lua_State *L, const struct about_place *at)
{
    if (at == NULL) return lua_pushliteral(L, "about");
    lua_pushfstring(L, "%s.%s", push_place(L, at->outer), at->key);
    lua_remove(L, -2);
    return lua_tostring(L, -1);
}

static _Noreturn void reject(lua_State *L, const struct about_place *at, const char *format,
                             const char *detail)
{
    luaL_checkstack(L, 8, NULL);
    const char *place = push_place(L, at);

    fault_raise(L, ERR_SCRIPT_FAILED, "%s: %s", place, lua_pushfstring(L, format, detail));
}

/* --- storage --- */

static uint32_t add_name(lua_State *L, struct schema *s, const struct about_place *at,
                         struct bytes name)
{
    const uint32_t offset = (uint32_t) s->names.len;

    if (name.len == 0 || name.len > SCHEMA_NAME_BYTES_MAX || !utf8_is_text(name) ||
        memchr(name.ptr, 0, name.len) != NULL) {
        reject(L, at, "a name must be 1 to 64 bytes of UTF-8 text without a zero byte",
               NULL);
    }
    buf_put_bytes_raw(&s->names, name);
    buf_put_u8(&s->names, 0);
    return offset;
}

static struct schema_range add_types(lua_State *L, struct schema *s,
                                     const struct about_place *at, size_t count)
{
    const size_t first = s->types.len / sizeof(struct schema_type);
    const struct schema_type any = { .kind = SCHEMA_ANY, .optional = true };

    if (first + count > TYPES_MAX)
        reject(L, at, "the recipe declares more than 20000 types", NULL);
    sandbox_charge(L, count * TYPE_FUEL);
    for (size_t i = 0; i < count; i++) buf_put(&s->types, &any, sizeof any);
    return (struct schema_range){ (uint32_t) first, (uint32_t) count };
}

/* --- the table on top of the stack --- */

/* Pushes one value, as keys_gather() does. */
static void gather_names(lua_State *L, const struct about_place *at, struct keys *k)
{
    if (!lua_istable(L, -1))
        reject(L, at, "expected a table, not a %s", luaL_typename(L, -1));
    keys_gather(L, lua_gettop(L), k);
    if (k->count > 0 && (k->sequence || k->at[0].str == NULL)) {
        reject(L, at, "expected a table whose keys are names", NULL);
    }
}

static bool is_listed(const char *list, const char *word)
{
    const size_t len = strlen(word);

    for (const char *at = list; at != NULL; at = strchr(at, ' ')) {
        at += *at == ' ';
        if (len > 0 && strncmp(at, word, len) == 0 && (at[len] == ',' || at[len] == 0))
            return true;
    }
    return false;
}

/* A misspelled key would silently disable a check. */
static void allow_keys(lua_State *L, const struct about_place *at, const char *list,
                       bool has_kind)
{
    sandbox_check_stall(L);
    for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) {
        if (has_kind && lua_isinteger(L, -2) && lua_tointeger(L, -2) == 1) continue;
        if (lua_type(L, -2) == LUA_TSTRING && is_listed(list, lua_tostring(L, -2)))
            continue;
        const struct about_place key = { at, lua_type(L, -2) == LUA_TSTRING
                                                 ? lua_tostring(L, -2)
                                                 : "?" };

        reject(L, &key, "unknown key; expected one of %s", list);
    }
}

static void expect_text(lua_State *L, const struct about_place *at)
{
    if (lua_type(L, -1) != LUA_TSTRING) reject(L, at, "expected a string", NULL);
    sandbox_charge(L, lua_rawlen(L, -1) / SANDBOX_FUEL_BYTES);
    if (!utf8_is_text(text_at(L, -1))) reject(L, at, "expected UTF-8 text", NULL);
}

static void check_text_member(lua_State *L, const struct about_place *at, const char *key)
{
    if (lua_getfield(L, -1, key) != LUA_TNIL)
        expect_text(L, &(struct about_place){ at, key });
    lua_pop(L, 1);
}

static bool read_flag(lua_State *L, const struct about_place *at, const char *key,
                      bool otherwise)
{
    const int type = lua_getfield(L, -1, key);
    const bool flag = type == LUA_TNIL ? otherwise : lua_toboolean(L, -1);

    if (type != LUA_TNIL && type != LUA_TBOOLEAN)
        reject(L, at, "%s must be true or false", key);
    lua_pop(L, 1);
    return flag;
}

static bool read_bound(lua_State *L, const struct about_place *at, const char *key,
                       int64_t *bound)
{
    const bool given = lua_getfield(L, -1, key) != LUA_TNIL;
    int is_whole = 0;

    *bound = lua_type(L, -1) == LUA_TNUMBER ? lua_tointegerx(L, -1, &is_whole) : 0;
    if (given && !is_whole) reject(L, at, "%s must be an integer", key);
    lua_pop(L, 1);
    return given;
}

/* --- types --- */

static void read_type(lua_State *L, struct schema *s, const struct about_place *at,
                      uint32_t index);

static void read_kind(lua_State *L, const struct about_place *at, struct schema_type *t)
{
    if (lua_type(L, -1) != LUA_TSTRING)
        reject(L, at, "expected a type, such as \"string\"", NULL);
    struct bytes name = text_at(L, -1);

    t->optional = name.len > 0 && name.ptr[name.len - 1] == '?';
    name.len -= t->optional;
    for (t->kind = 0; t->kind < SCHEMA_KINDS; t->kind++) {
        if (bytes_equal(name, bytes_str(KIND_NAMES[t->kind]))) return;
    }
    reject(
        L, at,
        "unknown type \"%s\"; the types are path, name, string, bytes, integer, natural, "
        "number, boolean, list, map, record, table, any and nil",
        lua_tostring(L, -1));
}

static void read_fields(lua_State *L, struct schema *s, const struct about_place *at,
                        struct schema_type *t)
{
    struct keys k;

    gather_names(L, at, &k);
    t->open = lua_getfield(L, -2, OTHERS) != LUA_TNIL;
    if (t->open &&
        (lua_type(L, -1) != LUA_TSTRING || strcmp(lua_tostring(L, -1), "any") != 0)) {
        reject(L, at,
               "the key \"...\" must have the value \"any\", which allows undeclared "
               "fields",
               NULL);
    }
    lua_pop(L, 1);
    t->parts = add_types(L, s, at, k.count - t->open);
    for (uint32_t i = 0, index = t->parts.first; i < k.count; i++) {
        const struct about_place field = { at, k.at[i].str };
        const struct bytes name = bytes_of(k.at[i].str, k.at[i].len);

        if (bytes_equal(name, BYTES_LIT(OTHERS))) continue;
        schema_type_at(s, index)->name = add_name(L, s, &field, name);
        lua_getfield(L, -2, field.key);
        read_type(L, s, &field, index++);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

static void read_choices(lua_State *L, struct schema *s, const struct about_place *at,
                         struct schema_type *t)
{
    struct keys k = { .count = 0 };

    if (lua_istable(L, -1)) keys_gather(L, lua_gettop(L), &k);
    if (k.count == 0 || !k.sequence) reject(L, at, "expected a list of strings", NULL);
    lua_pop(L, 1);
    t->parts = add_types(L, s, at, k.count);
    for (uint32_t i = 0; i < k.count; i++) {
        lua_rawgeti(L, -1, i + 1);
        expect_text(L, at);
        schema_type_at(s, t->parts.first + i)->name = add_name(L, s, at, text_at(L, -1));
        lua_pop(L, 1);
    }
}

static void read_parts(lua_State *L, struct schema *s, const struct about_place *at,
                       struct schema_type *t)
{
    const bool has_elements = t->kind == SCHEMA_LIST || t->kind == SCHEMA_MAP;
    const struct about_place part = { at, has_elements               ? "of"
                                          : t->kind == SCHEMA_RECORD ? "fields"
                                                                     : "one_of" };
    const bool given = lua_getfield(L, -1, part.key) != LUA_TNIL;

    if (has_elements) {
        t->parts = add_types(L, s, at, 1);
        read_type(L, s, &part, t->parts.first);
    } else if (t->kind == SCHEMA_RECORD) {
        read_fields(L, s, &part, t);
    } else if (given) {
        read_choices(L, s, &part, t);
    }
    lua_pop(L, 1);
}

static const char *keys_of(enum schema_kind kind)
{
    static const char *const keys[SCHEMA_KINDS] = {
        [SCHEMA_INTEGER] = "doc, check, min, max, unit",
        [SCHEMA_NATURAL] = "doc, check, min, max, unit",
        [SCHEMA_NUMBER] = "doc, check, min, max, unit",
        [SCHEMA_BYTES] = "doc, check, min, max",
        [SCHEMA_LIST] = "doc, check, min, max, of",
        [SCHEMA_MAP] = "doc, check, of",
        [SCHEMA_RECORD] = "doc, check, fields",
        [SCHEMA_STRING] = "doc, check, min, max, one_of",
    };

    return keys[kind] != NULL ? keys[kind] : "doc, check";
}

static void read_unit(lua_State *L, struct schema *s, const struct about_place *at,
                      struct schema_type *t)
{
    const struct about_place unit = { at, "unit" };

    t->has_unit = lua_getfield(L, -1, unit.key) != LUA_TNIL;
    if (t->has_unit) {
        expect_text(L, &unit);
        t->unit = add_name(L, s, &unit, text_at(L, -1));
    }
    lua_pop(L, 1);
}

/* { "kind", option = ... } */
static void read_options(lua_State *L, struct schema *s, const struct about_place *at,
                         struct schema_type *t)
{
    lua_rawgeti(L, -1, 1);
    read_kind(L, at, t);
    lua_pop(L, 1);
    allow_keys(L, at, keys_of(t->kind), true);
    check_text_member(L, at, "doc");
    t->unchecked = !read_flag(L, at, "check", true);
    t->has_min = read_bound(L, at, "min", &t->min);
    t->has_max = read_bound(L, at, "max", &t->max);
    if (t->has_min && t->has_max && t->min > t->max)
        reject(L, at, "`min` is greater than `max`", NULL);
    read_unit(L, s, at, t);
    read_parts(L, s, at, t);
}

/* `about` must remain a value that can be encoded. This also ends a cycle. */
static void check_depth(lua_State *L, const struct about_place *at)
{
    int depth = 1;

    for (const struct about_place *p = at; p != NULL; p = p->outer) depth++;
    if (depth > VALUE_DEPTH_MAX)
        reject(L, at, "tables are nested more than 12 levels deep", NULL);
    luaL_checkstack(L, 8, NULL);
}

static void read_type(lua_State *L, struct schema *s, const struct about_place *at,
                      uint32_t index)
{
    struct schema_type t = { .kind = SCHEMA_RECORD,
                             .name = schema_type_at(s, index)->name };

    if (lua_istable(L, -1)) {
        check_depth(L, at);
        if (lua_rawlen(L, -1) > 0) read_options(L, s, at, &t);
        else read_fields(L, s, at, &t);
    } else {
        read_kind(L, at, &t);
        if (t.kind == SCHEMA_LIST || t.kind == SCHEMA_MAP) {
            reject(L, at, "the element type is missing: write { \"%s\", of = TYPE }",
                   lua_tostring(L, -1));
        }
        if (t.kind == SCHEMA_RECORD) {
            reject(L, at,
                   "this type needs `fields`, as in { \"%s\", fields = { owner = "
                   "\"string\" } }",
                   lua_tostring(L, -1));
        }
    }
    *schema_type_at(s, index) = t;
}

/* --- functions --- */

/* A text, or { doc = text, fields = {...} }. */
static void read_error(lua_State *L, struct schema *s, const struct about_place *at,
                       uint32_t index)
{
    struct schema_type t = { .kind = SCHEMA_RECORD,
                             .name = add_name(L, s, at, bytes_str(at->key)) };

    if (strspn(at->key, "abcdefghijklmnopqrstuvwxyz0123456789_") != strlen(at->key)) {
        reject(L, at, "an error code must consist of a-z, 0-9 and _", NULL);
    }
    if (lua_istable(L, -1)) {
        allow_keys(L, at, "doc, fields", false);
        check_text_member(L, at, "doc");
        if (lua_getfield(L, -1, "fields") != LUA_TNIL) {
            read_fields(L, s, &(struct about_place){ at, "fields" }, &t);
        }
        lua_pop(L, 1);
    } else {
        expect_text(L, at);
    }
    t.open = true;
    *schema_type_at(s, index) = t;
}

static struct schema_range read_errors(lua_State *L, struct schema *s,
                                       const struct about_place *at)
{
    struct keys k;

    gather_names(L, at, &k);
    const struct schema_range errors = add_types(L, s, at, k.count);

    for (uint32_t i = 0; i < k.count; i++) {
        lua_getfield(L, -2, k.at[i].str);
        read_error(L, s, &(struct about_place){ at, k.at[i].str }, errors.first + i);
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    return errors;
}

static void read_args(lua_State *L, struct schema *s, const struct about_place *at,
                      uint32_t index)
{
    struct schema_type t = { .kind = SCHEMA_RECORD };

    read_fields(L, s, at, &t);
    *schema_type_at(s, index) = t;
}

static bool can_be_called(struct bytes name)
{
    static const char allowed[] =
        "0123456789-_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    const char *text = (const char *) name.ptr;

    return text[0] >= 'A' && text[0] != '_' && strspn(text, allowed) == name.len &&
           strcmp(text, "cancel") != 0;
}

/* `name` is a Lua string. */
static bool is_public_function(lua_State *L, int module, struct bytes name)
{
    const bool found = lua_getfield(L, module, (const char *) name.ptr) == LUA_TFUNCTION;

    lua_pop(L, 1);
    return found && can_be_called(name);
}

static bool has_field(const struct schema *s, uint32_t record, const char *name)
{
    const struct schema_range fields = schema_type_at(s, record)->parts;

    for (uint32_t i = fields.first; i < fields.first + fields.count; i++) {
        if (strcmp(schema_name(s, schema_type_at(s, i)->name), name) == 0) return true;
    }
    return false;
}

/* Whether the value on top of the stack names an argument. */
static bool is_argument(lua_State *L, const struct schema *s,
                        const struct schema_function *f)
{
    return lua_type(L, -1) == LUA_TSTRING &&
           (!f->has_args || has_field(s, f->args, lua_tostring(L, -1)));
}

/* A flag, or the names of the arguments and result fields that identify the resource. */
static void check_exclusive(lua_State *L, const struct schema *s,
                            const struct about_place *at, struct schema_function *f)
{
    const int type = lua_getfield(L, -1, "exclusive");
    bool is_valid = type == LUA_TNIL || type == LUA_TBOOLEAN;

    if (type == LUA_TTABLE) {
        is_valid = lua_rawlen(L, -1) > 0;
        for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) {
            const bool is_result = lua_type(L, -1) == LUA_TSTRING &&
                                   bytes_begin_with(text_at(L, -1), BYTES_LIT("result."));

            f->grant.has_rule |= is_result;
            is_valid =
                is_valid && lua_isinteger(L, -2) && (is_result || is_argument(L, s, f));
        }
    }
    if (!is_valid)
        reject(L, at,
               "exclusive must be true, false or a list of declared arguments and of "
               "\"result.FIELD\"",
               NULL);
    lua_pop(L, 1);
}

static void check_rule(lua_State *L, const struct schema *s, const struct about_place *at,
                       struct schema_function *f)
{
    const int grant = lua_gettop(L);
    const int conflicts = lua_getfield(L, grant, "conflicts");

    if (conflicts != LUA_TNIL && conflicts != LUA_TFUNCTION)
        reject(L, at, "conflicts must be a function of the arguments of two calls", NULL);
    const int capacity = lua_getfield(L, grant, "capacity");

    if (capacity != LUA_TNIL && capacity != LUA_TFUNCTION &&
        !(lua_isinteger(L, -1) && lua_tointeger(L, -1) > 0))
        reject(L, at, "capacity must be a positive integer or a function of the arguments",
               NULL);
    const int order = lua_getfield(L, grant, "order");

    if (order != LUA_TNIL && order != LUA_TFUNCTION && !is_argument(L, s, f))
        reject(L, at,
               "order must be a declared argument, or a function of the arguments of two "
               "calls",
               NULL);
    f->grant.has_rule |= conflicts != LUA_TNIL || capacity != LUA_TNIL || order != LUA_TNIL;
    lua_settop(L, grant);
}

static void read_release(lua_State *L, struct schema *s, const struct schema_module *m,
                         const struct about_place *at, struct schema_grant *grant)
{
    const int type = lua_getfield(L, -1, "release");

    grant->has_release = type != LUA_TNIL;
    if (grant->has_release &&
        (type != LUA_TSTRING || lua_rawlen(L, -1) > SCHEMA_NAME_BYTES_MAX ||
         !is_public_function(L, m->index, text_at(L, -1)))) {
        reject(L, at, "release must be the name of a public function of this recipe", NULL);
    }
    grant->release = (uint32_t) s->names.len;
    if (grant->has_release) buf_printf(&s->names, "%s.%s", m->recipe, lua_tostring(L, -1));
    else buf_printf(&s->names, "%s.%s" GRANT_RELEASE_SUFFIX, m->recipe, at->outer->key);
    buf_put_u8(&s->names, 0);
    lua_pop(L, 1);
}

static void read_grant(lua_State *L, struct schema *s, const struct schema_module *m,
                       const struct about_place *at, struct schema_function *f)
{
    if (!lua_istable(L, -1))
        reject(L, at, "expected a table, such as { exclusive = true }", NULL);
    if (strlen(at->outer->key) + strlen(GRANT_REMAINING_SUFFIX) > SCHEMA_NAME_BYTES_MAX)
        reject(L, at, "the function's name must not be longer than 53 bytes", NULL);
    allow_keys(L, at, "release, exclusive, conflicts, capacity, order, own_try", false);
    check_exclusive(L, s, at, f);
    check_rule(L, s, at, f);
    read_release(L, s, m, at, &f->grant);
    f->grant.is_declared = true;
    f->grant.lists_try = f->has_args && has_field(s, f->args, "try");
    if (f->has_args) {
        f->grant.listed = (uint8_t) (GRANT_DELAY * has_field(s, f->args, "delay") |
                                     GRANT_MAX_HOLD * has_field(s, f->args, "max_hold") |
                                     GRANT_MIN_HOLD * has_field(s, f->args, "min_hold"));
    }
    f->grant.own_try = read_flag(L, at, "own_try", false);
    if (f->grant.own_try && !f->grant.lists_try)
        reject(L, at, "with own_try, `args` must list the argument `try`", NULL);
}

static void read_function(lua_State *L, struct schema *s, const struct schema_module *m,
                          const struct about_place *at)
{
    struct schema_function f = { .name = add_name(L, s, at, bytes_str(at->key)) };

    if (!lua_istable(L, -1))
        reject(L, at, "expected a table, not a %s", luaL_typename(L, -1));
    allow_keys(L, at, "doc, role, waits, args, result, errors, grant", false);
    check_text_member(L, at, "doc");
    check_text_member(L, at, "role");
    f.waits = read_flag(L, at, "waits", false);
    f.args = add_types(L, s, at, 2).first;
    f.result = f.args + 1;
    f.has_args = lua_getfield(L, -1, "args") != LUA_TNIL;
    if (f.has_args) read_args(L, s, &(struct about_place){ at, "args" }, f.args);
    if (lua_getfield(L, -2, "result") != LUA_TNIL) {
        read_type(L, s, &(struct about_place){ at, "result" }, f.result);
    }
    if (lua_getfield(L, -3, "errors") != LUA_TNIL) {
        f.errors = read_errors(L, s, &(struct about_place){ at, "errors" });
    }
    if (lua_getfield(L, -4, "grant") != LUA_TNIL)
        read_grant(L, s, m, &(struct about_place){ at, "grant" }, &f);
    lua_pop(L, 4);
    buf_put(&s->functions, &f, sizeof f);
}

/* The entry is on top of the stack. */
static void read_entry(lua_State *L, struct schema *s, const struct schema_module *m,
                       struct bytes name)
{
    const struct about_place at = { NULL, (const char *) name.ptr };

    if (!is_public_function(L, m->index, name)) {
        reject(L, &at,
               "the recipe has no public function with this name. Correct the name, or "
               "start it with _ if this entry is only a note or a setting",
               NULL);
    }
    read_function(L, s, m, &at);
}

struct unmarked_entry {
    struct schema *schema;
    struct schema_module module;
    struct bytes name;
};

/* Arguments: the unmarked_entry, the module and the entry. */
static int read_protected(lua_State *L)
{
    struct unmarked_entry *e = lua_touserdata(L, 1);

    luaL_checkstack(L, 16, NULL);
    e->module.index = 2;
    read_entry(L, e->schema, &e->module, e->name);
    return 0;
}

static bool is_meant_as_declaration(lua_State *L)
{
    const bool has_args = lua_getfield(L, -1, "args") == LUA_TTABLE;
    const bool has_grant = lua_getfield(L, -2, "grant") != LUA_TNIL;

    lua_pop(L, 2);
    return has_args || has_grant;
}

static void read_unmarked_entry(lua_State *L, struct schema *s,
                                const struct schema_module *m, struct bytes name)
{
    struct unmarked_entry e = { s, *m, name };

    if (!lua_istable(L, -1)) return;
    if (m->is_new && is_meant_as_declaration(L)) {
        read_entry(L, s, m, name);
        return;
    }
    if (!is_public_function(L, m->index, name)) return;
    lua_pushcfunction(L, read_protected);
    lua_pushlightuserdata(L, &e);
    lua_pushvalue(L, m->index);
    lua_pushvalue(L, -4);
    const int status = lua_pcall(L, 3, 0, 0);

    sandbox_after_pcall(L, status);
    if (status != LUA_OK) lua_pop(L, 1);
}

/* `about` is on top of the stack. */
static bool has_marker(lua_State *L)
{
    lua_getfield(L, -1, SCHEMA_MARKER);
    const bool is_marked = lua_isinteger(L, -1);

    if (is_marked && lua_tointeger(L, -1) != SCHEMA_FORMAT) {
        reject(L, NULL, "unsupported declaration format: set " SCHEMA_MARKER " = 1", NULL);
    }
    lua_pop(L, 1);
    return is_marked;
}

/* Keys that start with _ are settings, and the author's own notes. */
static void read_marked(lua_State *L, struct schema *s, const struct schema_module *m)
{
    const int about = lua_gettop(L);
    struct keys k;

    check_text_member(L, NULL, "_doc");
    gather_names(L, NULL, &k);
    for (size_t i = 0; i < k.count; i++) {
        if (k.at[i].str[0] == '_') continue;
        lua_getfield(L, about, k.at[i].str);
        read_entry(L, s, m, bytes_of(k.at[i].str, k.at[i].len));
        lua_pop(L, 1);
    }
}

/* A free-form table may have keys of any type. */
static void read_unmarked(lua_State *L, struct schema *s, const struct schema_module *m)
{
    for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) {
        if (lua_type(L, -2) == LUA_TSTRING && lua_tostring(L, -2)[0] != '_')
            read_unmarked_entry(L, s, m, text_at(L, -2));
    }
}

static uint32_t functions_count(const struct schema *s)
{
    return (uint32_t) (s->functions.len / sizeof(struct schema_function));
}

enum schema_found schema_add(lua_State *L, struct schema *s, struct schema_module module,
                             struct schema_range *added)
{
    const int top = lua_gettop(L);
    bool is_marked = false;

    luaL_checkstack(L, 24, NULL);
    *added = (struct schema_range){ .first = functions_count(s) };
    if (lua_getfield(L, module.index, "about") == LUA_TTABLE) {
        is_marked = has_marker(L);
        (is_marked ? read_marked : read_unmarked)(L, s, &module);
    }
    added->count = functions_count(s) - added->first;
    lua_settop(L, top);
    return is_marked ? SCHEMA_MARKED : added->count > 0 ? SCHEMA_SOME : SCHEMA_NONE;
}

const struct schema_function *schema_find(const struct schema *s, struct schema_range among,
                                          struct bytes name)
{
    for (uint32_t i = 0; i < among.count && name.len > 0; i++) {
        const struct schema_function *f = schema_function_at(s, among.first + i);
        const char *declared = schema_name(s, f->name);

        if (declared[0] == (char) name.ptr[0] && bytes_equal(bytes_str(declared), name))
            return f;
    }
    return NULL;
}

void schema_clear(struct schema *s)
{
    buf_clear(&s->functions);
    buf_clear(&s->types);
    buf_clear(&s->names);
}

void schema_fini(struct schema *s)
{
    buf_fini(&s->functions);
    buf_fini(&s->types);
    buf_fini(&s->names);
}
