/* schema_check.c -- checks arguments, results and errors against a schema. */
#include <lauxlib.h>
#include <string.h>

#include "core/base/utf8.h"
#include "core/tree/path.h"
#include "lua/api/schema.h"
#include "lua/api/tx.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

enum { VALUE_FUEL = 5, ENTRIES_OF_FUEL = 2, ENTRIES_MAX = 8 };

/* The position of the value on top of the stack, such as items[2].path. */
struct value_place {
    const struct value_place *outer;
    const char *field; /* NULL: `element` applies */
    lua_Integer element;
};

struct schema_checker {
    lua_State *L;
    const struct schema *schema;
    const char *recipe;
    bool is_input; /* a mismatch is the caller's mistake, and not the recipe's */
};

static const char *const EXPECTED[SCHEMA_KINDS] = {
    [SCHEMA_ANY] = "anything",
    [SCHEMA_NIL] = "nil",
    [SCHEMA_BOOLEAN] = "true or false",
    [SCHEMA_INTEGER] = "an integer",
    [SCHEMA_NATURAL] = "an integer of 0 or more",
    [SCHEMA_NUMBER] = "a number",
    [SCHEMA_STRING] = "a string",
    [SCHEMA_BYTES] = "a string",
    [SCHEMA_PATH] = "the path of a node",
    [SCHEMA_NAME] = "a string",
    [SCHEMA_TABLE] = "a table",
    [SCHEMA_LIST] = "an array",
    [SCHEMA_MAP] = "a map with string keys",
    [SCHEMA_RECORD] = "a map of names to values",
};

/* --- errors --- */

static const char *push_place(lua_State *L, const struct value_place *at)
{
    luaL_checkstack(L, 8, NULL);
    if (at == NULL) return lua_pushliteral(L, "the arguments");
    if (at->outer == NULL) return lua_pushstring(L, at->field);
    const char *outer = push_place(L, at->outer);

    if (at->field != NULL) lua_pushfstring(L, "%s.%s", outer, at->field);
    else lua_pushfstring(L, "%s[%I]", outer, at->element);
    lua_remove(L, -2);
    return lua_tostring(L, -1);
}

/* The message is on top of the stack. */
static _Noreturn void raise_mismatch(const struct schema_checker *c,
                                     const struct value_place *at)
{
    lua_State *L = c->L;
    const int message = lua_gettop(L);

    if (!c->is_input) fault_raise(L, ERR_SCRIPT_FAILED, "%s", lua_tostring(L, message));
    while (at != NULL && at->outer != NULL) at = at->outer;
    lua_createtable(L, 0, 2);
    lua_pushliteral(L, "bad_argument");
    lua_setfield(L, -2, "code");
    lua_pushstring(L, at != NULL ? at->field : NULL);
    lua_setfield(L, -2, "argument");
    fault_refuse(L, message, message + 1);
}

/* `format` has a %s for the position, and may have another one for `detail`. */
static _Noreturn void mismatch(const struct schema_checker *c, const struct value_place *at,
                               const char *format, const char *detail)
{
    lua_pushfstring(c->L, format, push_place(c->L, at), detail);
    raise_mismatch(c, at);
}

static _Noreturn void wrong_type(const struct schema_checker *c,
                                 const struct schema_type *t, const struct value_place *at)
{
    mismatch(c, at, "%s must be %s", EXPECTED[t->kind]);
}

static const char *push_bounds(lua_State *L, const struct schema_type *t)
{
    const lua_Integer min = t->has_min ? t->min : 0, max = t->max;

    if (!t->has_max) return lua_pushfstring(L, "%I or more", min);
    if (!t->has_min && t->kind != SCHEMA_NATURAL)
        return lua_pushfstring(L, "%I or less", max);
    return lua_pushfstring(L, "%I to %I", min, max);
}

static _Noreturn void out_of_bounds(const struct schema_checker *c,
                                    const struct schema_type *t,
                                    const struct value_place *at)
{
    const char *bounds = push_bounds(c->L, t);

    if (t->has_unit) {
        bounds = lua_pushfstring(c->L, "%s (%s)", bounds, schema_name(c->schema, t->unit));
    }
    mismatch(c, at, "%s must be %s", bounds);
}

static bool is_within(const struct schema_type *t, int64_t n)
{
    return (!t->has_min || n >= t->min) && (!t->has_max || n <= t->max);
}

/* --- scalars --- */

/* Clients whose language has one kind of number send 2 as 2.0. Returns true if the value on top
 * was replaced. */
static bool check_integer(const struct schema_checker *c, const struct schema_type *t,
                          const struct value_place *at)
{
    lua_State *L = c->L;
    const bool is_float = !lua_isinteger(L, -1);
    int whole = 0;
    const lua_Integer n =
        lua_type(L, -1) == LUA_TNUMBER ? lua_tointegerx(L, -1, &whole) : 0;

    if (!whole || (is_float && !c->is_input) || (t->kind == SCHEMA_NATURAL && n < 0)) {
        wrong_type(c, t, at);
    }
    if (!is_within(t, n)) out_of_bounds(c, t, at);
    if (is_float) {
        lua_pop(L, 1);
        lua_pushinteger(L, n);
    }
    return is_float;
}

static void check_number(const struct schema_checker *c, const struct schema_type *t,
                         const struct value_place *at)
{
    if (lua_type(c->L, -1) != LUA_TNUMBER) wrong_type(c, t, at);
    const lua_Number n = lua_tonumber(c->L, -1);

    /* The comparisons are negated so that NaN fails them. */
    if ((t->has_min && !(n >= (lua_Number) t->min)) ||
        (t->has_max && !(n <= (lua_Number) t->max))) {
        out_of_bounds(c, t, at);
    }
}

static void check_path(const struct schema_checker *c, struct bytes path,
                       const struct value_place *at)
{
    const int err = path_check(path);

    if (err == 0 && path.len > 1) return;
    if (!c->is_input) mismatch(c, at, "%s must be a valid path other than the root", NULL);
    const char *name = lua_pushfstring(c->L, "%s: %s", c->recipe, push_place(c->L, at));

    if (err == ERR_BAD_PATH) {
        fault_raise(c->L, err, "%s: %s: %s", name, (const char *) path.ptr,
                    path_mistake(path));
    }
    if (err != 0) fault_raise(c->L, err, "%s: %s", name, error_text(err));
    fault_raise(c->L, ERR_BAD_PATH, "%s must not be the root", name);
}

static void check_name(const struct schema_checker *c, struct bytes name,
                       const struct value_place *at)
{
    struct buf *path = &sandbox_of(c->L)->scratch;

    path_join(path, BYTES_LIT("/"), name);
    if (name.len > 0 && memchr(name.ptr, '/', name.len) == NULL &&
        path_check(buf_bytes(path)) == 0) {
        return;
    }
    mismatch(c, at,
             "%s must be a valid node name: it cannot be empty, `.` or `..`, or contain / "
             "or control characters",
             NULL);
}

static const struct schema_type *find_part(lua_State *L, const struct schema *s,
                                           struct schema_range parts, struct bytes name)
{
    sandbox_charge(L, parts.count);
    for (uint32_t i = 0; i < parts.count; i++) {
        const struct schema_type *part = schema_type_at(s, parts.first + i);

        if (bytes_equal(bytes_str(schema_name(s, part->name)), name)) return part;
    }
    return NULL;
}

static void check_choice(const struct schema_checker *c, const struct schema_type *t,
                         struct bytes text, const struct value_place *at)
{
    enum { LISTED_MAX = 50 };

    if (find_part(c->L, c->schema, t->parts, text) != NULL) return;
    lua_pushliteral(c->L, "");
    for (uint32_t i = 0; i < t->parts.count; i++) {
        if (i == LISTED_MAX)
            mismatch(c, at, "%s must be %s or another declared choice",
                     lua_tostring(c->L, -1));
        lua_pushstring(c->L, i == 0 ? "" : i + 1 == t->parts.count ? " or " : ", ");
        lua_pushstring(
            c->L,
            schema_name(c->schema, schema_type_at(c->schema, t->parts.first + i)->name));
        lua_concat(c->L, 3);
    }
    mismatch(c, at, "%s must be %s", lua_tostring(c->L, -1));
}

static void check_string(const struct schema_checker *c, const struct schema_type *t,
                         const struct value_place *at)
{
    if (lua_type(c->L, -1) != LUA_TSTRING) wrong_type(c, t, at);
    const struct bytes text = text_at(c->L, -1);

    if (!is_within(t, (int64_t) text.len)) {
        const bool is_long = t->has_max && (int64_t) text.len > t->max;

        mismatch(c, at,
                 is_long ? "%s is longer than %s bytes" : "%s is shorter than %s bytes",
                 lua_pushfstring(c->L, "%I", (lua_Integer) (is_long ? t->max : t->min)));
    }
    if (t->kind == SCHEMA_PATH || t->kind == SCHEMA_NAME) tx_charge_path(c->L, text.len);
    if (t->kind == SCHEMA_PATH) check_path(c, text, at);
    if (t->kind == SCHEMA_NAME) check_name(c, text, at);
    if (t->kind != SCHEMA_STRING) return;
    if (t->parts.count > 0) check_choice(c, t, text, at);
    sandbox_charge(c->L, text.len / SANDBOX_FUEL_BYTES);
    if (!utf8_is_text(text)) mismatch(c, at, "%s must be UTF-8 text", NULL);
}

/* --- tables --- */

static bool check_value(const struct schema_checker *c, const struct schema_type *t,
                        const struct value_place *at);

static size_t count_entries(lua_State *L)
{
    size_t count = 0;

    for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) count++;
    sandbox_charge(L, count / ENTRIES_OF_FUEL);
    return count;
}

static void check_list(const struct schema_checker *c, const struct schema_type *t,
                       const struct value_place *at)
{
    lua_State *L = c->L;
    const struct schema_type *element = schema_type_at(c->schema, t->parts.first);
    const lua_Integer count = (lua_Integer) lua_rawlen(L, -1);

    if (count_entries(L) != (size_t) count) wrong_type(c, t, at);
    if (!is_within(t, count))
        mismatch(c, at, "%s must be an array of %s elements", push_bounds(L, t));
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(L, -1, i);
        if (check_value(c, element, &(struct value_place){ at, NULL, i }))
            lua_rawseti(L, -2, i);
        else lua_pop(L, 1);
    }
}

/* If the record lacks the required argument `at` and has an unknown one, names both: the
 * unknown argument may be a misspelling. */
static void check_misspelling(const struct schema_checker *c, const struct schema_type *t,
                              int table, const struct value_place *at)
{
    const int top = lua_gettop(c->L);
    struct keys k;

    keys_gather(c->L, table, &k);
    for (size_t i = 0; !k.sequence && i < k.count; i++) {
        const char *name = k.at[i].str;

        if (name == NULL ||
            find_part(c->L, c->schema, t->parts, bytes_of(name, k.at[i].len)) != NULL)
            continue;
        mismatch(c, at, "%s is missing; unknown argument %s",
                 push_place(c->L, &(struct value_place){ at->outer, name, 0 }));
    }
    lua_settop(c->L, top);
}

/* The entries of a small table. Most calls pass few of the declared fields, and visiting an entry
 * costs less than looking up a name. */
struct record_entries {
    int table; /* its stack index. Each key and value follows it */
    bool is_complete;
    int count;
    struct bytes names[ENTRIES_MAX]; /* empty for a key that is not a string */
};

/* Of the table on top of the stack. */
static void push_entries(lua_State *L, struct record_entries *e)
{
    e->table = lua_gettop(L);
    e->count = 0;
    e->is_complete = false;
    if (lua_getmetatable(L, e->table)) return; /* it may supply fields */
    for (lua_pushnil(L); sandbox_next(L, e->table) != 0; lua_pushvalue(L, -2)) {
        if (e->count == ENTRIES_MAX) return;
        e->names[e->count++] =
            lua_type(L, -2) == LUA_TSTRING ? text_at(L, -2) : BYTES_LIT("");
    }
    e->is_complete = true;
}

/* Returns false, and pushes nothing, if the field is nil. */
static bool push_field(lua_State *L, const struct record_entries *e, const char *field)
{
    if (!e->is_complete) {
        if (lua_getfield(L, e->table, field) != LUA_TNIL) return true;
        lua_pop(L, 1);
        return false;
    }
    for (int i = 0; i < e->count; i++) {
        const struct bytes name = e->names[i];

        if (name.len == 0 || name.ptr[0] != (uint8_t) field[0]) continue;
        if (!bytes_equal(name, bytes_str(field))) continue;
        lua_pushvalue(L, e->table + 2 * (i + 1));
        return true;
    }
    return false;
}

/* Checks one member of a record, and returns true if it is present. */
static bool check_member(const struct schema_checker *c, const struct schema_type *record,
                         const struct schema_type *t, const struct record_entries *e,
                         const struct value_place *at)
{
    const bool present = push_field(c->L, e, at->field);

    if (!present && t->optional) return false;
    if (!present) lua_pushnil(c->L);
    if (!present && c->is_input && !record->open && t->kind != SCHEMA_NIL)
        check_misspelling(c, record, e->table, at);
    if (check_value(c, t, at)) lua_setfield(c->L, e->table, at->field);
    else lua_pop(c->L, 1);
    return present;
}

/* The keys are sorted, so that the same input always gives the same error. */
static void check_map(const struct schema_checker *c, const struct schema_type *t,
                      const struct value_place *at)
{
    const struct schema_type *element = schema_type_at(c->schema, t->parts.first);
    const int table = lua_gettop(c->L);
    struct keys k;

    keys_gather(c->L, table, &k);
    for (size_t i = 0; i < k.count; i++) {
        if (k.sequence || k.at[i].str == NULL ||
            !utf8_is_text(bytes_of(k.at[i].str, k.at[i].len))) {
            wrong_type(c, t, at);
        }
        sandbox_charge(c->L, k.at[i].len / SANDBOX_FUEL_BYTES);
        key_push(c->L, &k.at[i]);
        lua_pushvalue(c->L, -1);
        lua_rawget(c->L, table);
        if (check_value(c, element, &(struct value_place){ at, k.at[i].str, 0 })) {
            lua_rawset(c->L, table);
        }
        lua_settop(c->L, table + 1);
    }
    lua_settop(c->L, table);
}

static _Noreturn void raise_unknown_field(const struct schema_checker *c,
                                          const struct schema_type *t,
                                          const struct value_place *at)
{
    struct keys k;

    keys_gather(c->L, lua_gettop(c->L), &k);
    for (size_t i = 0; !k.sequence && i < k.count; i++) {
        key_push(c->L, &k.at[i]);
        const struct bytes name = text_at(c->L, -1);

        if (k.at[i].str == NULL || find_part(c->L, c->schema, t->parts, name) == NULL) {
            mismatch(c, &(struct value_place){ at, (const char *) name.ptr, 0 },
                     c->is_input ? "unknown argument %s" : "%s is not declared", NULL);
        }
        lua_pop(c->L, 1);
    }
    wrong_type(c, t, at);
}

static void check_record(const struct schema_checker *c, const struct schema_type *t,
                         const struct value_place *at)
{
    struct record_entries e;
    size_t present = 0;

    push_entries(c->L, &e);
    sandbox_charge(c->L, t->parts.count);
    for (uint32_t i = 0; i < t->parts.count; i++) {
        const struct schema_type *field = schema_type_at(c->schema, t->parts.first + i);

        present += check_member(
            c, t, field, &e,
            &(struct value_place){ at, schema_name(c->schema, field->name), 0 });
    }
    lua_settop(c->L, e.table);
    if (t->open) return;
    if ((e.is_complete ? (size_t) e.count : count_entries(c->L)) != present)
        raise_unknown_field(c, t, at);
}

static void check_table(const struct schema_checker *c, const struct schema_type *t,
                        const struct value_place *at)
{
    if (!lua_istable(c->L, -1)) wrong_type(c, t, at);
    luaL_checkstack(c->L, 2 * ENTRIES_MAX + 14, NULL);
    sandbox_check_stall(c->L);
    if (t->kind == SCHEMA_LIST) check_list(c, t, at);
    if (t->kind == SCHEMA_MAP) check_map(c, t, at);
    if (t->kind == SCHEMA_RECORD) check_record(c, t, at);
}

/* Checks the value on top of the stack. Returns true if it was replaced. */
static bool check_value(const struct schema_checker *c, const struct schema_type *t,
                        const struct value_place *at)
{
    sandbox_charge(c->L, VALUE_FUEL);
    if (lua_isnil(c->L, -1) || value_is_null(c->L, -1)) {
        const bool may_be_nil =
            t->kind == SCHEMA_NIL ||
            (t->kind == SCHEMA_ANY && (!c->is_input || at->field == NULL));

        if (!t->optional && !may_be_nil) mismatch(c, at, "%s is missing", NULL);
        return false;
    }
    switch (t->unchecked && c->is_input ? SCHEMA_ANY : t->kind) {
    case SCHEMA_INTEGER:
    case SCHEMA_NATURAL:
        return check_integer(c, t, at);
    case SCHEMA_NUMBER:
        check_number(c, t, at);
        break;
    case SCHEMA_STRING:
    case SCHEMA_BYTES:
    case SCHEMA_PATH:
    case SCHEMA_NAME:
        check_string(c, t, at);
        break;
    case SCHEMA_TABLE:
    case SCHEMA_LIST:
    case SCHEMA_MAP:
    case SCHEMA_RECORD:
        check_table(c, t, at);
        break;
    case SCHEMA_BOOLEAN:
        if (!lua_isboolean(c->L, -1)) wrong_type(c, t, at);
        break;
    case SCHEMA_NIL:
        wrong_type(c, t, at);
    case SCHEMA_ANY:
    case SCHEMA_KINDS:
        break;
    }
    return false;
}

/* --- functions --- */

void schema_check_args(lua_State *L, const struct schema *s,
                       const struct schema_function *f, const char *recipe, int index)
{
    const struct schema_checker c = {
        .L = L, .schema = s, .recipe = recipe, .is_input = true
    };

    if (!f->has_args) return;
    if (lua_isnil(L, index)) {
        lua_newtable(L);
        lua_replace(L, index);
    }
    lua_pushvalue(L, index);
    check_table(&c, schema_type_at(s, f->args), NULL);
    lua_pop(L, 1);
}

/* A grant's own fields need no listing. */
static void drop_unlisted_grant_fields(lua_State *L, const struct schema *s,
                                       const struct schema_type *result)
{
    static const char *const names[] = { "path", "paths", "token", "remaining",
                                         "release_with" };

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (find_part(L, s, result->parts, bytes_str(names[i])) != NULL) continue;
        lua_pushnil(L);
        lua_setfield(L, -2, names[i]);
    }
}

void schema_check_result(lua_State *L, const struct schema *s,
                         const struct schema_function *f)
{
    const struct schema_checker c = { .L = L, .schema = s };

    if (f->grant.is_declared) {
        if (!lua_istable(L, -1)) return;
        drop_unlisted_grant_fields(L, s, schema_type_at(s, f->result));
    }
    (void) check_value(&c, schema_type_at(s, f->result),
                       &(struct value_place){ NULL, "result", 0 });
}

void schema_check_error(lua_State *L, const struct schema *s,
                        const struct schema_function *f)
{
    const struct schema_checker c = { .L = L, .schema = s };

    if (!lua_istable(L, -1) || lua_getfield(L, -1, "code") != LUA_TSTRING) return;
    const char *code = lua_tostring(L, -1);
    const struct schema_type *declared = find_part(L, s, f->errors, text_at(L, -1));

    if (declared != NULL) {
        lua_pushvalue(L, -2);
        check_table(&c, declared, &(struct value_place){ NULL, code, 0 });
    } else if (strcmp(code, "bad_argument") != 0 && strcmp(code, "wrong_kind") != 0) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the function failed with the error code %s, which is not listed in "
                    "the `errors` table of its declaration",
                    code);
    }
}
