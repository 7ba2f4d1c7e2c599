/* registration.c -- registry:register(). The C client maintains the membership, so it also recovers
 * while the Lua program is busy. */
#include "lua/client/module.h"

#define REGISTRATION "tidelock.registration"

struct lua_registration {
    tl_registration *registration; /* NULL after close() */
};

/* NULL if it or its client, which then has freed it, is closed. Valid until Lua runs. */
static tl_registration *registration_of(lua_State *L)
{
    const struct lua_registration *r = luaL_checkudata(L, 1, REGISTRATION);

    lua_getiuservalue(L, 1, 1);
    const bool is_open = client_open(L, -1) != NULL;

    lua_pop(L, 1);
    return is_open ? r->registration : NULL;
}

static int push_result(lua_State *L, int code)
{
    if (code != 0) return fail(L, code);
    lua_pushboolean(L, true);
    return 1;
}

/* -> true; or false, err */
static int registration_registered(lua_State *L)
{
    tl_registration *r = registration_of(L);

    if (push_result(L, r == NULL ? TL_CLOSED : tl_registration_status(r)) == 1) return 1;
    lua_pushboolean(L, false);
    lua_replace(L, -3);
    return 2;
}

static int registration_update(lua_State *L)
{
    static const char *const names[] = { "state", "data", NULL };

    options_check(L, 2, names);
    const char *state = option_text(L, 2, "state"), *data = option_text(L, 2, "data");
    tl_registration *r = registration_of(L);

    return push_result(L, r == NULL ? TL_CLOSED : tl_registration_update(r, state, data));
}

static int registration_heartbeat(lua_State *L)
{
    tl_registration *r = registration_of(L);

    if (r != NULL) tl_registration_heartbeat(r);
    return push_result(L, r == NULL ? TL_CLOSED : 0);
}

static int registration_close(lua_State *L)
{
    struct lua_registration *r = luaL_checkudata(L, 1, REGISTRATION);

    tl_registration_close(registration_of(L));
    r->registration = NULL;
    return push_result(L, 0);
}

/* (client, path, id, data, options) */
static int registration_new(lua_State *L)
{
    enum { AT_PATH = 2, AT_ID, AT_DATA, AT_OPTIONS };
    static const char *const names[] = { "state", "health_timeout_ms", "take_over", NULL };
    const char *path = argument_text(L, AT_PATH, "path"),
               *id = argument_text(L, AT_ID, "id");
    const char *data =
        lua_isnoneornil(L, AT_DATA) ? NULL : argument_text(L, AT_DATA, "data");

    luaL_argcheck(L, data == NULL || strlen(data) == lua_rawlen(L, AT_DATA), AT_DATA,
                  "the data of a registration must not contain a zero byte");
    options_check(L, AT_OPTIONS, names);
    const tl_registration_options options = {
        .size = sizeof options,
        .state = option_text(L, AT_OPTIONS, "state"),
        .health_timeout_ms = option_ms(L, AT_OPTIONS, "health_timeout_ms"),
        .take_over = option_flag(L, AT_OPTIONS, "take_over"),
    };
    struct lua_registration *r = lua_newuserdatauv(L, sizeof *r, 1);

    r->registration = NULL;
    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1);
    luaL_setmetatable(L, REGISTRATION);
    tl_client *tl = client_open(L, 1);
    const int code = tl == NULL
                         ? TL_CLOSED
                         : tl_register(tl, path, id, data, &options, &r->registration);

    return code == 0 ? 1 : fail(L, code);
}

void registration_setup(lua_State *L, int native)
{
    static const luaL_Reg methods[] = { { "registered", registration_registered },
                                        { "update", registration_update },
                                        { "heartbeat", registration_heartbeat },
                                        { "close", registration_close },
                                        { NULL, NULL } };

    luaL_newmetatable(L, REGISTRATION);
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, registration_close);
    lua_setfield(L, -2, "__close");
    lua_pop(L, 1);
    lua_pushcfunction(L, registration_new);
    lua_setfield(L, native, "register");
}
