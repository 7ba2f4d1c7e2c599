#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/limits.h"
#include "core/client/binding.h"
#include "lua/client/module.h"

static _Noreturn void refuse(lua_State *L, int arg, const char *name, const char *must,
                             int index)
{
    luaL_argerror(
        L, arg,
        lua_pushfstring(L, "%s must be %s, not %s", name, must, luaL_typename(L, index)));
    abort(); /* it does not return */
}

static bool is_text(lua_State *L, int index)
{
    return lua_type(L, index) == LUA_TSTRING;
}

static const char *text_at(lua_State *L, int index)
{
    size_t len;
    const char *text = lua_tolstring(L, index, &len);

    return strlen(text) == len ? text : "";
}

const char *argument_text(lua_State *L, int arg, const char *name)
{
    if (!is_text(L, arg)) refuse(L, arg, name, "a string", arg);
    return text_at(L, arg);
}

struct bytes argument_data(lua_State *L, int arg, const char *name)
{
    size_t len = 0;

    if (codec_is_null(L, arg)) return (struct bytes){ 0 };
    if (!is_text(L, arg)) refuse(L, arg, name, "a string", arg);
    const char *data = lua_tolstring(L, arg, &len);
    return bytes_of(data, len);
}

bool is_whole_number(lua_State *L, int index)
{
    const lua_Number number = lua_tonumber(L, index);

    if (lua_isinteger(L, index)) return true;
    return lua_type(L, index) == LUA_TNUMBER && number >= -0x1p53 && number <= 0x1p53 &&
           number == (lua_Number) (int64_t) number;
}

static bool is_named(lua_State *L, int index, const char *const *names)
{
    if (!is_text(L, index)) return false;
    while (*names != NULL && strcmp(*names, lua_tostring(L, index)) != 0) names++;
    return *names != NULL;
}

void options_check(lua_State *L, int arg, const char *const *names)
{
    if (lua_isnone(L, arg)) lua_settop(L, arg); /* what is pushed later is no argument */
    if (lua_isnil(L, arg)) return;
    if (!lua_istable(L, arg)) refuse(L, arg, "options", "a table", arg);
    lua_pushnil(L);
    while (lua_next(L, arg) != 0) {
        lua_pop(L, 1);
        if (is_named(L, -1, names)) continue;
        luaL_tolstring(L, -1, NULL);
        luaL_argerror(L, arg,
                      lua_pushfstring(L, "unknown option %s", lua_tostring(L, -1)));
    }
}

/* Pushes the option; false, and nothing pushed, when it is not given. */
static bool option_push(lua_State *L, int arg, const char *name)
{
    if (lua_isnoneornil(L, arg)) return false;
    if (lua_getfield(L, arg, name) != LUA_TNIL) return true;
    lua_pop(L, 1);
    return false;
}

bool option_flag(lua_State *L, int arg, const char *name)
{
    if (!option_push(L, arg, name)) return false;
    if (!lua_isboolean(L, -1)) refuse(L, arg, name, "a boolean", -1);
    const bool flag = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return flag;
}

/* Rounds the duration on top of the stack up to a millisecond. A negative delay is 0. */
static void round_duration(lua_State *L, const char *name)
{
    const char *unit = strrchr(name, '_');
    const lua_Number ms = lua_tonumber(L, -1);

    if (lua_type(L, -1) != LUA_TNUMBER || unit == NULL || strcmp(unit, "_ms") != 0) return;
    if (!(ms <= UINT32_MAX * 1024.0) || (ms < 0 && strcmp(name, "delay_ms") != 0)) return;
    const lua_Integer whole = ms < 0 ? 0 : (lua_Integer) ms;

    lua_pop(L, 1);
    lua_pushinteger(L, whole + ((lua_Number) whole < ms));
}

lua_Integer option_integer(lua_State *L, int arg, const char *name, lua_Integer otherwise,
                           lua_Integer max)
{
    if (!option_push(L, arg, name)) return otherwise;
    round_duration(L, name);
    if (!is_whole_number(L, -1)) refuse(L, arg, name, "an integer", -1);
    const lua_Integer number = lua_tointeger(L, -1);
    if (number < 0 || number > max) {
        luaL_argerror(L, arg,
                      lua_pushfstring(L, "%s must be 0 to " INTEGER_FORMAT, name,
                                      INTEGER_ARGUMENT(max)));
    }
    lua_pop(L, 1);
    return number;
}

const char *option_text(lua_State *L, int arg, const char *name)
{
    if (!option_push(L, arg, name)) return NULL;
    if (!is_text(L, -1)) refuse(L, arg, name, "a string", -1);
    if (strlen(lua_tostring(L, -1)) != lua_rawlen(L, -1)) {
        luaL_argerror(L, arg, lua_pushfstring(L, "%s must not contain a zero byte", name));
    }
    return lua_tostring(L, -1);
}

uint64_t guard_token(lua_State *L, uint64_t token)
{
    if (!luaL_callmeta(L, -1, "__lost")) return token;
    const bool lost = lua_toboolean(L, -1);

    lua_pop(L, 1);
    return lost ? INT64_MAX : token;
}

/* Reads the table on top of the stack, and pushes its path. */
static void read_guard(lua_State *L, int arg, tl_guard *guard)
{
    if (!lua_istable(L, -1)) refuse(L, arg, "guard", "a grant, an array of grants or tidelock.UNGUARDED", -1);
    lua_getfield(L, -1, "token");
    if (!is_whole_number(L, -1)) refuse(L, arg, "guard.token", "an integer", -1);
    guard->token = (uint64_t) lua_tointeger(L, -1);
    lua_pop(L, 1);
    guard->token = guard_token(L, guard->token);
    lua_getfield(L, -1, "path");
    if (!is_text(L, -1)) refuse(L, arg, "guard.path", "a string", -1);
    guard->path = text_at(L, -1);
}

/* The highest index counts, so that a nil among the guards is an error and is not skipped. */
static int guards_count(lua_State *L, int list)
{
    lua_Integer count = 0;

    if (!lua_istable(L, list)) return 0;
    for (lua_pushnil(L); lua_next(L, list) != 0; lua_pop(L, 1)) {
        if (!lua_isinteger(L, -2)) {
            lua_pop(L, 2);
            return 0;
        }
        if (lua_tointeger(L, -2) > count) count = lua_tointeger(L, -2);
    }
    return count > MULTI_OPS_MAX ? (int) MULTI_OPS_MAX + 1 : (int) count;
}

/* Reads the guard or the array on top of the stack. */
static const tl_guard *read_guards(lua_State *L, int arg, tl_guard *guard)
{
    const int list = lua_gettop(L), count = guards_count(L, list);

    if (count == 0) {
        read_guard(L, arg, guard);
        return guard;
    }
    luaL_argcheck(L, count <= (int) MULTI_OPS_MAX, arg, "a write can have at most 1024 guards");
    luaL_checkstack(L, 2 * count + LUA_MINSTACK, NULL);
    tl_guard_group *group = lua_newuserdatauv(L, sizeof *group + (size_t) count * sizeof *guard, 0);
    tl_guard *guards = (tl_guard *) (group + 1);

    for (int i = 0; i < count; i++) {
        lua_rawgeti(L, list, i + 1);
        read_guard(L, arg, &guards[i]);
    }
    return tl_guard_all(group, guards, (size_t) count);
}

const tl_guard *option_guard(lua_State *L, int arg, tl_guard *guard)
{
    if (!option_push(L, arg, "guard")) return NULL;
    const int at = lua_gettop(L);

    if (!lua_istable(L, at)) return read_guards(L, arg, guard);
    if (option_flag(L, at, "__unguarded")) return TL_UNGUARDED;
    const char *lines = option_text(L, at, "__lines");

    if (lines == NULL) return read_guards(L, arg, guard);
    struct guard_context *context = lua_newuserdatauv(L, sizeof *context, 0);

    *context = (struct guard_context){ .lines = lines, .is_own = option_flag(L, at, "is_own") };
    if (option_push(L, at, "given")) context->given = read_guards(L, arg, guard);
    return guard_of_context(context);
}

static int call_filtered(lua_State *L)
{
    const int at = (int) lua_tointeger(L, lua_upvalueindex(2));

    lua_settop(L, at);
    lua_pushvalue(L, lua_upvalueindex(3));
    lua_pushvalue(L, 1);
    lua_pushvalue(L, at);
    lua_pushvalue(L, 2);
    lua_call(L, 3, 2);
    if (!lua_isnil(L, -1)) return 2;
    lua_pop(L, 1);
    lua_replace(L, at);
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

int options_filter(lua_State *L)
{
    lua_settop(L, 3);
    lua_pushcclosure(L, call_filtered, 3);
    return 1;
}

/* In C, 0 is "as without it". Here that is leaving it out, and 0 is as short as can be. */
uint32_t option_ms(lua_State *L, int arg, const char *name)
{
    const lua_Integer ms = option_integer(L, arg, name, -1, UINT32_MAX);

    if (ms < 0) return 0;
    return ms == 0 ? 1 : (uint32_t) ms;
}

void option_reads(lua_State *L, int arg, tl_call_options *how)
{
    static const char *const levels[] = { "strong", "session", "bounded", "any", NULL };
    const char *reads = option_text(L, arg, "reads");
    size_t i = 0;

    while (reads != NULL && levels[i] != NULL && strcmp(levels[i], reads) != 0) i++;
    luaL_argcheck(L, levels[i] != NULL, arg,
                  "the option `reads` must be \"strong\", \"session\", \"bounded\" "
                  "or \"any\"");
    *how = (tl_call_options){
        .size = sizeof *how,
        .consistency = reads == NULL ? NULL : levels[i],
        .timeout_ms = option_ms(L, arg, "timeout_ms"),
        .max_lag_ms = (uint32_t) option_integer(L, arg, "max_lag_ms", 0, UINT32_MAX),
    };
}
