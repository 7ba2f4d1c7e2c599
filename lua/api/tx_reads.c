/* tx_reads.c -- the methods of `tx` that read the time, nodes and their children. */
#include "lua/api/tx_inside.h"

#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

int tx_object_now(lua_State *L)
{
    sandbox_charge(L, TX_TIME_FUEL);
    lua_pushinteger(L, tx_run_of(L)->tx->time_ms);
    return 1;
}

int tx_object_clock(lua_State *L)
{
    sandbox_charge(L, TX_TIME_FUEL);
    lua_pushinteger(L, (lua_Integer) tx_run_of(L)->tx->clock_ms);
    return 1;
}

static bool read_node(lua_State *L, struct node *n)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);

    tx_charge_read(L, run, TX_READ_FUEL);
    if (tx_read(run->tx, path, n)) return true;
    delays_note_read(L, run, path, false);
    return false;
}

static bool read_data(lua_State *L, struct node *n)
{
    tx_run_of(L)->out->has_read_data = true;
    return read_node(L, n);
}

int tx_object_exists(lua_State *L)
{
    struct node n;

    lua_pushboolean(L, read_node(L, &n));
    return 1;
}

int tx_object_count(lua_State *L)
{
    struct node n;

    lua_pushinteger(L, read_node(L, &n) ? (lua_Integer) n.children : 0);
    delays_note_read(L, tx_run_of(L), text_at(L, 2), true);
    return 1;
}

int tx_object_get(lua_State *L)
{
    struct node n;

    if (read_data(L, &n) && n.data.ptr != NULL) {
        text_push(L, n.data);
    } else {
        lua_pushnil(L);
    }
    return 1;
}

enum { STAT_FIELDS = 13 };
static const char *const STAT_NAMES[STAT_FIELDS] = {
    "czxid",       "mzxid",    "pzxid",     "ctime",          "mtime",
    "version",     "cversion", "aversion",  "ephemeralOwner", "dataLength",
    "numChildren", "ttl",      "container",
};

/* tx:stat() has the names as upvalues after the object, because making the strings takes longer
 * than all the rest of it. */
static void push_stat(lua_State *L, const struct stat_view *s, bool has_names)
{
    const uint64_t values[STAT_FIELDS] = {
        s->czxid,
        s->mzxid,
        s->pzxid,
        (uint64_t) s->ctime,
        (uint64_t) s->mtime,
        (uint64_t) s->version,
        (uint64_t) s->cversion,
        (uint64_t) s->aversion,
        s->ephemeral_owner,
        s->data_length,
        s->num_children,
        s->ttl,
        s->container,
    };

    lua_createtable(L, 0, STAT_FIELDS);
    for (int i = 0; i < STAT_FIELDS; i++) {
        if (has_names) lua_pushvalue(L, lua_upvalueindex(2 + i));
        else lua_pushstring(L, STAT_NAMES[i]);
        lua_pushinteger(L, (lua_Integer) values[i]);
        lua_rawset(L, -3);
    }
}

void tx_stat_push(lua_State *L, const struct stat_view *s)
{
    push_stat(L, s, false);
}

int tx_object_stat(lua_State *L)
{
    struct stat_view stat;
    struct node n;

    if (!read_data(L, &n)) {
        lua_pushnil(L);
        return 1;
    }
    stat = node_stat(&n);
    push_stat(L, &stat, true);
    return 1;
}

static int call_stat(lua_State *L)
{
    return sandbox_call_host(L, tx_object_stat);
}

void tx_push_stat_method(lua_State *L, int object)
{
    luaL_checkstack(L, 1 + STAT_FIELDS, NULL); /* tx:stat() needs more upvalues */
    lua_pushvalue(L, object);
    for (int i = 0; i < STAT_FIELDS; i++) lua_pushstring(L, STAT_NAMES[i]);
    lua_pushcclosure(L, call_stat, 1 + STAT_FIELDS);
}

/* Steps run->name to the child of `parent` after (before) it. */
static bool step(struct tx_run *run, struct bytes parent, enum kv_direction direction)
{
    struct buf reached;

    if (!tx_child_next(run->tx, parent, buf_bytes(&run->name), direction, &run->other)) {
        return false;
    }
    reached = run->other;
    run->other = run->name;
    run->name = reached;
    return true;
}

int tx_object_children(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), after = tx_data_at(L, 3);
    lua_Integer limit = luaL_optinteger(L, 4, LIST_COUNT_MAX), count = 0;
    const bool wants_all = lua_isnoneornil(L, 4);

    if (limit < 0 || limit > (lua_Integer) LIST_COUNT_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:children: the limit must be 0 to %d. To list more children, read "
                    "them in pages: pass the last name of each page to the next "
                    "tx:children call",
                    (int) LIST_COUNT_MAX);
    }
    delays_note_read(L, run, path, true);
    lua_newtable(L);
    luaL_setmetatable(L, VALUE_DECODED);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, after);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    for (bool found = limit > 0 && step(run, path, KV_FORWARD); found;
         found = count < limit && tx_sibling_next(run->tx, path, buf_bytes(&run->name),
                                                  KV_FORWARD, &run->name)) {
        if (tx_gives_way(run->tx)) sandbox_put_off(L);
        sandbox_charge(L, TX_NAME_FUEL);
        tx_charge_path(L, path.len);
        text_push(L, buf_bytes(&run->name));
        lua_rawseti(L, -2, ++count);
    }
    if (wants_all && count == limit && step(run, path, KV_FORWARD)) {
        fault_raise(L, ERR_TOO_LARGE,
                    "tx:children: the node has more than %d children: pass a limit, or use "
                    "tx:each or tx:page",
                    (int) LIST_COUNT_MAX);
    }
    run->far_known = false; /* a name's price holds what it takes to fetch many */
    return 1;
}

/* Upvalues: the object, the path. Argument 2 is the name before: any may go meanwhile. */
static int each_next(lua_State *L)
{
    struct tx_run *run = *(struct tx_run **) lua_touserdata(L, lua_upvalueindex(1));
    struct bytes path, name = tx_data_at(L, 2);
    struct node n;
    size_t len;

    path.ptr = (const uint8_t *) lua_tolstring(L, lua_upvalueindex(2), &len);
    path.len = len;
    tx_charge_read(L, run, TX_NAME_FUEL + TX_READ_FUEL);
    tx_charge_path(L, path.len);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, name);
    if (!step(run, path, KV_FORWARD)) return 0;
    text_push(L, buf_bytes(&run->name));
    path_join(&run->other, path, buf_bytes(&run->name));
    tx_note_node(L, run, buf_bytes(&run->other));
    run->out->has_read_data = true;
    if (!tx_read(run->tx, buf_bytes(&run->other), &n) || n.data.ptr == NULL) return 1;
    text_push(L, n.data);
    return 2;
}

static int call_each_next(lua_State *L)
{
    return sandbox_call_host(L, each_next);
}

int tx_object_each(lua_State *L)
{
    delays_note_read(L, tx_run_of(L), tx_path_at(L, 2), true);
    (void) tx_data_at(L, 3);
    lua_settop(L, 3);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_pushvalue(L, 2);
    lua_pushcclosure(L, call_each_next, 2);
    lua_pushnil(L);
    lua_pushvalue(L, 3);
    return 3;
}

int tx_push_neighbour(lua_State *L, struct tx_run *run, struct bytes parent,
                      enum kv_direction direction)
{
    tx_charge_read(L, run, TX_SEEK_FUEL);
    if (step(run, parent, direction)) {
        path_join(&run->other, parent, buf_bytes(&run->name));
        text_push(L, buf_bytes(&run->other));
    } else {
        lua_pushnil(L);
    }
    return 1;
}

static int push_end(lua_State *L, enum kv_direction direction)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes path = tx_path_at(L, 2);

    delays_note_read(L, run, path, true);
    buf_clear(&run->name);
    return tx_push_neighbour(L, run, path, direction);
}

static int push_sibling(lua_State *L, enum kv_direction direction)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_child_at(L, 2);

    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, path_name(path));
    return tx_push_neighbour(L, run, path_parent(path), direction);
}

int tx_object_first(lua_State *L)
{
    return push_end(L, KV_FORWARD);
}

int tx_object_last(lua_State *L)
{
    return push_end(L, KV_BACKWARD);
}

int tx_object_next(lua_State *L)
{
    return push_sibling(L, KV_FORWARD);
}

int tx_object_previous(lua_State *L)
{
    return push_sibling(L, KV_BACKWARD);
}

/* The first child whose name begins so: the name itself, else the one behind it. */
int tx_object_find(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), prefix = text_strictly_at(L, 3);
    struct node n;

    delays_note_read(L, run, path, true);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, prefix);
    path_join(&run->other, path, prefix);
    tx_charge_read(L, run, TX_READ_FUEL + TX_SEEK_FUEL);
    tx_charge_path(L, prefix.len);
    if (path_check(buf_bytes(&run->other)) == 0 &&
        tx_read(run->tx, buf_bytes(&run->other), &n)) {
        text_push(L, buf_bytes(&run->other));
        return 1;
    }
    if (step(run, path, KV_FORWARD) && run->name.len >= prefix.len &&
        memcmp(run->name.ptr, prefix.ptr, prefix.len) == 0) {
        path_join(&run->other, path, buf_bytes(&run->name));
        text_push(L, buf_bytes(&run->other));
        return 1;
    }
    lua_pushnil(L);
    return 1;
}

int tx_object_owned(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = { 0 }, after = { 0 };

    if (!lua_isnoneornil(L, 2)) path = tx_path_at(L, 2);
    if (!lua_isnoneornil(L, 3)) after = tx_path_at(L, 3);
    do {
        tx_charge_read(L, run, TX_SEEK_FUEL);
        if (run->call->session == 0 ||
            !tx_owned_next(run->tx, run->call->session, path, after, &run->name)) {
            lua_pushnil(L);
            return 1;
        }
        buf_clear(&run->other);
        buf_put_bytes_raw(&run->other, buf_bytes(&run->name));
        after = buf_bytes(&run->other);
        tx_charge_path(L, after.len);
    } while (
        !permission_holds(run->tx->who, PERMISSION_READ, after) || /* a rule hides it */
        (path.len == 0 && !permission_holds(run->tx->who, PERMISSION_WRITE, after)));
    text_push(L, after);
    return 1;
}
