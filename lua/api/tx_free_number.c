/* tx_free_number.c -- tx:free_number() finds the lowest number that a directory does not use.
 *
 * Children are named by numbers of ten digits. A directory without a gap takes one seek. Nothing
 * records where a gap is, because the end of a session can leave one at any time. The search
 * therefore looks each number up, which costs a fraction of a seek. */
#include "lua/api/tx_inside.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/tree/path.h"

enum { DIGITS = 10 };

/* Puts the path of the child with this number into run->name. */
static void name_child(struct tx_run *run, struct bytes directory, uint64_t number)
{
    char name[24];

    snprintf(name, sizeof name, "%0*" PRIu64, DIGITS, number);
    path_join(&run->name, directory, bytes_str(name));
}

/* No run has the fuel to overflow the digits. */
static void increment(struct buf *path)
{
    uint8_t *digit = path->ptr + path->len - 1;

    while (*digit == '9') *digit-- = '0';
    ++*digit;
}

/* As in a listing, a child that a rule hides does not count. */
static bool child_exists(lua_State *L, struct tx_run *run)
{
    const struct bytes path = buf_bytes(&run->name);
    struct node n;

    tx_charge_read(L, run, TX_READ_FUEL);
    tx_charge_path(L, path.len);
    return node_find(&run->tx->over.view, path, &n) &&
           permission_holds(run->tx->who, PERMISSION_READ, path);
}

static bool has_no_gap(lua_State *L, struct tx_run *run, struct bytes directory,
                       uint64_t count)
{
    name_child(run, directory, count - 1);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    return child_exists(L, run) &&
           !tx_child_next(run->tx, directory, path_name(buf_bytes(&run->name)), KV_FORWARD,
                          &run->other);
}

static uint64_t find_free(lua_State *L, struct tx_run *run, struct bytes directory)
{
    uint64_t number = 0;
    struct node n;

    tx_charge_read(L, run, TX_READ_FUEL);
    if (!tx_read(run->tx, directory, &n) || n.children == 0) return 0;
    if (has_no_gap(L, run, directory, n.children)) return n.children;
    for (name_child(run, directory, 0); child_exists(L, run); increment(&run->name))
        number++;
    return number;
}

int tx_object_free_number(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);

    lua_pushinteger(L, (lua_Integer) find_free(L, run, tx_path_at(L, 2)));
    return 1;
}
