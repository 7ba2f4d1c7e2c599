/* The queue in which calls wait: tx:take_turn(), tx:place(), tx:enter() and tx:leave() of tx.h.
 *
 *     <path>/queue/0000000042  ephemeral; a waiting call's place, the lowest is next
 *     <path>/calls/<tx.id>     ephemeral; the path of that call's place, so that a call
 *                              which runs again finds it without a search, whoever leads
 *
 * Places are numbered, so neighbours are mostly found by their number: a seek is dearer.
 *
 * Both directories are transient (core/tree/transient.h), and the paths of other locks may run
 * through them. Only an ephemeral node whose name starts with ten digits is a place. If another
 * lock has taken the next number as its name, the place gets a suffix: 0000000042+. */
#include <lauxlib.h>

#include "core/base/errors.h"
#include "core/tree/lock_delay.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"
#include "lua/sandbox/wait.h"
#include "lua/api/tx_inside.h"

enum { AT_PATH = 2, AT_DATA }; /* on the stack of each function here */

static void put_below(struct buf *out, struct bytes path, const char *directory)
{
    buf_clear(out);
    buf_put_bytes_raw(out, path);
    buf_put_bytes_raw(out, bytes_str(directory));
}

static void raise_if(lua_State *L, int err, struct bytes path)
{
    if (err == 0) return;
    text_push(L, path);
    if (err == ERR_SESSION_EXPIRED) tx_raise_no_session(L, -1);
    tx_raise_if(L, err, -1);
}

/* Does any call wait below the path? Its directory is at hand, and the name of a call that never
 * waited is not: for that the disk would be asked. */
static bool some_wait(const struct tx_run *run, struct bytes path)
{
    const struct bytes calls = bytes_of(run->note.ptr, path.len + strlen("/calls"));
    struct node n;

    return node_find(&run->tx->over.view, calls, &n) && n.children > 0;
}

/* A denial would reveal that some call waits there, unless the note is this call's own. That one must
 * be denied, or a `cancel` would succeed and leave it behind. */
static bool is_hidden(const struct tx_run *run)
{
    struct node n;

    return !permission_holds(run->tx->who, PERMISSION_READ, buf_bytes(&run->note)) &&
           !(node_find(&run->tx->over.view, buf_bytes(&run->note), &n) && n.owner != 0 &&
             n.owner == run->tx->session);
}

static bool has_number(struct bytes name)
{
    size_t digits = 0;

    while (digits < name.len && name.ptr[digits] >= '0' && name.ptr[digits] <= '9') digits++;
    return digits >= SEQUENCE_DIGITS;
}

static uint64_t children_of(struct tx_run *run, struct bytes directory)
{
    struct node n;

    return node_find(&run->tx->over.view, directory, &n) ? n.children : 0;
}

/* Moves run->name to the session's next node below `directory`. */
static bool step_to_owned(lua_State *L, struct tx_run *run, struct bytes directory)
{
    tx_charge_read(L, run, TX_SEEK_FUEL);
    buf_clear(&run->other);
    buf_put_bytes_raw(&run->other, buf_bytes(&run->name));
    return tx_owned_next(run->tx, run->tx->session, directory, buf_bytes(&run->other), &run->name);
}

/* Pushes the set of places that the session's notes name. */
static void push_noted(lua_State *L, struct tx_run *run, struct bytes calls)
{
    struct node n;

    lua_newtable(L);
    for (buf_clear(&run->name); step_to_owned(L, run, calls);) {
        if (!tx_read(run->tx, buf_bytes(&run->name), &n) || n.data.len > PATH_BYTES_MAX) continue;
        text_push(L, n.data);
        lua_pushboolean(L, true);
        sandbox_set_entry(L, -3);
    }
}

/* If somebody has deleted a note, its place would block the queue while the session lives. A call
 * that has waited and finds no note therefore deletes such places of its session. */
static void drop_unnoted(lua_State *L, struct tx_run *run, struct bytes path)
{
    const struct bytes calls = bytes_of(run->note.ptr, path.len + strlen("/calls"));

    put_below(&run->queue, path, "/queue");
    const struct bytes queue = buf_bytes(&run->queue);

    if (!permission_holds(run->tx->who, PERMISSION_READ, queue) ||
        children_of(run, queue) <= children_of(run, calls)) {
        return;
    }
    push_noted(L, run, calls);
    for (buf_clear(&run->name); step_to_owned(L, run, queue); lua_pop(L, 1)) {
        const struct bytes place = buf_bytes(&run->name);

        text_push(L, place);
        if (lua_rawget(L, -2) != LUA_TNIL || !bytes_equal(path_parent(place), queue) ||
            !has_number(path_name(place))) {
            continue;
        }
        tx_charge_writes(L, run, 1);
        raise_if(L, tx_delete(run->tx, place, -1), place);
    }
    lua_pop(L, 1);
}

/* The path of this call's place, null if it has none; borrowed until the tree changes. That
 * of its note is in run->note. */
static struct bytes find_place(lua_State *L, struct tx_run *run)
{
    struct bytes path = tx_path_at(L, AT_PATH);
    struct node n;

    if (path_is_root(path)) {
        fault_raise(L, ERR_BAD_PATH, "/: this recipe cannot use the root node; pass a "
                                     "path below it, such as /jobs");
    }
    put_below(&run->note, path, "/calls/");
    tx_put_id(L, run, &run->note);
    tx_charge_read(L, run, TX_READ_FUEL);
    if (!some_wait(run, path) || is_hidden(run) ||
        !tx_read(run->tx, buf_bytes(&run->note), &n) || n.data.ptr == NULL || n.owner == 0) {
        if (run->call->began != 0 || run->call->cancel) drop_unnoted(L, run, path);
        return (struct bytes){ 0 };
    }
    if (path_check(n.data) != 0 || path_is_root(n.data)) {
        raise_if(L, ERR_BAD_PATH, n.data); /* somebody wrote over it */
    }
    return n.data;
}

/* --- neighbours --- */

static bool other_is_ephemeral(lua_State *L, struct tx_run *run)
{
    struct node n;

    tx_charge_read(L, run, TX_READ_FUEL);
    return tx_read(run->tx, buf_bytes(&run->other), &n) && n.owner != 0;
}

/* Whether the child of `queue` with this name is a place. Its path is left in run->other. */
static bool is_place(lua_State *L, struct tx_run *run, struct bytes queue, struct bytes name)
{
    if (!has_number(name)) return false;
    path_join(&run->other, queue, name);
    return other_is_ephemeral(L, run);
}

/* Moves run->name to the next place in that direction, and leaves its path in run->other. Names
 * that do not start with a digit sort before or after all places, and are never visited. */
static bool step_to_place(lua_State *L, struct tx_run *run, struct bytes queue,
                          enum kv_direction direction)
{
    if (run->name.len == 0) buf_put_u8(&run->name, direction == KV_FORWARD ? '0' : '9' + 1);
    do {
        tx_charge_read(L, run, TX_SEEK_FUEL);
        tx_charge_path(L, queue.len + run->name.len);
        if (!tx_child_next(run->tx, queue, buf_bytes(&run->name), direction, &run->other) ||
            run->other.ptr[0] < '0' || run->other.ptr[0] > '9') {
            return false;
        }
        buf_clear(&run->name);
        buf_put_bytes_raw(&run->name, buf_bytes(&run->other));
    } while (!is_place(L, run, queue, buf_bytes(&run->name)));
    return true;
}

/* Pushes the path of the last place before `name` (empty: of all), or nil. */
static void push_previous(lua_State *L, struct tx_run *run, struct bytes queue, struct bytes name)
{
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, name);
    if (step_to_place(L, run, queue, KV_BACKWARD)) text_push(L, buf_bytes(&run->other));
    else lua_pushnil(L);
}

static void put_numbered(struct buf *out, struct bytes queue, uint64_t number)
{
    put_below(out, queue, "/");
    sequence_put(out, number);
}

/* A queue's children are known if all of its newest numbers are taken, one for each child. The
 * lookups of this many cost less than a seek, which first sorts the recent changes. */
bool line_find_first(struct kv_view *v, struct bytes queue, struct node *node, struct buf *path)
{
    enum { CHILDREN_MAX = 24 };
    const uint64_t children = node->children, created = node->created;

    if (children == 0 || children > CHILDREN_MAX || children > created || created > UINT32_MAX) {
        return false;
    }
    put_below(path, queue, "/");
    for (uint64_t i = 1; i <= children; i++) {
        path->len = queue.len + 1;
        sequence_put(path, created - i);
        if (!node_find(v, buf_bytes(path), node)) return false;
    }
    return true;
}

/* Pushes the path of the place with this number; false when there is none. */
static bool push_numbered(lua_State *L, struct tx_run *run, struct bytes queue,
                          uint64_t number)
{
    put_numbered(&run->other, queue, number);
    if (!other_is_ephemeral(L, run)) return false;
    text_push(L, buf_bytes(&run->other));
    return true;
}

/* Pushes the last place, or nil. Most queues are empty. */
static void push_last(lua_State *L, struct tx_run *run)
{
    struct node queue;

    put_below(&run->note, text_strictly_at(L, AT_PATH), "/queue");
    tx_charge_read(L, run, TX_READ_FUEL);
    if (!tx_read(run->tx, buf_bytes(&run->note), &queue) || queue.children == 0) {
        lua_pushnil(L);
    } else if (!push_numbered(L, run, buf_bytes(&run->note), queue.created - 1)) {
        push_previous(L, run, buf_bytes(&run->note), BYTES_LIT(""));
    }
}

/* False: it is no number above 0. */
static bool read_number(struct bytes name, uint64_t *number)
{
    *number = 0;
    for (size_t i = 0; i < name.len && name.len < 20; i++) {
        if (name.ptr[i] < '0' || name.ptr[i] > '9') return false;
        *number = 10 * *number + (uint64_t) (name.ptr[i] - '0');
    }
    return *number > 0;
}

/* What a seek from the front passes is remembered (core/kv/gaps.h), while one back from the
 * place would pass all that were served before it. */
static bool is_first(lua_State *L, struct tx_run *run, struct bytes queue,
                     struct bytes place)
{
    tx_charge_read(L, run, TX_READ_FUEL);
    return tx_child_next(run->tx, queue, (struct bytes){ 0 }, KV_FORWARD, &run->other) &&
           bytes_equal(buf_bytes(&run->other), path_name(place));
}

static void push_before(lua_State *L, struct tx_run *run, struct bytes place)
{
    const struct bytes queue = path_parent(place);
    uint64_t number;
    const bool has_previous = read_number(path_name(place), &number);
    struct node n;

    if (tx_read(run->tx, queue, &n) && number + n.children == n.created &&
        line_find_first(&run->tx->over.view, queue, &n, &run->other) &&
        bytes_equal(buf_bytes(&run->other), place)) {
        tx_charge_read(L, run, 2 * TX_READ_FUEL);
        lua_pushnil(L);
        return;
    }
    if (has_previous && push_numbered(L, run, queue, number - 1)) return;
    if (is_first(L, run, queue, place)) {
        lua_pushnil(L);
        return;
    }
    push_previous(L, run, queue, path_name(place));
}

/* Pushes the call's place and the one before it. */
static void push_places(lua_State *L, struct tx_run *run)
{
    struct bytes place = find_place(L, run);

    if (place.ptr == NULL) {
        lua_pushnil(L);
        push_last(L, run);
    } else {
        text_push(L, place);
        push_before(L, run, place);
    }
}

int tx_object_place(lua_State *L)
{
    push_places(L, tx_run_of(L));
    return 2;
}

/* --- listing --- */

/* Returns the number of children of <path><directory>, whose path is left in run->note. */
static uint64_t count_below(lua_State *L, struct tx_run *run, const char *directory)
{
    struct node n;

    put_below(&run->note, tx_path_at(L, AT_PATH), directory);
    tx_charge_read(L, run, TX_READ_FUEL);
    return tx_read(run->tx, buf_bytes(&run->note), &n) ? n.children : 0;
}

int tx_object_waiters(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes after = tx_data_at(L, AT_DATA);
    const lua_Integer limit = luaL_optinteger(L, AT_DATA + 1, LUA_MAXINTEGER); /* fuel bounds it */
    const bool any = count_below(L, run, "/queue") > 0;

    lua_newtable(L);
    luaL_setmetatable(L, VALUE_DECODED);
    buf_clear(&run->name);
    buf_put_bytes_raw(&run->name, after);
    for (lua_Integer i = 1; any && i <= limit; i++) {
        if (!step_to_place(L, run, buf_bytes(&run->note), KV_FORWARD)) break;
        text_push(L, buf_bytes(&run->name));
        lua_rawseti(L, -2, i);
    }
    return 1;
}

/* Each place has one note, so the smaller directory is an upper bound that is exact unless other
 * paths run through both. A long queue reports that bound, because a walk would be too slow. */
int tx_object_waiting(lua_State *L)
{
    enum { WALKED_MAX = 200 };
    struct tx_run *run = tx_run_of(L);
    const uint64_t notes = count_below(L, run, "/calls"), children = count_below(L, run, "/queue");
    const uint64_t most = notes < children ? notes : children;
    uint64_t count = most > WALKED_MAX ? most : 0;

    buf_clear(&run->name);
    while (count < most && step_to_place(L, run, buf_bytes(&run->note), KV_FORWARD)) count++;
    lua_pushinteger(L, (lua_Integer) count);
    return 1;
}

/* --- coming and going --- */

/* Creates the place in `queue`, which ends with a slash. Its path goes to run->name. */
static int create_place(struct tx_run *run, struct tx *t, struct bytes queue, struct bytes data,
                        unsigned flags)
{
    enum { SUFFIXES_MAX = 16 };
    int err = tx_create(t, queue, data, flags | TX_SEQUENTIAL, &run->name);
    struct node n;

    if (err != ERR_NODE_EXISTS || !tx_read(t, bytes_of(queue.ptr, queue.len - 1), &n)) return err;
    put_numbered(&run->other, bytes_of(queue.ptr, queue.len - 1), n.created);
    for (int i = 0; i < SUFFIXES_MAX && err == ERR_NODE_EXISTS; i++) {
        buf_put_u8(&run->other, '+');
        err = tx_create(t, buf_bytes(&run->other), data, flags, &run->name);
    }
    return err;
}

/* The place and its note, each an ephemeral node of the caller's. Raises nothing, and neither
 * is there without the other: a place without its note would be in everybody's way. The path
 * of what could not be created is in *refused. */
static int create_both(struct tx_run *run, struct bytes queue, struct bytes data,
                       struct bytes *refused)
{
    static const unsigned flags = TX_EPHEMERAL | TX_PARENTS | TX_TRANSIENT;
    struct tx both;
    int err;

    *refused = queue;
    if (tx_ops_left(run->tx) == 0) return ERR_TOO_LARGE;
    tx_begin_inside(&both, run->tx);
    err = create_place(run, &both, queue, data, flags);
    if (err == 0) {
        *refused = buf_bytes(&run->note);
        err = tx_create(&both, *refused, buf_bytes(&run->name), flags, &run->other);
    }
    if (err == 0) err = tx_join(run->tx, &both);
    buf_clear(&run->tx->why);
    buf_put_bytes_raw(&run->tx->why, buf_bytes(&both.why));
    tx_fini(&both);
    return err;
}

/* Returns the new place. */
static struct bytes enter(lua_State *L, struct tx_run *run, struct bytes data)
{
    const struct bytes path = text_strictly_at(L, AT_PATH);
    struct bytes refused;

    tx_charge_writes(L, run, 2);
    tx_charge_ancestors(L, path);
    put_below(&run->note, path, "/calls/");
    tx_put_id(L, run, &run->note);
    put_below(&run->queue, path, "/queue/");
    const int err = create_both(run, buf_bytes(&run->queue), data, &refused);

    raise_if(L, err, refused);
    return buf_bytes(&run->name);
}

int tx_object_enter(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes place = find_place(L, run);

    text_push(L, place.ptr != NULL ? place : enter(L, run, tx_data_at(L, AT_DATA)));
    return 1;
}

/* Somebody may have taken the place away by hand; its note, which is in run->note, goes all the same.
 * A cancel runs without permission checks, so a note that was overwritten must not delete what it names. */
static void leave(lua_State *L, struct tx_run *run, struct bytes place)
{
    struct node n;

    tx_charge_writes(L, run, 2);
    put_below(&run->queue, text_strictly_at(L, AT_PATH), "/queue");
    if (bytes_equal(path_parent(place), buf_bytes(&run->queue)) && has_number(path_name(place)) &&
        tx_read(run->tx, place, &n) && n.owner == run->tx->session) {
        raise_if(L, tx_delete(run->tx, place, -1), place);
    }
    const int err = tx_delete(run->tx, buf_bytes(&run->note), -1);

    raise_if(L, err, buf_bytes(&run->note));
    /* Its turn has come. A standby must not fail just when it has to take over. */
    tx_allow_overdraft(run, OVERDRAFT_ALL);
}

int tx_object_leave(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);
    const struct bytes place = find_place(L, run);

    if (place.ptr != NULL) leave(L, run, place);
    return 0;
}

/* --- taking a turn --- */

enum { AT_FIRST_NODE = 3 };

/* A holder's node, or with a final slash a directory of them. */
static struct bytes node_at(lua_State *L, int index, bool *is_directory)
{
    struct bytes path = text_strictly_at(L, index);

    *is_directory = path.len > 1 && path.ptr[path.len - 1] == '/';
    path.len -= *is_directory;
    tx_charge_path(L, path.len);
    raise_if(L, path_check(path), path);
    return path;
}

/* Behind another call, it waits for the free nodes too, because that call may take them. A release
 * thus wakes only the next call. */
static void wait_for_holders(lua_State *L, struct tx_run *run, int last, bool is_first)
{
    struct node n;
    bool is_directory;

    for (int i = AT_FIRST_NODE; i <= last; i++) {
        const struct bytes path = node_at(L, i, &is_directory);

        if (is_first) tx_charge_read(L, run, is_directory ? TX_SEEK_FUEL : TX_READ_FUEL);
        if (is_first && !tx_read(run->tx, path, &n)) continue;
        if (!is_directory) {
            buf_put_bytes(&run->out->paths, path);
        } else if (is_first && n.children > 0) {
            /* A child that a rule hides is a holder too. */
            if (!tx_child_next(run->tx, path, (struct bytes){ 0 }, KV_FORWARD, &run->name))
                raise_if(L, ERR_NOT_PERMITTED, path);
            path_join(&run->other, path, buf_bytes(&run->name));
            buf_put_bytes(&run->out->paths, buf_bytes(&run->other));
        }
    }
}

/* An administrator can end a delay by deleting its record. */
static void wait_for_delay(lua_State *L, struct tx_run *run, int last)
{
    char record[LOCK_DELAY_PATH_BYTES];
    uint64_t left_ms = 0, weight;
    bool is_directory;

    for (int i = AT_FIRST_NODE; i <= last && left_ms == 0; i++) {
        const struct bytes path = node_at(L, i, &is_directory);

        tx_charge_read(L, run, TX_READ_FUEL);
        left_ms = is_directory ? lock_delay_directory_left_ms(run->tx, path, record, &weight)
                               : lock_delay_left_ms(run->tx, path, record);
    }
    delays_note_seen(run, left_ms);
    if (left_ms == 0) return;
    buf_put_bytes(&run->out->paths, bytes_str(record));
    run->out->until_gone = false;
}

/* Fills run->out, and returns false if there is nothing to wait for. */
static bool prepare_wait(lua_State *L, struct tx_run *run, int last, int ahead)
{
    struct script_result *out = run->out;

    buf_clear(&out->paths);
    out->until_gone = true;
    out->within_ms = 0;
    if (!lua_isnil(L, ahead)) buf_put_bytes(&out->paths, text_at(L, ahead));
    wait_for_holders(L, run, last, lua_isnil(L, ahead));
    if (out->paths.len == 0) wait_for_delay(L, run, last);
    return out->paths.len > 0;
}

/* Pushes the options `data` and `try`, and returns the index of the last node. */
static int push_turn_options(lua_State *L)
{
    const int top = lua_gettop(L);
    const bool has_options = lua_istable(L, top);

    if (top - has_options < AT_FIRST_NODE || top - AT_FIRST_NODE >= TX_WAIT_PATHS_MAX) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:take_turn: pass the queue's path and 1 to %d nodes, or declare "
                    "`capacity` or `conflicts` in `grant`",
                    TX_WAIT_PATHS_MAX - 1);
    }
    if (!has_options) {
        lua_settop(L, top + 2);
        return top;
    }
    lua_getfield(L, top, "data");
    lua_getfield(L, top, "try");
    lua_remove(L, top);
    return top - 1;
}

static int take_turn_by_rule(lua_State *L)
{
    (void) tx_path_at(L, AT_PATH);
    lua_getfield(L, LUA_REGISTRYINDEX, TX_TURN_FUNCTION);
    lua_getfield(L, LUA_REGISTRYINDEX, TX_TURN_RULE);
    lua_getfield(L, LUA_REGISTRYINDEX, TX_TURN_ARGS);
    lua_rotate(L, 1, 3);
    sandbox_call_recipe(L, lua_gettop(L) - 1, LUA_MULTRET);
    return lua_gettop(L);
}

int tx_object_take_turn(lua_State *L)
{
    struct tx_run *run = tx_run_of(L);

    if (run->has_rule) return take_turn_by_rule(L);
    const int last = push_turn_options(L);
    const int data = last + 1, try = last + 2, mine = last + 3, ahead = last + 4;

    push_places(L, run);
    const bool must_wait = prepare_wait(L, run, last, ahead);

    lua_pushboolean(L, !must_wait);
    if (!must_wait && !lua_isnil(L, mine)) leave(L, run, text_at(L, mine));
    if (!must_wait || (lua_isboolean(L, try) && lua_toboolean(L, try))) return 1;
    if (lua_isnil(L, mine) && !run->tries) (void) enter(L, run, tx_data_at(L, data));
    run->waits = true;
    tx_object_push_wait(L);
    return 2;
}
