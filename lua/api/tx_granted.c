/* tx_granted.c -- tx:granted() finds a grant's node by its own path or by the path of
 * its lock.
 *
 * A grant's token is the zxid that created its node. Nodes are not indexed by token, so a
 * search is needed. It tries the nodes of the caller's session first, because most callers
 * release their own grant. It then scans the lock's children. */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"

enum {
    AT_PATH = 2, /* AT_* are indexes into the Lua stack. */
    AT_TOKEN,
    AT_NAME,
    /* The maximum number of nodes per search. A full search uses a third of a call's
     * fuel. */
    LOOKED_MAX = 1200,
};

static bool is_grant(lua_State *L, struct tx_run *run, struct bytes path, uint64_t token)
{
    struct node n;

    sandbox_charge(L, TX_READ_FUEL);
    tx_charge_path(L, path.len);
    return tx_read(run->tx, path, &n) && n.czxid == token && n.owner != 0;
}

static int push_path(lua_State *L, struct bytes path)
{
    lua_pushlstring(L, (const char *) path.ptr, path.len);
    return 1;
}

/* Searches the nodes of the caller's session, and stores the path in run->name. */
static bool find_own(lua_State *L, struct tx_run *run, struct bytes directory,
                     uint64_t token)
{
    const uint64_t session = run->call->session;
    struct bytes after = { 0 };

    for (int i = 0; session != 0 && i < LOOKED_MAX; i++) {
        sandbox_charge(L, TX_READ_FUEL);
        if (!tx_owned_next(run->tx, session, directory, after, &run->name)) return false;
        tx_charge_path(L, run->name.len);
        if (bytes_equal(path_parent(buf_bytes(&run->name)), directory) &&
            is_grant(L, run, buf_bytes(&run->name), token)) {
            return true;
        }
        buf_clear(&run->other);
        buf_put_bytes_raw(&run->other, buf_bytes(&run->name));
        after = buf_bytes(&run->other);
    }
    return false;
}

/* Searches all children of the directory, and stores the path in run->note. */
static bool find_any(lua_State *L, struct tx_run *run, struct bytes directory,
                     uint64_t token)
{
    buf_clear(&run->name);
    for (int i = 0; i < LOOKED_MAX; i++) {
        sandbox_charge(L, TX_READ_FUEL);
        if (!tx_child_next(run->tx, directory, buf_bytes(&run->name), KV_FORWARD,
                           &run->other)) {
            return false;
        }
        buf_clear(&run->name);
        buf_put_bytes_raw(&run->name, buf_bytes(&run->other));
        path_join(&run->note, directory, buf_bytes(&run->name));
        if (is_grant(L, run, buf_bytes(&run->note), token)) return true;
    }
    fault_raise(L, ERR_TOO_LARGE,
                "%s has too many children to search for the token's holder: pass the "
                "`path` that was returned together with the token",
                directory.ptr);
}

int tx_object_granted(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);
    const uint64_t token = (uint64_t) luaL_checkinteger(L, AT_TOKEN);

    if (is_grant(L, run, path, token)) return push_path(L, path);
    lua_settop(L, AT_NAME);
    if (lua_isnil(L, AT_NAME)) {
        lua_pushvalue(L, AT_PATH);
    } else {
        lua_pushfstring(L, "%s/%s", path.ptr, luaL_checkstring(L, AT_NAME));
    }
    const struct bytes directory = text_strictly_at(L, lua_gettop(L));

    lua_pushnil(L);
    if (path_check(directory) != 0) return 1; /* the path is too long to have children */
    if (find_own(L, run, directory, token)) return push_path(L, buf_bytes(&run->name));
    if (find_any(L, run, directory, token)) return push_path(L, buf_bytes(&run->note));
    return 1;
}
