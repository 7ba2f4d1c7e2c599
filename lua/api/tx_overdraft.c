/* tx_overdraft.c -- tx:overdraft() lets a function finish work at a quota (core/tree/overdraft.h).
 * The host ends the overdraft with the function's run. */
#include <lauxlib.h>

#include "lua/api/tx_inside.h"

int tx_object_overdraft(lua_State *L)
{
    static const char *const kinds[] = { "data", "nodes", NULL };
    struct tx *t = tx_run_of(L)->tx;
    const enum overdraft wanted =
        luaL_checkoption(L, 2, "nodes", kinds) == 0 ? OVERDRAFT_DATA : OVERDRAFT_ALL;

    if (wanted > t->overdraft) t->overdraft = wanted;
    return 0;
}
