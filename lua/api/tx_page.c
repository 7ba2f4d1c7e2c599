/* tx_page.c -- tx:page() returns as many children, with their data and stat, as fit in
 * one response. A recipe can thus list a directory of any size, and its client repeats
 * the call while more remain. */
#include <lauxlib.h>

#include "core/base/limits.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"
#include "lua/sandbox/value.h"

enum {
    PAGE_NODES_MAX = 1000,
    /* A page ends once it reaches this size, which leaves space for one more large node. */
    PAGE_BYTES_MAX = REQUEST_BYTES_MAX / 4,
    STAT_BYTES = 160,
};

/* Pushes {name, data, stat}, and returns its size in a response. */
static size_t push_node(lua_State *L, struct tx_run *run, struct bytes path)
{
    struct stat_view stat;
    struct node n = { 0 };

    tx_charge_read(L, run, TX_NAME_FUEL + TX_READ_FUEL);
    path_join(&run->other, path, buf_bytes(&run->name));
    tx_charge_path(L, run->other.len);
    run->out->has_read_data = true;
    (void) tx_read(run->tx, buf_bytes(&run->other), &n);
    lua_createtable(L, 0, 3);
    text_push(L, buf_bytes(&run->name));
    lua_setfield(L, -2, "name");
    stat = node_stat(&n);
    if (n.data.ptr != NULL) {
        text_push(L, n.data);
        lua_setfield(L, -2, "data");
    }
    tx_stat_push(L, &stat);
    lua_setfield(L, -2, "stat");
    return STAT_BYTES + run->name.len + stat.data_length;
}

/* Moves run->name on to the next child. */
static bool step(struct tx_run *run, struct bytes path)
{
    const struct buf name = run->name;

    if (!tx_child_next(run->tx, path, buf_bytes(&run->name), KV_FORWARD, &run->other))
        return false;
    run->name = run->other;
    run->other = name;
    return true;
}

/* tx:page(path, after, limit) returns {nodes = {...}, more = NAME}. `more` is the last name in
 * the page, and is set only if further children remain. */
int tx_object_page(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, 2), after = tx_data_at(L, 3);
    const lua_Integer limit = luaL_optinteger(L, 4, PAGE_NODES_MAX);
    lua_Integer count = 0;
    size_t bytes = 0;
    bool more;

    if (limit < 1 || limit > PAGE_NODES_MAX) {
        fault_raise(L, ERR_BAD_PARAMS, "tx:page: the limit must be 1 to %d",
                    PAGE_NODES_MAX);
    }
    lua_createtable(L, 0, 2);
    lua_newtable(L);
    /* Marks the table as an array, even if it stays empty. */
    luaL_setmetatable(L, VALUE_ARRAY);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, after);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    while ((more = step(run, path)) && count < limit && bytes < PAGE_BYTES_MAX) {
        bytes += push_node(L, run, path);
        lua_rawseti(L, -2, ++count);
    }
    if (more && count > 0) {
        lua_rawgeti(L, -1, count);
        lua_getfield(L, -1, "name");
        lua_setfield(L, -4, "more");
        lua_pop(L, 1);
    }
    lua_setfield(L, -2, "nodes");
    return 1;
}
