#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"

#include <lauxlib.h>

#include "core/access/principal.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/wait.h"

#define TX_OBJECT "tidelock.tx"

static char the_object; /* its address is the registry's name for the state's object */

/* --- arguments --- */

/* A state has one object, which is the first upvalue of each function here. */
struct tx_run *tx_run_of(lua_State *L)
{
    struct tx_run **object = lua_touserdata(L, lua_upvalueindex(1));

    if (lua_touserdata(L, 1) != object) luaL_checkudata(L, 1, TX_OBJECT); /* raises */
    return *object;
}

struct bytes tx_path_at(lua_State *L, int index)
{
    struct bytes path = text_strictly_at(L, index);
    int err = path_check(path);

    if (err == ERR_TOO_LARGE)
        fault_raise(L, err, "the path is longer than the limit of %d bytes",
                    (int) PATH_BYTES_MAX);
    if (err != 0) fault_raise(L, err, "%s: %s", path.ptr, path_mistake(path));
    return path;
}

struct bytes tx_child_at(lua_State *L, int index)
{
    struct bytes path = tx_path_at(L, index);

    if (path_is_root(path))
        fault_raise(L, ERR_BAD_PATH,
                    "the root node has no siblings, so tx:next and tx:previous do not "
                    "accept the path /");
    return path;
}

struct bytes tx_data_at(lua_State *L, int index)
{
    return lua_isnoneornil(L, index) ? (struct bytes){ 0 } : text_strictly_at(L, index);
}

/* An option that does not exist must not be overlooked. Returns a bit for each of `names`, which
 * is clear if that option need not be looked up. */
static unsigned check_options(lua_State *L, int index, const char *const names[])
{
    unsigned given = 0;

    if (lua_isnoneornil(L, index)) return 0;
    luaL_checktype(L, index, LUA_TTABLE);
    for (lua_pushnil(L); lua_next(L, index) != 0; lua_pop(L, 1)) {
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tostring(L, -2) : "?";
        size_t i = 0;

        while (names[i] != NULL && (names[i][0] != name[0] || strcmp(names[i], name) != 0)) i++;
        if (names[i] == NULL) fault_raise(L, ERR_BAD_OPTION, "no such option: %s", name);
        given |= 1u << i;
    }
    if (!lua_getmetatable(L, index)) return given;
    lua_pop(L, 1);
    return ~0u;
}

static unsigned flag_at(lua_State *L, int index, const char *name, unsigned flag)
{
    bool set;

    if (lua_isnoneornil(L, index)) return 0;
    lua_getfield(L, index, name);
    set = lua_toboolean(L, -1);
    lua_pop(L, 1);
    return set ? flag : 0;
}

/* `names` lists all options of the function, and begins with "version". */
static int64_t version_at(lua_State *L, int index, const char *const names[])
{
    int64_t version = -1;

    if ((check_options(L, index, names) & 1) == 0) return version;
    if (lua_getfield(L, index, "version") != LUA_TNIL) {
        if (!lua_isinteger(L, -1)) {
            fault_raise(L, ERR_BAD_OPTION, "the option `version` must be an integer");
        }
        version = lua_tointeger(L, -1);
    }
    lua_pop(L, 1);
    return version;
}

/* Which limit of one node it was, and the way around it. */
static void raise_if_too_large(lua_State *L, int path_index)
{
    const size_t path = lua_rawlen(L, path_index);
    const size_t data = lua_type(L, path_index + 1) == LUA_TSTRING ? lua_rawlen(L, path_index + 1) : 0;

    if (path > PATH_BYTES_MAX) {
        fault_raise(L, ERR_TOO_LARGE,
                    "a path is limited to %d bytes, but this one has %d: use shorter "
                    "names, and store long text in the node's data",
                    (int) PATH_BYTES_MAX, (int) path);
    }
    if (data > REQUEST_BYTES_MAX) {
        fault_raise(L, ERR_TOO_LARGE,
                    "%s: a node is limited to %d bytes, but the data has %d bytes: split "
                    "the data across several nodes",
                    lua_tostring(L, path_index), (int) REQUEST_BYTES_MAX, (int) data);
    }
}

void tx_raise_if(lua_State *L, int err, int path_index)
{
    const struct buf *why;

    if (err == 0) return;
    if (tx_is_put_off(tx_run_of(L)->tx)) sandbox_put_off(L);
    if (err == ERR_TOO_LARGE) raise_if_too_large(L, path_index);
    why = &tx_run_of(L)->tx->why;
    lua_pushvalue(L, path_index);
    if (why->len > 0) text_push(L, buf_bytes(why));
    else lua_pushstring(L, error_text(err));
    fault_raise(L, err, "%s: %s", lua_tostring(L, -2), lua_tostring(L, -1));
}

/* For the one without a session this says more than its code does. */
void tx_raise_no_session(lua_State *L, int path_index)
{
    if (tx_run_of(L)->tx->session != 0) return;
    fault_raise(L, ERR_SESSION_EXPIRED,
                "%s: an ephemeral node needs a session, and this client has none",
                lua_tostring(L, path_index));
}

static void raise_read_only(lua_State *L, const char *what)
{
    fault_raise(L, ERR_READ_ONLY, "%s: %s", what, error_text(ERR_READ_ONLY));
}

/* --- prices --- */

static void charge_far(lua_State *L, struct tx_run *run)
{
    const struct kv_far *far = run->tx->over.view.far;
    const uint64_t before = run->far, now = far == NULL ? 0 : far->reads;
    const bool known = run->far_known;

    if (tx_gives_way(run->tx)) sandbox_put_off(L);
    run->far = now;
    run->far_known = true;
    if (known && now > before) sandbox_charge(L, (now - before) * TX_FAR_FUEL);
}

/* Of the function of `tx` that runs: the path at 2, mostly. */
static void tell_step(lua_State *L, struct tx_run *run)
{
    size_t len = 0;
    const char *text = lua_type(L, 2) == LUA_TSTRING ? lua_tolstring(L, 2, &len) : "";

    if (run->call->steps != NULL) run->step(L, run, bytes_of(text, len));
}

void tx_charge_read(lua_State *L, struct tx_run *run, uint64_t fuel)
{
    tell_step(L, run);
    charge_far(L, run);
    sandbox_charge(L, fuel);
}

/* Their price holds what they read. */
void tx_charge_writes(lua_State *L, struct tx_run *run, uint64_t count)
{
    tell_step(L, run);
    charge_far(L, run);
    run->far_known = false;
    sandbox_charge(L, count * TX_WRITE_FUEL);
}

/* --- reading --- */

static int tx_object_now(lua_State *L)
{
    sandbox_charge(L, TX_TIME_FUEL);
    lua_pushinteger(L, tx_run_of(L)->tx->time_ms);
    return 1;
}

static int tx_object_clock(lua_State *L)
{
    sandbox_charge(L, TX_TIME_FUEL);
    lua_pushinteger(L, (lua_Integer)tx_run_of(L)->tx->clock_ms);
    return 1;
}

static bool read_node(lua_State *L, struct node *n)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);

    tx_charge_read(L, run, TX_READ_FUEL);
    return tx_read(run->tx, path, n);
}

static int tx_object_exists(lua_State *L)
{
    struct node n;

    lua_pushboolean(L, read_node(L, &n));
    return 1;
}

static int tx_object_count(lua_State *L)
{
    struct node n;

    lua_pushinteger(L, read_node(L, &n) ? (lua_Integer) n.children : 0);
    return 1;
}

static int tx_object_get(lua_State *L)
{
    struct node n;

    if (read_node(L, &n) && n.data.ptr != NULL) {
        text_push(L, n.data);
    } else {
        lua_pushnil(L);
    }
    return 1;
}

enum { STAT_FIELDS = 13 };
static const char *const STAT_NAMES[STAT_FIELDS] = {
    "czxid",    "mzxid",          "pzxid",      "ctime",       "mtime", "version",   "cversion",
    "aversion", "ephemeralOwner", "dataLength", "numChildren", "ttl",   "container",
};

/* tx:stat() has the names as upvalues after the object, because making the strings takes longer
 * than all the rest of it. */
static void push_stat(lua_State *L, const struct stat_view *s, bool has_names)
{
    const uint64_t values[STAT_FIELDS] = {
        s->czxid,            s->mzxid,               s->pzxid,
        (uint64_t) s->ctime, (uint64_t) s->mtime,    (uint64_t) s->version,
        (uint64_t) s->cversion, (uint64_t) s->aversion, s->ephemeral_owner,
        s->data_length,      s->num_children,        s->ttl,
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

static int tx_object_stat(lua_State *L)
{
    struct stat_view stat;
    struct node n;

    if (!read_node(L, &n)) {
        lua_pushnil(L);
        return 1;
    }
    stat = node_stat(&n);
    push_stat(L, &stat, true);
    return 1;
}

/* Steps run->name to the child of `parent` after (before) it. */
static bool step(struct tx_run *run, struct bytes parent,
                 enum kv_direction direction)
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

static int tx_object_children(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), after = tx_data_at(L, 3);
    lua_Integer limit = luaL_optinteger(L, 4, LIST_COUNT_MAX), count = 0;

    if (limit < 0 || limit > (lua_Integer) LIST_COUNT_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:children: the limit must be 0 to %d. To list more children, read "
                    "them in pages: pass the last name of each page to the next "
                    "tx:children call",
                    (int) LIST_COUNT_MAX);
    }
    lua_newtable(L);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, after);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    while (count < limit && step(run, path, KV_FORWARD)) {
        if (tx_gives_way(run->tx)) sandbox_put_off(L);
        sandbox_charge(L, TX_NAME_FUEL);
        text_push(L, buf_bytes(&run->name));
        lua_rawseti(L, -2, ++count);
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
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, name);
    if (!step(run, path, KV_FORWARD)) return 0;
    text_push(L, buf_bytes(&run->name));
    path_join(&run->other, path, buf_bytes(&run->name));
    if (!tx_read(run->tx, buf_bytes(&run->other), &n) || n.data.ptr == NULL) return 1;
    text_push(L, n.data);
    return 2;
}

static int tx_object_each(lua_State *L)
{
    (void) tx_run_of(L);
    (void) tx_path_at(L, 2);
    (void) tx_data_at(L, 3);
    lua_settop(L, 3);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_pushvalue(L, 2);
    lua_pushcclosure(L, each_next, 2);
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

    buf_clear(&run->name);
    return tx_push_neighbour(L, run, tx_path_at(L, 2), direction);
}

static int push_sibling(lua_State *L, enum kv_direction direction)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_child_at(L, 2);

    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, path_name(path));
    return tx_push_neighbour(L, run, path_parent(path), direction);
}

static int tx_object_first(lua_State *L)
{
    return push_end(L, KV_FORWARD);
}

static int tx_object_last(lua_State *L)
{
    return push_end(L, KV_BACKWARD);
}

static int tx_object_next(lua_State *L)
{
    return push_sibling(L, KV_FORWARD);
}

static int tx_object_previous(lua_State *L)
{
    return push_sibling(L, KV_BACKWARD);
}

/* The first child whose name begins so: the name itself, else the one behind it. */
static int tx_object_find(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), prefix = text_strictly_at(L, 3);
    struct node n;

    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, prefix);
    path_join(&run->other, path, prefix);
    tx_charge_read(L, run, TX_READ_FUEL + TX_SEEK_FUEL);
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

static int tx_object_owned(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), after = { 0 };

    if (!lua_isnoneornil(L, 3)) after = tx_path_at(L, 3);
    tx_charge_read(L, run, TX_SEEK_FUEL);
    if (run->call->session != 0 &&
        tx_owned_next(run->tx, run->call->session, path, after, &run->name)) {
        text_push(L, buf_bytes(&run->name));
    } else {
        lua_pushnil(L);
    }
    return 1;
}

/* --- writing --- */

/* An option in milliseconds; 0 when it is not given. */
static uint64_t ms_at(lua_State *L, int index, const char *name)
{
    lua_Integer ms = 0;

    if (lua_isnoneornil(L, index)) return 0;
    if (lua_getfield(L, index, name) != LUA_TNIL) {
        ms = lua_isinteger(L, -1) ? lua_tointeger(L, -1) : 0;
        if (ms <= 0) {
            fault_raise(L, ERR_BAD_OPTION,
                        "the option `%s` must be a positive whole number of milliseconds",
                        name);
        }
    }
    lua_pop(L, 1);
    return (uint64_t) ms;
}

/* Only a recipe can pass the first one. The flags come last, in the order of CREATE_FLAGS. */
enum { OPTION_LEASE, OPTION_TTL, OPTION_LINGER, OPTION_FIRST_FLAG };
static const char *const CREATE_OPTIONS[] = { "lease",     "ttl",        "linger",
                                              "ephemeral", "sequential", "parents",
                                              "container", "transient",  "attached", NULL };
static const unsigned CREATE_FLAGS[] = { TX_EPHEMERAL, TX_SEQUENTIAL, TX_PARENTS,
                                         TX_CONTAINER, TX_TRANSIENT,  TX_ATTACHED };

/* Accepts the options from `first` on. */
static struct tx_creation creation_at(lua_State *L, int index, unsigned first)
{
    const unsigned given = check_options(L, index, CREATE_OPTIONS + first) << first;
    struct tx_creation how = { 0 };

    for (unsigned i = OPTION_FIRST_FLAG; CREATE_OPTIONS[i] != NULL; i++) {
        if ((given & 1u << i) == 0) continue;
        how.flags |= flag_at(L, index, CREATE_OPTIONS[i], CREATE_FLAGS[i - OPTION_FIRST_FLAG]);
    }
    if (given & 1u << OPTION_TTL) how.ttl_ms = ms_at(L, index, "ttl");
    if (given & 1u << OPTION_LINGER) how.linger_ms = ms_at(L, index, "linger");
    if (given & 1u << OPTION_LEASE) how.lease_ms = ms_at(L, index, "lease");
    return how;
}

struct tx_creation tx_creation_at(lua_State *L, int index)
{
    return creation_at(L, index, OPTION_TTL);
}

static int tx_object_create(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = text_strictly_at(L, 2), data = tx_data_at(L, 3);
    const struct tx_creation how = creation_at(L, 4, OPTION_LEASE);
    int err;

    tx_charge_writes(L, run, 1);
    err = tx_create_as(run->tx, path, data, &how, &run->name);
    if (err == ERR_SESSION_EXPIRED) tx_raise_no_session(L, 2);
    if (err == ERR_NO_NODE) {
        fault_raise(
            L, err,
            "%s: the parent node does not exist; pass { parents = true } to create it",
            path.ptr);
    }
    tx_raise_if(L, err, 2);
    text_push(L, buf_bytes(&run->name));
    return 1;
}

static int tx_object_touch(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);

    tx_charge_writes(L, run, 1);
    tx_raise_if(L, tx_touch(run->tx, path), 2);
    return 0;
}

static int tx_object_delete_tree(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);
    struct tx_deleted deleted;

    tx_charge_writes(L, run, 1);
    tx_raise_if(L, tx_delete_tree(run->tx, path, false, &deleted), 2);
    tx_charge_writes(L, run, deleted.nodes / 2);
    lua_pushinteger(L, (lua_Integer) deleted.nodes);
    return 1;
}

static int tx_object_set(lua_State *L)
{
    static const char *const names[] = { "version", "transient", "shared", NULL };
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), data = tx_data_at(L, 3);
    int64_t version = version_at(L, 4, names);
    const unsigned flags =
        flag_at(L, 4, "transient", TX_TRANSIENT) | flag_at(L, 4, "shared", TX_SHARED);

    tx_charge_writes(L, run, 1);
    tx_raise_if(L, tx_set_as(run->tx, path, data, version, flags), 2);
    return 0;
}

static int tx_object_delete(lua_State *L)
{
    static const char *const names[] = { "version", "no_delay", NULL };
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);
    int64_t version = version_at(L, 3, names);
    const bool no_delay = !lua_isnoneornil(L, 3) && flag_at(L, 3, "no_delay", 1) != 0;

    tx_charge_writes(L, run, 1);
    tx_raise_if(L, (no_delay ? tx_delete_without_delay : tx_delete)(run->tx, path, version), 2);
    return 0;
}

static int tx_object_validate(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), data = tx_data_at(L, 3);

    tx_charge_writes(L, run, 1);
    tx_raise_if(L, tx_judge(run->tx, path, data), 2);
    return 0;
}

/* --- ending --- */

static bool is_word(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '_') return false;
    }
    return text.len > 0 && text.len <= TX_CODE_BYTES_MAX;
}

/* fail([code,] message [, details]): a code is a word, and a message stands behind it. */
static int tx_object_fail(lua_State *L)
{
    const bool all = lua_gettop(L) > 3; /* else a text may be details */

    (void) tx_run_of(L);
    luaL_checktype(L, 2, LUA_TSTRING);
    lua_settop(L, 4);
    if (!is_word(text_strictly_at(L, 2)) && all) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:fail: an error code must consist of a-z, 0-9 and _, not %s",
                    lua_tostring(L, 2));
    }
    if (lua_type(L, 3) != LUA_TSTRING || !is_word(text_strictly_at(L, 2)))
        fault_refuse(L, 2, 3);

    lua_createtable(L, 0, 2);
    lua_pushvalue(L, 2);
    lua_setfield(L, -2, "code");
    lua_pushvalue(L, 4);
    lua_setfield(L, -2, "details");
    lua_pushfstring(L, "%s: %s", lua_tostring(L, 2), lua_tostring(L, 3));
    fault_refuse(L, lua_gettop(L), lua_gettop(L) - 1);
}

/* The last argument may be a table of the options `names`, which is taken off. A list of paths
 * stays, and is refused as no string. Returns `within`, and adds `deleted` to the paths. */
static uint64_t take_options(lua_State *L, struct tx_run *run, const char *const names[])
{
    uint64_t ms;

    if (!lua_istable(L, -1) || lua_rawlen(L, -1) > 0) return 0;
    check_options(L, lua_gettop(L), names);
    ms = ms_at(L, lua_gettop(L), "within");
    if (lua_getfield(L, -1, "deleted") != LUA_TNIL) {
        script_wait_put_deletion(&run->out->paths, tx_path_at(L, lua_gettop(L)));
    }
    lua_pop(L, 2);
    return ms > 0 && ms < TX_WITHIN_MS_MIN ? TX_WITHIN_MS_MIN : ms;
}

/* Where the paths that are left on the stack are to be told. */
static struct script_result *begin_wait(lua_State *L, const char *what,
                                        const char *const options[])
{
    struct tx_run *run = tx_run_of(L);

    buf_clear(&run->out->paths);
    run->out->within_ms = take_options(L, run, options);
    if (run->tx->read_only) raise_read_only(L, what);
    if (lua_gettop(L) - 1 > TX_WAIT_PATHS_MAX) {
        fault_raise(
            L, ERR_TOO_LARGE,
            "%s: a call cannot wait for more than %d paths. Instead, wait for a single "
            "node, and update that node whenever one of the paths changes",
            what, TX_WAIT_PATHS_MAX);
    }
    run->waits = true;
    return run->out;
}

static int tx_object_wait(lua_State *L)
{
    static const char *const options[] = { "within", "deleted", NULL };
    struct script_result *out = begin_wait(L, "wait", options);

    for (int i = 2; i <= lua_gettop(L); i++) buf_put_bytes(&out->paths, tx_path_at(L, i));
    out->until_gone = false;
    tx_object_push_wait(L);
    return 1;
}

/* A nil stands for what is gone already. */
static int tx_object_wait_gone(lua_State *L)
{
    static const char *const options[] = { "within", NULL };
    struct script_result *out = begin_wait(L, "wait_gone", options);

    for (int i = 2; i <= lua_gettop(L); i++) {
        if (!lua_isnil(L, i)) buf_put_bytes(&out->paths, tx_path_at(L, i));
    }
    if (out->paths.len == 0)
        fault_raise(L, ERR_BAD_PARAMS, "tx:wait_gone: pass at least one path");
    out->until_gone = true;
    tx_object_push_wait(L);
    return 1;
}

static int tx_object_log(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);

    run->say(L, run);
    return 0;
}

/* --- other recipes --- */

static int tx_object_call(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);

    (void) text_strictly_at(L, 2);
    lua_settop(L, 3);
    sandbox_charge(L, TX_CALL_FUEL);
    run->call_other(L, run);
    return 1;
}

/* --- the object --- */

static void put_number(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;

    do digits[--at] = (char) ('0' + number % 10);
    while ((number /= 10) > 0);
    buf_put(out, digits + at, sizeof digits - at);
}

void tx_put_id(lua_State *L, const struct tx_run *run, struct buf *out)
{
    const uint64_t session = run->call->session;

    if (run->tx->read_only) raise_read_only(L, "tx.id");
    buf_put_u8(out, session != 0 ? 's' : 'z');
    put_number(out, session != 0 ? session : run->tx->zxid);
    if (session == 0) return;
    buf_put_u8(out, '-');
    put_number(out, run->call->seq);
}

static void push_user(lua_State *L, const struct tx_run *run)
{
    struct access_principal who;

    sandbox_charge(L, TX_READ_FUEL);
    (void) principal_find(&run->tx->over.view, run->tx->by, &who);
    const char *name = run->tx->by != PRINCIPAL_UNCHECKED ? who.name : run->default_user;

    if (name[0] != '\0') lua_pushstring(L, name);
    else lua_pushnil(L);
}

/* What is no function is made when it is asked for. */
static int tx_object_value(lua_State *L)
{
    struct tx_run *run = *(struct tx_run **) lua_touserdata(L, lua_upvalueindex(1));
    const char *name = lua_type(L, 2) == LUA_TSTRING ? lua_tostring(L, 2) : "";

    if (strcmp(name, "id") == 0) {
        buf_clear(&run->name);
        tx_put_id(L, run, &run->name);
        text_push(L, buf_bytes(&run->name));
    } else if (strcmp(name, "session") == 0) {
        lua_pushinteger(L, (lua_Integer) run->call->session);
    } else if (strcmp(name, "user") == 0) {
        push_user(L, run);
    } else if (strcmp(name, "zxid") == 0) {
        lua_pushinteger(L, (lua_Integer) run->tx->zxid);
    } else {
        lua_pushnil(L);
    }
    return 1;
}

static const luaL_Reg METHODS[] = {
    { "now", tx_object_now },             { "clock", tx_object_clock },
    { "exists", tx_object_exists },       { "get", tx_object_get },
    { "stat", tx_object_stat },           { "children", tx_object_children },
    { "first", tx_object_first },         { "last", tx_object_last },
    { "next", tx_object_next },           { "previous", tx_object_previous },
    { "find", tx_object_find },           { "create", tx_object_create },
    { "set", tx_object_set },             { "delete", tx_object_delete },
    { "fail", tx_object_fail },           { "wait", tx_object_wait },
    { "owned", tx_object_owned },         { "call", tx_object_call },
    { "check", tx_object_check },         { "touch", tx_object_touch },
    { "delete_tree", tx_object_delete_tree }, { "place", tx_object_place },
    { "enter", tx_object_enter },         { "leave", tx_object_leave },
    { "wait_gone", tx_object_wait_gone }, { "count", tx_object_count },
    { "validate", tx_object_validate },   { "log", tx_object_log },
    { "each", tx_object_each },           { "granted", tx_object_granted },
    { "later", tx_object_later },         { "fuel", tx_object_fuel },
    { "page", tx_object_page },           { "reserve", tx_object_reserve },
    { "waiters", tx_object_waiters },     { "waiting", tx_object_waiting },
    { "check_kind", tx_object_check_kind },
    { "lease", tx_object_lease },         { "require_level", tx_object_require_level },
    { "delay", tx_object_delay },         { NULL, NULL },
};

static void push_functions(lua_State *L, int object)
{
    luaL_newlibtable(L, METHODS);
    lua_pushvalue(L, object);
    luaL_setfuncs(L, METHODS, 1);
    luaL_checkstack(L, 1 + STAT_FIELDS, NULL); /* tx:stat() needs more upvalues */
    lua_pushvalue(L, object);
    for (int i = 0; i < STAT_FIELDS; i++) lua_pushstring(L, STAT_NAMES[i]);
    lua_pushcclosure(L, tx_object_stat, 1 + STAT_FIELDS);
    lua_setfield(L, -2, "stat");
}

void tx_object_push_methods(lua_State *L)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, &the_object);
    push_functions(L, lua_gettop(L));
    lua_remove(L, -2);
}

/* The functions are found without a call; what is none of them, by one. */
void tx_object_setup(lua_State *L)
{
    const int object = lua_gettop(L) + 1;

    (void) lua_newuserdatauv(L, sizeof(struct tx_run *), 0);
    luaL_newmetatable(L, TX_OBJECT);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable");
    push_functions(L, object);
    lua_createtable(L, 0, 1);
    lua_pushvalue(L, object);
    lua_pushcclosure(L, tx_object_value, 1);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, object);
    lua_rawsetp(L, LUA_REGISTRYINDEX, &the_object);
}

void tx_object_push(lua_State *L, struct tx_run *run)
{
    lua_rawgetp(L, LUA_REGISTRYINDEX, &the_object);
    *(struct tx_run **) lua_touserdata(L, -1) = run;
}
