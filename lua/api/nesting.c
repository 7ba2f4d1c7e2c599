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
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"

enum { AT_PATH = 2, AT_FIRST_NAME }; /* on the stack */

/* The checks below need no permission: a user may have none above its own path. */
static bool is_grant(struct tx_run *run, struct bytes path)
{
    struct node n;

    return node_find(&run->tx->over.view, path, &n) && (n.owner != 0 || n.life == NODE_TTL);
}

static bool is_ephemeral(struct tx_run *run, struct bytes path)
{
    struct node n;

    return node_find(&run->tx->over.view, path, &n) && n.owner != 0;
}

/* `pattern` is literal text in which '#' stands for a number. */
static bool parent_holds(struct tx_run *run, struct bytes path, const char *pattern)
{
    struct node n;
    size_t at = 0;

    if (!node_find(&run->tx->over.view, path_parent(path), &n)) return false;
    for (; *pattern != '\0'; pattern++) {
        const size_t from = at;

        if (*pattern != '#' && at < n.data.len && n.data.ptr[at] == (uint8_t) *pattern)
            at++;
        while (*pattern == '#' && at < n.data.len && n.data.ptr[at] >= '0' &&
               n.data.ptr[at] <= '9')
            at++;
        if (at == from) return false;
    }
    return at == n.data.len;
}

static bool is_in_rwlock(struct tx_run *run, struct bytes path)
{
    return parent_holds(run, path, "rwlock");
}

static bool is_in_semaphore(struct tx_run *run, struct bytes path)
{
    return parent_holds(run, path, "limit #");
}

static bool is_in_barrier(struct tx_run *run, struct bytes path)
{
    return parent_holds(run, path, "# #");
}

static bool is_in_registry(struct tx_run *run, struct bytes path)
{
    struct node n;

    path_join(&run->other, path_parent(path), BYTES_LIT(".known"));
    return node_read(&run->tx->over.view, buf_bytes(&run->other), &n);
}

#define NAME(text) text, sizeof text - 1
static const struct reserved_name {
    const char *name;
    size_t len;
    const char *recipe;
    bool (*is_used)(struct tx_run *run, struct bytes path);
} RESERVED_NAMES[] = {
    { NAME("holder"), "lock", is_grant },
    { NAME("leader"), "election", is_ephemeral },
    { NAME("writer"), "read-write lock", is_in_rwlock },
    { NAME("readers"), "read-write lock", is_in_rwlock },
    { NAME("upgrade"), "read-write lock", is_in_rwlock },
    { NAME("holders"), "semaphore", is_in_semaphore },
    { NAME("more"), "semaphore", is_in_semaphore },
    { NAME("members"), "barrier", is_in_barrier },
    { NAME("leavers"), "barrier", is_in_barrier },
    { NAME("full"), "barrier", is_in_barrier },
    { NAME("members"), "registry", is_in_registry },
    { NAME(".changes"), "registry", is_in_registry },
    { NAME(".known"), "registry", is_in_registry },
};

/* Fails the call with the message on top of the stack. */
static _Noreturn void refuse(lua_State *L)
{
    lua_createtable(L, 0, 1);
    lua_pushliteral(L, "wrong_kind");
    lua_setfield(L, -2, "code");
    fault_refuse(L, lua_gettop(L) - 1, lua_gettop(L));
}

static void check_component(lua_State *L, struct tx_run *run, struct bytes path)
{
    const struct bytes name = path_name(path);

    for (size_t i = 0; i < sizeof RESERVED_NAMES / sizeof *RESERVED_NAMES; i++) {
        const struct reserved_name *r = &RESERVED_NAMES[i];

        if (!bytes_equal(name, bytes_of(r->name, r->len))) continue;
        tx_charge_read(L, run, TX_READ_FUEL);
        if (!r->is_used(run, path)) continue;
        text_push(L, path);
        text_push(L, path_parent(path));
        lua_pushfstring(L, "%s is part of the %s %s: use a path without the name \"%s\"",
                        lua_tostring(L, -2), r->recipe, lua_tostring(L, -1), r->name);
        refuse(L);
    }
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
    if (!tx_read(run->tx, buf_bytes(&run->note), &n)) return;
    if (n.children == 0 &&
        (directory ? n.data.len == 0 : n.owner != 0 || n.life == NODE_TTL))
        return;
    tx_charge_writes(L, run, 1);
    const int err = tx_reclaim(run->tx, buf_bytes(&run->note));

    if (err == 0) return;
    text_push(L, buf_bytes(&run->note));
    if (err != ERR_NOT_EMPTY || tx_is_put_off(run->tx)) tx_raise_if(L, err, -1);
    lua_pushfstring(
        L,
        "%s needs the node %s, which is used for something else: use another path, "
        "or delete that node",
        lua_tostring(L, AT_PATH), lua_tostring(L, -1));
    refuse(L);
}

int tx_object_reserve(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);
    const int last = lua_gettop(L);

    sandbox_charge(L, TX_TIME_FUEL + path.len / 4);
    for (struct bytes at = path; !path_is_root(at); at = path_parent(at)) {
        check_component(L, run, at);
    }
    for (int i = AT_FIRST_NAME; i <= last; i++) {
        claim_name(L, run, path, text_strictly_at(L, i));
        lua_settop(L, last);
    }
    return 0;
}
