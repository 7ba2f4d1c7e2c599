#include "cli/shell/lua_eval.h"

#include <lauxlib.h>
#include <lualib.h>
#include <signal.h>
#include <stdio.h>

#include "cli/common/report.h"
#include "lua/host/shipped.h"

extern const struct recipe_shipped SHELL_SHIPPED[]; /* cli/shell/within.lua */
int luaopen_tidelock(lua_State *L);                 /* lua/client, which is linked in */

/* --- ^C --- */

static lua_State *running;

static void stop(lua_State *L, lua_Debug *ar)
{
    (void) ar;
    lua_sethook(L, NULL, 0, 0);
    lua_pushliteral(L, "interrupted");
    lua_error(L);
}

/* Stops the running Lua code on ^C by installing a hook, which is safe in a signal handler.
 * A call that is waiting for the cluster is interrupted by lua/client/signals.c instead. */
static void on_interrupt(int signo)
{
    (void) signo;
    lua_sethook(running, stop, LUA_MASKCALL | LUA_MASKRET | LUA_MASKLINE | LUA_MASKCOUNT,
                1);
}

static int call(lua_State *L, int arguments, int results)
{
    struct sigaction ours = { .sa_handler = on_interrupt }, before;

    running = L;
    sigaction(SIGINT, &ours, &before);
    const int code = lua_pcall(L, arguments, results, 0);

    sigaction(SIGINT, &before, NULL);
    lua_sethook(L, NULL, 0, 0);
    return code;
}

static void tell(lua_State *L)
{
    report_note("lua", "%s", luaL_tolstring(L, -1, NULL));
    lua_settop(L, 0);
}

/* --- the Lua state --- */

static int print_values(lua_State *L)
{
    size_t len;
    const char *text = luaL_checklstring(L, 1, &len);

    fflush(stdout);
    (void) report_write("lua", bytes_of(text, len));
    return 0;
}

/* Leaves the evaluation function of cli/shell/within.lua on the stack. */
static lua_State *open_state(const struct options *o)
{
    const struct recipe_shipped *s = &SHELL_SHIPPED[0];
    lua_State *L = luaL_newstate();

    if (L == NULL) return NULL;
    luaL_openlibs(L);
    luaL_requiref(L, "tidelock", luaopen_tidelock, 1);
    lua_settop(L, 0);
    if (luaL_loadbuffer(L, (const char *) s->source, s->len, "=within.lua") == LUA_OK) {
        lua_pushstring(L, o->servers);
        lua_pushcfunction(L, print_values);
        if (call(L, 2, 1) == LUA_OK) {
            lua_setfield(L, LUA_REGISTRYINDEX, "tidelock.shell");
            return L;
        }
    }
    tell(L);
    lua_close(L);
    return NULL;
}

bool shell_lua_run(lua_State **lua, const struct options *o, const char *text, bool *failed)
{
    lua_State *L = *lua == NULL ? open_state(o) : *lua;

    *lua = L;
    *failed = L == NULL;
    if (L == NULL) return true;
    lua_getfield(L, LUA_REGISTRYINDEX, "tidelock.shell");
    lua_pushstring(L, text);
    if (call(L, 1, 1) != LUA_OK) {
        *failed = true;
        fflush(stdout);
        tell(L);
        return true;
    }
    const bool whole = lua_toboolean(L, -1);

    lua_settop(L, 0);
    fflush(stdout);
    return whole;
}

void shell_lua_close(lua_State *lua)
{
    if (lua != NULL) lua_close(lua);
}
