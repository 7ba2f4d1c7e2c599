#include "lua/sandbox/fault.h"

#include <lauxlib.h>
#include <stdarg.h>
#include <stdbool.h>

#include "core/base/check.h"
#include "lua/sandbox/json.h"
#include "lua/sandbox/metatables.h"
#include "lua/sandbox/sandbox.h"

#define FAULT_TYPE "tidelock.fault"

void fault_setup(lua_State *L)
{
    luaL_newmetatable(L, FAULT_TYPE);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    lua_pop(L, 1);
}

/* Clients and the resolver act on the other codes: they retry, or give up a session or a lock. */
static bool is_application_code(lua_Integer code)
{
    static const int codes[] = {
        ERR_NO_NODE,     ERR_NODE_EXISTS,   ERR_BAD_VERSION,   ERR_NOT_EMPTY,
        ERR_BAD_PATH,    ERR_TOO_LARGE,     ERR_NO_RECIPE,     ERR_NO_FUNCTION,
        ERR_OVER_BUDGET, ERR_REFUSED,       ERR_SCRIPT_FAILED, ERR_EPHEMERAL_PARENT,
        ERR_RESERVED,    ERR_READ_ONLY,     ERR_OVER_QUOTA,    ERR_BAD_PARAMS,
        ERR_BAD_OPTION,  ERR_NOT_PERMITTED,
    };

    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        if (code == codes[i]) return true;
    }
    return false;
}

/* The metatable is out of a recipe's reach, and is restored with the state after each run. */
static void note_raised(lua_State *L, int code)
{
    luaL_getmetatable(L, FAULT_TYPE);
    lua_pushboolean(L, 1);
    lua_rawseti(L, -2, code);
    lua_pop(L, 1);
}

static bool was_raised(lua_State *L, lua_Integer code)
{
    luaL_getmetatable(L, FAULT_TYPE);
    const bool raised = lua_rawgeti(L, -1, code) != LUA_TNIL;

    lua_pop(L, 2);
    return raised;
}

/* The message is on top of the stack; the fault takes its place. */
static void wrap(lua_State *L, int code)
{
    if (!is_application_code(code)) note_raised(L, code);
    lua_createtable(L, 0, 4);
    lua_insert(L, -2);
    lua_setfield(L, -2, "message");
    lua_pushinteger(L, code);
    lua_setfield(L, -2, "code");
    lua_pushstring(L, error_name(code));
    lua_setfield(L, -2, "name");
    luaL_setmetatable(L, FAULT_TYPE);
}

static _Noreturn void raise_top(lua_State *L)
{
    lua_error(L);
    check_failed(__FILE__, __LINE__, "lua_error() must never return to its caller");
}

void fault_raise(lua_State *L, int code, const char *format, ...)
{
    va_list values;

    luaL_checkstack(L, 8, NULL);
    luaL_where(L, 1);
    va_start(values, format);
    lua_pushvfstring(L, format, values);
    va_end(values);
    lua_concat(L, 2);
    wrap(L, code);
    raise_top(L);
}

void fault_refuse(lua_State *L, int message, int details)
{
    lua_pushvalue(L, message);
    wrap(L, ERR_REFUSED);
    lua_pushvalue(L, details);
    lua_setfield(L, -2, "details");
    raise_top(L);
}

void fault_raise_again(lua_State *L, int code, struct bytes message)
{
    lua_pushlstring(L, (const char *) message.ptr, message.len);
    wrap(L, code);
    lua_insert(L, -2);
    lua_setfield(L, -2, "details");
    raise_top(L);
}

static bool is_fault(lua_State *L, int index)
{
    bool same;

    if (lua_type(L, index) != LUA_TTABLE || !lua_getmetatable(L, index)) return false;
    luaL_getmetatable(L, FAULT_TYPE);
    same = lua_rawequal(L, -1, -2);
    lua_pop(L, 2);
    return same;
}

/* A recipe may have written into a fault that it caught, so nothing in it is trusted. */
static int code_in(lua_State *L, int index)
{
    lua_Integer code = 0;

    lua_getfield(L, index, "code");
    if (lua_isinteger(L, -1)) code = lua_tointeger(L, -1);
    lua_pop(L, 1);
    if (code == ERR_PENDING) return ERR_SCRIPT_FAILED; /* a timer would run again at once */
    return is_application_code(code) || was_raised(L, code) ? (int) code
                                                            : ERR_SCRIPT_FAILED;
}

int fault_code(lua_State *L, int index)
{
    return is_fault(L, index) ? code_in(L, lua_absindex(L, index)) : ERR_SCRIPT_FAILED;
}

/* A recipe may have put anything in the place of the message. */
static bool push_own_message(lua_State *L, int index)
{
    if (!is_fault(L, index)) return false;
    if (lua_getfield(L, index, "message") == LUA_TSTRING) return true;
    lua_pop(L, 1);
    return false;
}

void fault_push_details(lua_State *L, int index)
{
    if (is_fault(L, index)) {
        lua_getfield(L, index, "details");
    } else if (lua_type(L, index) == LUA_TTABLE) {
        lua_pushvalue(L, index);
    } else {
        lua_pushnil(L);
    }
}

static int table_as_json(lua_State *L)
{
    struct buf *room = &sandbox_of(L)->scratch;

    buf_clear(room);
    json_value_put(L, 1, room);
    lua_pushlstring(L, (const char *) room->ptr, room->len);
    return 1;
}

void fault_push_message(lua_State *L, int index)
{
    int at = lua_absindex(L, index), status;

    if (lua_type(L, at) == LUA_TTABLE && !is_fault(L, at)) {
        lua_pushliteral(L, "message");
        if (lua_rawget(L, at) == LUA_TSTRING) return;
        lua_pushcfunction(L, table_as_json);
        lua_pushvalue(L, at);
        status = lua_pcall(L, 1, 1, 0);
        sandbox_after_pcall(L, status);
        if (status == LUA_OK && lua_rawlen(L, -1) > sizeof "{}" - 1) return;
        lua_pop(L, 2);
    }
    fault_push_text(L, at);
}

void fault_push_text(lua_State *L, int index)
{
    int at = lua_absindex(L, index), type = lua_type(L, at);

    luaL_checkstack(L, 4, NULL);
    if (type == LUA_TNIL || type == LUA_TBOOLEAN || type == LUA_TNUMBER ||
        type == LUA_TSTRING) {
        luaL_tolstring(L, at, NULL); /* none of these has a __tostring or an address */
    } else if (metatables_push_method(L, at, "__tostring")) {
        lua_pushvalue(L, at);
        lua_call(L, 1, 1);
        if (lua_tostring(L, -1) == NULL) luaL_error(L, "'__tostring' must return a string");
    } else if (!push_own_message(L, at)) {
        lua_pushstring(L, lua_typename(L, type));
    }
}
