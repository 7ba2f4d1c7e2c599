/* tx:check() of tx.h. */
#include <lauxlib.h>
#include <stdbool.h>
#include <string.h>

#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/keys.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"
#include "lua/api/tx.h"

#define OTHERS "..." /* among the kinds: other arguments may be given, too */

enum { CHECK_FUEL = 10 }; /* an argument */

struct check_kind {
    struct bytes name;
    const char *article; /* "x must be ..." */
    bool (*fits)(lua_State *L, int index);
};

static bool is_string(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING;
}

static bool is_integer(lua_State *L, int index)
{
    lua_Integer n;

    return value_to_integer(L, index, &n);
}

static bool is_natural(lua_State *L, int index)
{
    lua_Integer n;

    return value_to_integer(L, index, &n) && n >= 0;
}

static bool is_number(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TNUMBER;
}

static bool is_boolean(lua_State *L, int index)
{
    return lua_isboolean(L, index);
}

static bool is_table(lua_State *L, int index)
{
    return lua_istable(L, index);
}

static bool is_anything(lua_State *L, int index)
{
    (void) L;
    (void) index;
    return true;
}

static const struct check_kind KINDS[] = {
    { BYTES_LIT("path"), "the path of a node", is_string },
    { BYTES_LIT("string"), "a string", is_string },
    { BYTES_LIT("integer"), "an integer", is_integer },
    { BYTES_LIT("natural"), "an integer of 0 or more", is_natural },
    { BYTES_LIT("number"), "a number", is_number },
    { BYTES_LIT("boolean"), "true or false", is_boolean },
    { BYTES_LIT("table"), "a table", is_table },
    { BYTES_LIT("any"), "anything", is_anything },
};

#define KIND_PATH (&KINDS[0])

/* The kind that the string at `index` names, "integer" or "integer?"; NULL: none. */
static const struct check_kind *kind_at(lua_State *L, int index, bool *optional)
{
    size_t len;
    const char *text = lua_tolstring(L, index, &len);

    *optional = len > 0 && text[len - 1] == '?';
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        if (bytes_equal(KINDS[i].name, bytes_of(text, len - *optional))) return &KINDS[i];
    }
    return NULL;
}

/* The message is on top of the stack. `name`: the argument that is wrong; NULL: all are. */
_Noreturn static void refuse(lua_State *L, const char *name)
{
    const int message = lua_gettop(L);

    lua_createtable(L, 0, 2);
    lua_pushliteral(L, "bad_argument");
    lua_setfield(L, -2, "code");
    lua_pushstring(L, name);
    lua_setfield(L, -2, "argument");
    fault_refuse(L, message, message + 1);
}

/* As the tree would say it of a path that it was given. The root is nobody's directory. */
static void check_path(lua_State *L, const char *name)
{
    size_t len;
    const char *text = lua_tolstring(L, -1, &len);
    const struct bytes path = bytes_of(text, len);
    const int err = path_check(path);

    if (err == ERR_BAD_PATH) {
        fault_raise(L, err, "%s: %s: %s", name, text, path_mistake(path));
    }
    if (err != 0) fault_raise(L, err, "%s: %s", name, error_text(err));
    if (len == 1) fault_raise(L, ERR_BAD_PATH, "%s must not be the root", name);
}

static bool is_others(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING && strcmp(lua_tostring(L, index), OTHERS) == 0;
}

static bool takes_others(lua_State *L)
{
    const bool takes = lua_getfield(L, 3, OTHERS) != LUA_TNIL;

    lua_pop(L, 1);
    return takes;
}

/* Adds the first unknown argument to the message on top of the stack. It may be a misspelling
 * of the missing one. */
static void append_unknown(lua_State *L)
{
    const int message = lua_gettop(L);
    struct keys given;

    if (takes_others(L)) return;
    luaL_checkstack(L, 8, NULL);
    keys_gather(L, 2, &given);
    for (size_t i = 0; !given.sequence && i < given.count; i++) {
        key_push(L, &given.at[i]);
        if (lua_rawget(L, 3) == LUA_TNIL && given.at[i].str != NULL) {
            lua_pushfstring(L, "%s; unknown argument %s", lua_tostring(L, message),
                            given.at[i].str);
            lua_replace(L, message);
            break;
        }
        lua_pop(L, 1);
    }
    lua_settop(L, message);
}

static void check_one(lua_State *L, const char *name)
{
    const struct check_kind *kind;
    bool optional;

    if (lua_getfield(L, 3, name) != LUA_TSTRING) {
        luaL_error(L,
                   "tx:check: the type of the argument %s must be given as a string, "
                   "such as \"integer\"",
                   name);
    }
    kind = kind_at(L, -1, &optional);
    if (kind == NULL) {
        luaL_error(L, "tx:check: unknown argument type \"%s\"", lua_tostring(L, -1));
        return; /* not reached: luaL_error() does not return */
    }
    lua_getfield(L, 2, name);
    if (lua_isnil(L, -1) && optional) {
        lua_pop(L, 2);
        return;
    }
    if (lua_isnil(L, -1)) {
        lua_pushfstring(L, "%s is missing", name);
        append_unknown(L);
        refuse(L, name);
    }
    if (!kind->fits(L, -1)) {
        lua_pushfstring(L, "%s must be %s", name, kind->article);
        refuse(L, name);
    }
    if (kind == KIND_PATH) check_path(L, name);
    lua_pop(L, 2);
}

/* In the order of their names, so that the same mistake is always told. */
static void check_all(lua_State *L)
{
    struct keys names;

    keys_gather(L, 3, &names);
    if (names.sequence) {
        if (names.count > 0) {
            luaL_error(L, "tx:check: expected a table that maps argument names to types");
        }
        lua_pop(L, 1);
        return;
    }
    for (size_t i = 0; i < names.count; i++) {
        if (names.at[i].str == NULL) {
            luaL_error(L, "tx:check: expected a table that maps argument names to types");
        }
        if (strcmp(names.at[i].str, OTHERS) == 0) continue;
        sandbox_charge(L, CHECK_FUEL);
        check_one(L, names.at[i].str);
    }
    lua_pop(L, 1);
}

_Noreturn static void refuse_all(lua_State *L)
{
    lua_pushliteral(L, "the arguments must be a map of names to values");
    refuse(L, NULL);
}

/* Nothing else was given: a misspelt argument must not be overlooked. */
static void check_no_other(lua_State *L)
{
    struct keys given;

    if (takes_others(L)) return;
    keys_gather(L, 2, &given);
    if (given.sequence && given.count > 0) refuse_all(L);
    for (size_t i = 0; !given.sequence && i < given.count; i++) {
        key_push(L, &given.at[i]);
        if (lua_rawget(L, 3) == LUA_TNIL) {
            key_push(L, &given.at[i]);
            const char *name = lua_tostring(L, -1);

            lua_pushfstring(L, "unknown argument %s", name);
            refuse(L, name);
        }
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
}

static bool fits_well(lua_State *L, const struct check_kind *kind)
{
    size_t len;
    const char *text;

    if (kind != KIND_PATH || !is_string(L, -1)) return kind->fits(L, -1);
    text = lua_tolstring(L, -1, &len);
    tx_charge_path(L, len);
    return len > 1 && path_check(bytes_of(text, len)) == 0;
}

/* Clients whose language has one kind of number send 2 as 2.0: the function gets 2. The
 * argument is on top, and its name below its kind. */
static void make_integer(lua_State *L, const struct check_kind *kind)
{
    lua_Integer number;

    if (kind->fits != is_integer && kind->fits != is_natural) return;
    if (lua_isinteger(L, -1) || !value_to_integer(L, -1, &number)) return;
    lua_pop(L, 1);
    lua_pushvalue(L, -2);
    lua_pushinteger(L, number);
    sandbox_set_entry(L, 2);
    lua_pushinteger(L, number);
}

/* The argument whose name and kind are on top of the stack; *given: it is there. */
static bool one_is_good(lua_State *L, bool *given)
{
    const struct check_kind *kind;
    bool optional, good;

    if (lua_type(L, -2) != LUA_TSTRING || lua_type(L, -1) != LUA_TSTRING) return false;
    kind = kind_at(L, -1, &optional);
    lua_pushvalue(L, -2);
    *given = lua_rawget(L, 2) != LUA_TNIL;
    if (*given && kind != NULL) make_integer(L, kind);
    good = kind != NULL && (*given ? fits_well(L, kind) : optional);
    lua_pop(L, 1);
    return good;
}

/* Nearly all calls are good, which can be told in any order, so without sorting. */
static bool all_is_good(lua_State *L)
{
    const bool others = takes_others(L);
    size_t known = 0;
    bool given;

    for (lua_pushnil(L); sandbox_next(L, 3) != 0; lua_pop(L, 1)) {
        sandbox_charge(L, CHECK_FUEL);
        if (others && is_others(L, -2)) continue;
        if (!one_is_good(L, &given)) return false;
        known += given;
    }
    if (others) return true;
    for (lua_pushnil(L); sandbox_next(L, 2) != 0; lua_pop(L, 1)) {
        if (known-- == 0) return false;
    }
    return known == 0;
}

int tx_object_check(lua_State *L)
{
    luaL_checktype(L, 3, LUA_TTABLE);
    lua_settop(L, 3);
    if (lua_isnil(L, 2)) {
        lua_newtable(L);
        lua_replace(L, 2);
    }
    if (!lua_istable(L, 2)) refuse_all(L);
    if (all_is_good(L)) return 0;
    lua_settop(L, 3);
    check_all(L);
    check_no_other(L);
    return 0;
}
