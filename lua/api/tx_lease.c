/* tx_lease.c -- tx:lease() returns the time that a leased node has left, and
 * tx:require_level() keeps a feature off until every possible leader supports it. */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "lua/api/tx_inside.h"
#include "lua/sandbox/fault.h"

/* The batch may have been opened before the caller sent its request. The time since then is
 * subtracted, so that the caller may count the result from the moment of sending. */
int64_t tx_lease_left_ms(struct tx *t, struct bytes path)
{
    const uint64_t now_ms = t->clock_ms + t->clock_lag_ms;
    struct node n;

    if (!tx_read(t, path, &n) || n.life != NODE_LEASED) return -1;
    return n.expires > now_ms ? (int64_t) (n.expires - now_ms) : 0;
}

int tx_object_lease(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, 2);

    tx_charge_read(L, run, TX_READ_FUEL);
    const int64_t left_ms = tx_lease_left_ms(run->tx, path);

    if (left_ms < 0) lua_pushnil(L);
    else lua_pushinteger(L, left_ms);
    return 1;
}

int tx_object_require_level(lua_State *L)
{
    const struct tx_run *run = tx_run_of(L);
    const lua_Integer level = luaL_checkinteger(L, 2);
    const char *feature = luaL_checkstring(L, 3);

    sandbox_charge(L, TX_TIME_FUEL);
    if (level <= (lua_Integer) run->call->level) return 0;
    fault_raise(L, ERR_NOT_ALL_READY,
                "%s requires format level %d, but the cluster still uses an older data "
                "format. Upgrade all servers, then run `tidelock upgrade finish`",
                feature, (int) level);
}
