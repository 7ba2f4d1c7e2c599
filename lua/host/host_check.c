/* Before a source is stored: it must compile, run within the budget and return a table that
 * is not empty; and what its field `on` binds must be there. */
#include <lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/host/host_inside.h"
#include "lua/sandbox/value.h"

/* --- what it is bound to --- */

enum { MODULE = 2, LIST }; /* places on the stack */

static _Noreturn void raise_no_list(lua_State *L)
{
    fault_raise(L, ERR_SCRIPT_FAILED,
                "the recipe's `on` field must be a list of tables, such as { { path = "
                "\"/ports/*\", validate = \"_port\" } }");
}

/* A path whose parts may each be a star; at the end there may be two. */
static void check_pattern(lua_State *L, struct bytes pattern)
{
    const char *text = (const char *)pattern.ptr; /* Lua's: ended by a zero */

    if (path_check(pattern) != 0 || path_is_root(pattern) || path_is_reserved(pattern)) {
        fault_raise(L, ERR_SCRIPT_FAILED, "on: %s is not a valid trigger path", text);
    }
    for (size_t i = 0; i < pattern.len; i++) {
        bool starts = i > 0 && text[i - 1] == '/';

        if (text[i] != '*') continue;
        if (starts && (text[i + 1] == '/' || text[i + 1] == '\0')) continue;
        if (starts && strcmp(text + i, "**") == 0) return;
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: %s: invalid wildcard in the trigger path. Use * only as a whole "
                    "path component (/a/*/b). Use ** only as the last component (/a/**)",
                    text);
    }
}

static struct bytes string_on_top(lua_State *L)
{
    size_t len;
    const char *text = lua_tolstring(L, -1, &len);

    return bytes_of(text, len);
}

/* The function that member `name` of the entry on top names; null bytes: there is none. The
 * entry holds the text. */
static struct bytes function_named(lua_State *L, const char *name)
{
    struct bytes function = { 0 };

    if (lua_getfield(L, -1, name) != LUA_TNIL) {
        if (lua_type(L, -1) != LUA_TSTRING) {
            fault_raise(L, ERR_SCRIPT_FAILED,
                        "on: a trigger's `%s` field must be the name of a function", name);
        }
        function = string_on_top(L);
        lua_pushvalue(L, -1);
        if (lua_rawget(L, MODULE) != LUA_TFUNCTION || !host_name_is_legal(function)) {
            fault_raise(L, ERR_SCRIPT_FAILED,
                        "on: a trigger refers to the function %s, which the recipe does "
                        "not define",
                        function.ptr);
        }
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    return function;
}

/* What nobody reads must not look as if it counted. */
static void check_members(lua_State *L)
{
    for (lua_pushnil(L); sandbox_next(L, -2) != 0; lua_pop(L, 1)) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "?";

        if (strcmp(name, "path") == 0 || strcmp(name, "validate") == 0 ||
            strcmp(name, "react") == 0 || strcmp(name, "every") == 0 ||
            strcmp(name, "at") == 0 || strcmp(name, "run") == 0 ||
            strcmp(name, "version") == 0 || strcmp(name, "migrate") == 0) continue;
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: unexpected key %s in the recipe's `on` table. An entry must have "
                    "one of these forms: { path, validate }, { path, react }, { every, "
                    "at, run } or { version, migrate }",
                    name);
    }
}

static int64_t ms_member(lua_State *L, const char *name, int64_t otherwise)
{
    lua_Integer ms = otherwise;

    if (lua_getfield(L, -1, name) != LUA_TNIL) {
        if (!value_to_integer(L, -1, &ms)) {
            fault_raise(L, ERR_SCRIPT_FAILED, "on: the field `%s` must be an integer%s",
                        name, strcmp(name, "version") == 0 ? "" : " (milliseconds)");
        }
    }
    lua_pop(L, 1);
    return ms;
}

/* {every = ms, at = ms, run = name}; false: it is none of a time. */
static bool put_time(lua_State *L, struct buf *out)
{
    const int64_t every_ms = ms_member(L, "every", 0), at_ms = ms_member(L, "at", 0);
    struct script_binding b = { .function = function_named(L, "run") };
    char pattern[64];

    if (every_ms == 0 && at_ms == 0 && b.function.ptr == NULL) return false;
    if (every_ms < SCRIPT_EVERY_MS_MIN) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: invalid schedule: the interval `every` must be at least %d ms",
                    SCRIPT_EVERY_MS_MIN);
    }
    if (at_ms < 0 || at_ms >= every_ms) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: invalid schedule: the offset `at` must be at least 0 and less "
                    "than the interval `every`");
    }
    if (b.function.ptr == NULL) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a scheduled trigger needs a `run` field that names the function "
                    "to call");
    }
    if (lua_getfield(L, -1, "path") != LUA_TNIL) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a scheduled trigger must not have a `path` field");
    }
    lua_pop(L, 1);
    snprintf(pattern, sizeof pattern, "/../%" PRId64 "/%" PRId64, every_ms, at_ms);
    b.pattern = bytes_str(pattern);
    script_binding_put(out, &b);
    return true;
}

static bool has_pattern(struct bytes bindings, struct bytes pattern)
{
    struct reader reader = reader_of(bindings);
    struct script_binding b;

    while (script_binding_next(&reader, &b)) {
        if (bytes_equal(b.pattern, pattern)) return true;
    }
    return false;
}

/* {version = 2, migrate = name}; false: it is none of these. */
static bool put_version(lua_State *L, struct buf *out)
{
    const int64_t version = ms_member(L, "version", 0);
    struct script_binding b = { .function = function_named(L, "migrate") };
    char pattern[64];

    if (version == 0 && b.function.ptr == NULL) return false;
    if (version < 2 || b.function.ptr == NULL) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a data migration needs a `version` of at least 2 and a `migrate` "
                    "function name, as in { version = 2, migrate = \"_convert\" }");
    }
    if (lua_getfield(L, -1, "path") != LUA_TNIL) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a data migration (an entry with `version`) "
                    "must not have a `path`");
    }
    lua_pop(L, 1);
    snprintf(pattern, sizeof pattern, SCRIPT_VERSION_PATTERN, (unsigned long long) version);
    b.pattern = bytes_str(pattern);
    if (has_pattern(buf_bytes(out), b.pattern)) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: the data migration to version %d is listed twice",
                    (int) version);
    }
    script_binding_put(out, &b);
    return true;
}

/* One entry, on top: {path = pattern, validate = name} or {path = pattern, react = name}.
 */
static void put_binding(lua_State *L, struct buf *out)
{
    struct script_binding b;
    struct bytes react;

    if (!lua_istable(L, -1)) raise_no_list(L);
    check_members(L);
    if (put_time(L, out) || put_version(L, out)) return;
    b.function = function_named(L, "validate");
    react = function_named(L, "react");
    b.validates = b.function.ptr != NULL;
    if (b.validates == (react.ptr != NULL)) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a trigger must have exactly one of the fields `validate` and "
                    "`react`");
    }
    if (!b.validates) b.function = react;
    if (lua_getfield(L, -1, "path") != LUA_TSTRING) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: a trigger with `validate` or `react` needs a `path`");
    }
    b.pattern = string_on_top(L);
    check_pattern(L, b.pattern);
    script_binding_put(out, &b);
    lua_pop(L, 1);
}

static void put_bindings(lua_State *L, struct buf *out)
{
    lua_Integer count, members = 0;

    lua_pushliteral(L, "on");
    if (lua_rawget(L, MODULE) == LUA_TNIL) return;
    if (!lua_istable(L, LIST)) raise_no_list(L);
    count = (lua_Integer)lua_rawlen(L, LIST);
    for (lua_pushnil(L); sandbox_next(L, LIST) != 0; lua_pop(L, 1)) members++;
    if (members != count) raise_no_list(L);
    if (count > HOST_BINDINGS_MAX) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "on: the recipe's `on` table has more than %d entries",
                    HOST_BINDINGS_MAX);
    }
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(L, LIST, i);
        put_binding(L, out);
        lua_pop(L, 1);
    }
}

/* Declarations were validated when the recipe was loaded. Any other table of plain values passes. */
static void check_about(lua_State *L)
{
    struct buf *room = &sandbox_of(L)->scratch;

    lua_settop(L, MODULE);
    lua_pushliteral(L, "about");
    if (lua_rawget(L, MODULE) == LUA_TNIL) return;
    if (!lua_istable(L, -1)) {
        fault_raise(
            L, ERR_SCRIPT_FAILED,
            "`about` is reserved for a table that describes the recipe; it must not be a %s",
            lua_typename(L, lua_type(L, -1)));
    }
    buf_clear(room);
    value_encode(L, -1, room); /* refuses what is no plain value */
}

/* --- the check --- */

static int check_protected(lua_State *L)
{
    struct script_result *out = lua_touserdata(L, 1);

    recipe_state_push_module(L);
    lua_pushnil(L);
    if (sandbox_next(L, MODULE) == 0) {
        fault_raise(L, ERR_SCRIPT_FAILED,
                    "the recipe %s returns an empty table; a recipe must return a table "
                    "of functions or constants",
                    CONTAINER_OF(sandbox_of(L), struct recipe_state, sandbox)->name);
    }
    lua_settop(L, MODULE);
    put_bindings(L, &out->value);
    check_about(L);
    return 0;
}

/* A load may compile for a millisecond without paying, which hundreds of sources in one request
 * would add up. A check is charged for nearly all the time that its bytes do not explain. */
static uint64_t compile_fuel(const struct sandbox *b)
{
    enum {
        FREE_PERMILLE = 1,
        CHARGED_PERMILLE = 19,
        FREE_BYTES_OF_US = 10,
        FUEL_OF_US = 20
    };
    const uint64_t free_us =
        b->budget.cpu_ms_max * FREE_PERMILLE + b->compiled.bytes / FREE_BYTES_OF_US;
    const uint64_t slow_us =
        b->compiled.cpu_us > free_us ? b->compiled.cpu_us - free_us : 0;
    const uint64_t slow_us_max =
        b->budget.cpu_ms_max * CHARGED_PERMILLE; /* the rest is in load_fuel */

    return (slow_us < slow_us_max ? slow_us : slow_us_max) * FUEL_OF_US;
}

/* A recipe can try to require a thousand names that do not exist, and a deployment would look up
 * each of them for each recipe. If it loads, its libraries are all reported. */
static void put_required(const struct lua_host *h, struct bytes libraries, struct buf *out)
{
    enum { NAMES_MAX = 64 };
    struct reader names = reader_of(buf_bytes(&h->required));

    for (int i = 0; i < NAMES_MAX && reader_left(&names) > 0; i++)
        buf_put_bytes(out, read_bytes(&names, SIZE_MAX));
    for (struct reader r = reader_of(libraries); reader_left(&r) > 0;) {
        const struct bytes name = read_bytes(&r, SIZE_MAX);

        (void) read_bytes(&r, SIZE_MAX); /* its source */
        if (!script_names_have(buf_bytes(out), name)) buf_put_bytes(out, name);
    }
}

/* In a state of its own, so that a recipe in use stays as it is. The compiler pays no fuel;
 * here each byte costs one, so that a turn does not compile without end. */
void host_check(struct scripts *scripts, struct tx *tx, struct bytes name,
                struct bytes source, struct script_result *out)
{
    struct lua_host *h = CONTAINER_OF(scripts, struct lua_host, scripts);
    struct recipe_state s = { .keeps_about = true, .is_new = true };

    if (!host_name_is_legal(name)) {
        end_with(out, ERR_BAD_PATH, BYTES_LIT(HOST_NAME_RULE));
        return;
    }
    h->from.tx = tx;
    h->from.began = h->from.level = 0;
    if (!recipe_state_open(h, &s, name, source, out)) {
        put_required(h, BYTES_LIT(""), &out->paths);
        return;
    }
    s.load_fuel += compile_fuel(&s.sandbox);
    sandbox_refill(&s.sandbox);
    out->outcome = SCRIPT_DONE;
    if (sandbox_call(&s.sandbox, check_protected, out) != LUA_OK) {
        end_with_error_value(&s, out);
    }
    put_required(h, buf_bytes(&s.libraries), &out->paths);
    out->fuel = s.load_fuel + fuel_spent(&s.sandbox, h->budget.fuel_max) + source.len;
    recipe_state_close(&s);
}
