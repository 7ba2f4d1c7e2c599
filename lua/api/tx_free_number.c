/* tx_free_number.c -- tx:free_number() finds the lowest number that a directory does not use.
 *
 * Children are named by numbers of ten digits. A directory without a gap takes one seek. Nothing
 * records where a gap is, because the end of a session can leave one at any time. The search
 * therefore looks each number up, which costs a fraction of a seek. */
#include "lua/api/tx_inside.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/tree/path.h"

enum {
    DIGITS = 10,
    LOOKUPS_PAID = 16, /* lookups are charged in batches of this size */
};

/* Puts the path of the child with this number into run->name, and its key into run->other. */
static void name_child(struct tx_run *run, struct bytes directory, uint64_t number)
{
    char name[24];

    snprintf(name, sizeof name, "%0*" PRIu64, DIGITS, number);
    path_join(&run->name, directory, bytes_str(name));
    node_key(&run->other, buf_bytes(&run->name));
}

/* No run has the fuel to overflow the digits. */
static void increment(struct buf *path)
{
    uint8_t *digit = path->ptr + path->len - 1;

    while (*digit == '9') *digit-- = '0';
    ++*digit;
}

/* As in a listing, a child that a rule hides does not count. */
static bool child_exists(const struct tx_run *run)
{
    struct bytes cell;

    return kv_get(&run->tx->over.view, buf_bytes(&run->other), &cell) &&
           permission_holds(run->tx->who, PERMISSION_READ, buf_bytes(&run->name));
}

static void charge_lookups(lua_State *L, struct tx_run *run, uint64_t count)
{
    tx_charge_read(L, run, count * TX_READ_FUEL);
    while (count-- > 0) tx_charge_path(L, run->name.len);
}

static bool has_no_gap(lua_State *L, struct tx_run *run, struct bytes directory,
                       uint64_t count)
{
    name_child(run, directory, count - 1);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    charge_lookups(L, run, 1);
    return child_exists(run) &&
           !tx_child_next(run->tx, directory, path_name(buf_bytes(&run->name)), KV_FORWARD,
                          &run->other);
}

static uint64_t find_gap(lua_State *L, struct tx_run *run, struct bytes directory)
{
    uint64_t number = 0;

    name_child(run, directory, 0);
    while (child_exists(run)) {
        if (++number % LOOKUPS_PAID == 0) charge_lookups(L, run, LOOKUPS_PAID);
        increment(&run->name);
        increment(&run->other);
    }
    charge_lookups(L, run, number % LOOKUPS_PAID + 1);
    return number;
}

static uint64_t find_free(lua_State *L, struct tx_run *run, struct bytes directory)
{
    struct node n;

    tx_charge_read(L, run, TX_READ_FUEL);
    if (!tx_read(run->tx, directory, &n) || n.children == 0) return 0;
    if (has_no_gap(L, run, directory, n.children)) return n.children;
    return find_gap(L, run, directory);
}

int tx_object_free_number(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);

    lua_pushinteger(L, (lua_Integer) find_free(L, run, tx_path_at(L, 2)));
    return 1;
}
