/* tx:reserve() of tx.h: conflicts between the paths of recipes that are nested in each
 * other.
 *
 * A recipe keeps its state in fixed names below its path, and released clients depend on
 * those names. Another recipe's path may therefore run through one of them: lock /svc uses
 * the node /svc/holder, which is also the directory of lock /svc/holder. Whichever call
 * comes second fails at once with `wrong_kind`. Wait queues have no such conflict (line.c).
 */
#include <lauxlib.h>

#include "core/tree/path.h"
#include "core/tree/transient.h"
#include "lua/api/kinds.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"

enum { AT_PATH = 2, AT_FIRST_NAME }; /* on the stack */
enum { WALK_FUEL = TRANSIENT_TREE_NODES_MAX * TX_SEEK_FUEL };

static void check_component(lua_State *L, struct tx_run *run, struct bytes path)
{
    const char *recipe = kinds_reserver_of(L, run, path);

    if (recipe == NULL) return;
    text_push(L, path);
    text_push(L, path_parent(path));
    text_push(L, path_name(path));
    lua_pushfstring(L,
                    "%s is reserved by the %s at %s for its own data. Replace \"%s\" "
                    "in your path with another name",
                    lua_tostring(L, -3), recipe, lua_tostring(L, -2), lua_tostring(L, -1));
    kinds_refuse(L);
}

/* A name with a trailing slash is a directory and must be empty. Any other name is a grant.
 */
static void claim_name(lua_State *L, struct tx_run *run, struct bytes path,
                       struct bytes name)
{
    const bool directory = name.len > 0 && name.ptr[name.len - 1] == '/';
    struct node n;

    path_join(&run->note, path, bytes_of(name.ptr, name.len - directory));
    tx_charge_read(L, run, TX_READ_FUEL);
    tx_charge_path(L, run->note.len);
    if (run->note.len > LONG_PATH_BYTES_MAX) return; /* no node has such a path */
    if (!tx_read(run->tx, buf_bytes(&run->note), &n)) return;
    if (n.children == 0 &&
        (directory ? n.data.len == 0 : n.owner != 0 || n.life == NODE_TTL))
        return;
    tx_charge_writes(L, run, 1);
    const size_t ops_len = run->tx->ops.len;
    const int err = tx_reclaim(run->tx, buf_bytes(&run->note));

    /* A recipe can catch the error and have the whole subtree walked again. */
    if (err != 0 && n.children > 0) sandbox_charge(L, WALK_FUEL);
    sandbox_charge(L, (run->tx->ops.len - ops_len) / TX_PATH_BYTES_OF_FUEL);
    if (err == 0) return;
    text_push(L, buf_bytes(&run->note));
    if (err != ERR_NOT_EMPTY || tx_is_put_off(run->tx)) tx_raise_if(L, err, -1);
    lua_pushfstring(
        L,
        "cannot use %s for this recipe: the recipe needs the node %s, which already holds "
        "other data. Choose another path, or delete that node",
        lua_tostring(L, AT_PATH), lua_tostring(L, -1));
    kinds_refuse(L);
}

int tx_object_reserve(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);
    const int last = lua_gettop(L);

    sandbox_charge(L, TX_TIME_FUEL + path.len / 4);
    const bool is_visible = kinds_are_visible(run, path);

    for (struct bytes at = path; is_visible && !path_is_root(at); at = path_parent(at)) {
        check_component(L, run, at);
    }
    for (int i = AT_FIRST_NAME; i <= last; i++) {
        claim_name(L, run, path, text_strictly_at(L, i));
        lua_settop(L, last);
    }
    return 0;
}
