/* tx_delays.c -- tx:delay(), and the lock delay that tx:grant() enforces.
 *
 * An expired grant leaves a placeholder, which every function sees. A deleted grant leaves only a record
 * (core/tree/lock_delay.h). tx:grant() therefore checks the record of its own path. If the function has asked
 * for no delay itself, it also checks the paths where a placeholder could have changed the function's
 * decision: those that it found absent, and the directories that it listed or counted. */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/tree/path.h"
#include "lua/api/tx_inside.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/wait.h"

enum { AT_PATH = 2 }; /* on the stack */

void delays_note_seen(struct tx_run *run, uint64_t left_ms)
{
    struct run_delays *d = &run->delays;

    d->are_missed = false;
    d->missed_ms = 0;
    if (left_ms > 0 && (d->seen_ms == 0 || left_ms < d->seen_ms)) d->seen_ms = left_ms;
}

static void note_missed(struct tx_run *run, struct bytes path, bool is_directory)
{
    char record[LOCK_DELAY_PATH_BYTES];
    uint64_t weight;
    const uint64_t left_ms =
        is_directory ? lock_delay_directory_left_ms(run->tx, path, record, &weight)
                     : lock_delay_left_ms(run->tx, path, record);

    if (left_ms <= run->delays.missed_ms) return;
    run->delays.missed_ms = left_ms;
    memcpy(run->delays.missed_record, record, sizeof record);
}

void delays_note_read(lua_State *L, struct tx_run *run, struct bytes path,
                      bool is_directory)
{
    if (!run->delays.are_missed) return;
    sandbox_charge(L, TX_READ_FUEL);
    note_missed(run, path, is_directory);
}

/* The run has taken a grant away itself. If its writes were dropped, no later run would get further. */
static bool has_begun_now(struct tx *t, const char *record)
{
    struct node n;

    return node_read_head(&t->over.view, bytes_str(record), &n) && n.czxid == t->zxid;
}

void delays_enforce(lua_State *L, struct tx_run *run, struct bytes path)
{
    struct run_delays *d = &run->delays;
    const uint64_t missed_before_ms = d->missed_ms;

    note_missed(run, path, false);
    const uint64_t left_ms = d->missed_ms;

    d->missed_ms =
        missed_before_ms; /* the function may catch the error, and try another path */
    if (left_ms == 0) return;
    tx_raise_if(L, path_check(path), AT_PATH);
    tx_raise_if(L, tx_ask(run->tx, PERMISSION_CREATE, path), AT_PATH);
    if (d->refuse) {
        fault_raise(L, ERR_NODE_EXISTS, "%s: the lock delay of a lost grant ends in %I ms",
                    lua_tostring(L, AT_PATH), (lua_Integer) left_ms);
    }
    buf_clear(&run->out->paths);
    buf_put_bytes(&run->out->paths, bytes_str(d->missed_record));
    run->out->until_gone = false;
    run->out->within_ms = left_ms < TX_WITHIN_MS_MIN ? TX_WITHIN_MS_MIN : left_ms;
    run->out->discards = !has_begun_now(run->tx, d->missed_record);
    tx_object_push_wait(L);
    lua_error(L);
}

int tx_object_delay(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, AT_PATH);

    tx_charge_read(L, run, TX_READ_FUEL);
    tx_raise_if(L, tx_ask(run->tx, PERMISSION_READ, path), AT_PATH);
    char record[LOCK_DELAY_PATH_BYTES];
    uint64_t left_ms = lock_delay_left_ms(run->tx, path, record), weight = 0;

    if (left_ms == 0)
        left_ms = lock_delay_directory_left_ms(run->tx, path, record, &weight);
    delays_note_seen(run, left_ms);
    if (left_ms == 0) {
        lua_pushnil(L);
        return 1;
    }
    /* A bare tx:wait() then also wakes if an administrator ends the delay. */
    if (run->tx->track_reads) buf_put_bytes(&run->tx->reads, bytes_str(record));
    lua_pushinteger(L, (lua_Integer) left_ms);
    text_push(L, bytes_str(record));
    if (weight == 0) return 2;
    lua_pushinteger(L,
                    weight < LOCK_DELAY_WEIGHT_MAX ? (lua_Integer) weight : LUA_MAXINTEGER);
    return 3;
}
