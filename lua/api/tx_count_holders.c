/* tx_count_holders.c -- tx:count_holders() separates the holders in a directory from the placeholders
 * that expired holders leave for their lock delay.
 *
 * The directory's node counts both together, so each child is read. */
#include "lua/api/tx_inside.h"

#include "core/tree/path.h"
#include "lua/sandbox/text.h"

struct holder_counts {
    lua_Integer held, lost;
    lua_Unsigned weight; /* wraps, as a sum in Lua does */
};

static lua_Integer weight_of(lua_State *L, struct bytes data)
{
    int is_integer;

    if (data.len == 1 && data.ptr[0] == '1') return 1;
    sandbox_charge(L, data.len / 2); /* as for `tonumber` */
    text_push(L, data);
    const lua_Integer weight = lua_tointegerx(L, -1, &is_integer);

    lua_pop(L, 1);
    return is_integer ? weight : 1;
}

/* Counts the child whose name is in run->name. */
static void count_child(lua_State *L, struct tx_run *run, struct bytes directory,
                        struct holder_counts *counts)
{
    struct node n;

    path_join(&run->other, directory, buf_bytes(&run->name));
    tx_charge_read(L, run, TX_NAME_FUEL + TX_READ_FUEL);
    tx_charge_path(L, run->other.len);
    run->out->has_read_data = true;
    if (!tx_read(run->tx, buf_bytes(&run->other), &n) || n.data.ptr == NULL) {
        counts->lost++;
        return;
    }
    counts->held++;
    counts->weight += (lua_Unsigned) weight_of(L, n.data);
}

int tx_object_count_holders(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, 2);
    struct holder_counts counts = { 0 };

    tx_charge_read(L, run, TX_SEEK_FUEL);
    delays_note_read(L, run, path, true);
    for (bool found = tx_child_next(run->tx, path, BYTES_LIT(""), KV_FORWARD, &run->name);
         found; found = tx_sibling_next(run->tx, path, buf_bytes(&run->name), KV_FORWARD,
                                        &run->name)) {
        count_child(L, run, path, &counts);
    }
    lua_pushinteger(L, counts.held);
    lua_pushinteger(L, counts.lost);
    lua_pushinteger(L, (lua_Integer) counts.weight);
    return 3;
}
