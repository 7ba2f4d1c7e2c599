/* tx_overdraft.c -- tx:overdraft() lets a function finish work at a quota (core/tree/overdraft.h).
 * The host ends the overdraft with the function's run. */
#include <lauxlib.h>

#include "lua/api/tx_inside.h"

/* A full disk's reserve is shared, and only the built-in recipes' writes have a known size. */
void tx_allow_overdraft(struct tx_run *run, enum overdraft wanted)
{
    if (wanted > run->tx->overdraft && (run->is_built_in || !run->tx->full))
        run->tx->overdraft = wanted;
}

int tx_object_overdraft(lua_State *L)
{
    static const char *const kinds[] = { "data", "nodes", NULL };
    struct tx_run *run = tx_run_of(L);
    const bool only_data = luaL_checkoption(L, 2, "nodes", kinds) == 0;

    tx_allow_overdraft(run, only_data ? OVERDRAFT_DATA : OVERDRAFT_ALL);
    return 0;
}
