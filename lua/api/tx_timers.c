/* tx_timers.c -- the functions of `tx` for work that does not fit into one call: tx:later() and
 * tx:fuel(). */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/machine/later.h"
#include "lua/api/tx_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

int tx_object_fuel(lua_State *L)
{
    tx_run_of(L)->uses_steps = true;
    sandbox_charge(L, TX_TIME_FUEL);
    lua_pushinteger(L, (lua_Integer) sandbox_of(L)->fuel);
    return 1;
}

static uint64_t delay_at(lua_State *L, int index)
{
    int is_integer = 0;
    const lua_Integer ms = lua_tointegerx(L, index, &is_integer);

    if (lua_type(L, index) != LUA_TNUMBER || !is_integer || ms < 0 ||
        (uint64_t) ms > LATER_DELAY_MS_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:later: the delay must be a whole number of milliseconds. It "
                    "cannot be negative or longer than 100 years");
    }
    return (uint64_t) ms;
}

int tx_object_later(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const uint64_t delay_ms = delay_at(L, 2);

    if (lua_type(L, 3) != LUA_TSTRING) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:later: pass the name of a function (a string) after the delay, as "
                    "in tx:later(1000, \"_expire\", args)");
    }
    const struct bytes function = text_strictly_at(L, 3);

    lua_settop(L, 4);
    if (!run->has_function(L, function)) {
        fault_raise(L, ERR_NO_FUNCTION, "tx:later: this recipe has no function %s",
                    lua_tostring(L, 3));
    }
    buf_clear(&run->note);
    value_encode(L, 4, &run->note);
    tx_charge_writes(L, run, 1);
    const int code =
        later_add(run->tx, run->call->recipe, function, buf_bytes(&run->note), delay_ms);

    lua_settop(L, 1);
    lua_pushliteral(L, "later");
    tx_raise_if(L, code, 2);
    return 0;
}
