#include "core/tree/transient.h"
#include "lua/sandbox/text.h"
#include "lua/api/tx_inside.h"

#include <lauxlib.h>

#include "core/access/principal.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/creators.h"
#include "core/tree/id_sequence.h"
#include "core/tree/path.h"
#include "lua/sandbox/fault.h"
#include "lua/sandbox/sandbox.h"
#include "lua/sandbox/value.h"
#include "lua/sandbox/wait.h"

#define TX_OBJECT "tidelock.tx"

static char the_object; /* its address is the registry's name for the state's object */

/* --- arguments --- */

/* A state has one object, which is the first upvalue of each function here. */
struct tx_run *tx_run_of(lua_State *L)
{
    struct tx_run **object = lua_touserdata(L, lua_upvalueindex(1));

    CHECK(!sandbox_of(L)->is_preemptible); /* sandbox.h, B4 */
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
    tx_charge_path(L, path.len);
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
    if (lua_isnoneornil(L, index) || value_is_null(L, index)) return (struct bytes){ 0 };
    const struct bytes data = text_strictly_at(L, index);

    if (data.len > TX_FREE_BYTES) sandbox_charge(L, data.len / TX_DATA_BYTES_OF_FUEL);
    return data;
}

enum { OPTIONS_MAX = 9 };

/* The masks have a bit for each of `names`. */
struct tx_options {
    const char *const *names;
    unsigned given, is_true, is_integer;
    lua_Integer integers[OPTIONS_MAX];
};

/* Pops the value of the option `i`. */
static void take_option(lua_State *L, struct tx_options *o, size_t i)
{
    const int type = lua_type(L, -1);

    if (type != LUA_TNIL) o->given |= 1u << i;
    if (lua_toboolean(L, -1)) o->is_true |= 1u << i;
    if (value_to_integer(L, -1, &o->integers[i])) o->is_integer |= 1u << i;
    lua_pop(L, 1);
}

/* One walk finds unknown options and reads the others, because a lookup by name costs more. */
static void read_options(lua_State *L, int index, const char *const names[], struct tx_options *o)
{
    o->names = names;
    o->given = o->is_true = o->is_integer = 0;
    if (lua_isnoneornil(L, index)) return;
    luaL_checktype(L, index, LUA_TTABLE);
    for (lua_pushnil(L); sandbox_next(L, index) != 0;) {
        size_t i = 0, len = 1;
        const char *name = lua_type(L, -2) == LUA_TSTRING ? lua_tolstring(L, -2, &len) : "?";

        while (names[i] != NULL && (names[i][0] != name[0] || strcmp(names[i], name) != 0)) i++;
        if (names[i] == NULL) fault_raise(L, ERR_BAD_OPTION, "no such option: %s", name);
        if (len == strlen(name)) take_option(L, o, i);
        else lua_pop(L, 1);
    }
    if (!lua_getmetatable(L, index)) return;
    lua_pop(L, 1);
    for (size_t i = 0; names[i] != NULL; i++) {
        lua_getfield(L, index, names[i]);
        take_option(L, o, i);
    }
}

static bool has_bit(unsigned mask, unsigned i)
{
    return (mask >> i & 1) != 0;
}

/* The option `i` as a version; -1 if it is not given. */
static int64_t option_version(lua_State *L, const struct tx_options *o, unsigned i)
{
    if (!has_bit(o->given, i)) return -1;
    if (!has_bit(o->is_integer, i)) {
        fault_raise(L, ERR_BAD_OPTION, "the option `version` must be an integer");
    }
    return o->integers[i];
}

/* The option `i` in milliseconds; 0 if it is not given. */
static uint64_t option_ms(lua_State *L, const struct tx_options *o, unsigned i)
{
    if (!has_bit(o->given, i)) return 0;
    if (!has_bit(o->is_integer, i) || o->integers[i] <= 0) {
        fault_raise(L, ERR_BAD_OPTION,
                    "the option `%s` must be a positive whole number of milliseconds",
                    o->names[i]);
    }
    return (uint64_t) o->integers[i];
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
    if (err == ERR_TOO_LARGE) raise_if_too_large(L, lua_absindex(L, path_index));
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

void tx_note_node(lua_State *L, const struct tx_run *run, struct bytes path)
{
    if (run->call->event == NULL || run->call->event->cause != SCRIPT_MIGRATES) return;
    if (path_check(path) != 0) return;
    text_push(L, path);
    lua_setfield(L, LUA_REGISTRYINDEX, TX_LAST_NODE);
}

/* Of the function of `tx` that runs: the path at 2, mostly. */
static void tell_step(lua_State *L, struct tx_run *run)
{
    if (run->call->event != NULL && lua_type(L, 2) == LUA_TSTRING)
        tx_note_node(L, run, text_at(L, 2));
    if (run->call->steps == NULL) return;
    run->step(L, run, lua_type(L, 2) == LUA_TSTRING ? text_at(L, 2) : BYTES_LIT(""));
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

void tx_charge_ancestors(lua_State *L, struct bytes path)
{
    uint64_t depth = 0;

    if (path.len <= TX_FREE_BYTES || path.len > PATH_BYTES_MAX) return;
    for (size_t i = 0; i < path.len; i++) depth += path.ptr[i] == '/';
    sandbox_charge(L, depth * path.len / (2 * SANDBOX_FUEL_BYTES));
}

/* --- writing --- */

/* Only a recipe can pass the first one. The flags come last, in the order of CREATE_FLAGS. */
enum { OPTION_LEASE, OPTION_TTL, OPTION_LINGER, OPTION_FIRST_FLAG };
static const char *const CREATE_OPTIONS[] = { "lease",     "ttl",        "linger",
                                              "ephemeral", "sequential", "parents",
                                              "container", "transient",  "attached", NULL };
static const unsigned CREATE_FLAGS[] = { TX_EPHEMERAL, TX_SEQUENTIAL, TX_PARENTS,
                                         TX_CONTAINER, TX_TRANSIENT,  TX_ATTACHED };

static_assert(sizeof CREATE_OPTIONS / sizeof *CREATE_OPTIONS <= OPTIONS_MAX + 1, "they fit");

/* Accepts the options from `first` on. */
static struct tx_creation creation_at(lua_State *L, int index, unsigned first)
{
    struct tx_creation how = { 0 };
    struct tx_options o;

    read_options(L, index, CREATE_OPTIONS + first, &o);
    for (unsigned i = OPTION_FIRST_FLAG; CREATE_OPTIONS[i] != NULL; i++) {
        if (has_bit(o.is_true, i - first)) how.flags |= CREATE_FLAGS[i - OPTION_FIRST_FLAG];
    }
    how.ttl_ms = option_ms(L, &o, OPTION_TTL - first);
    how.linger_ms = option_ms(L, &o, OPTION_LINGER - first);
    if (first == OPTION_LEASE) how.lease_ms = option_ms(L, &o, OPTION_LEASE);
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
    tx_charge_ancestors(L, path);
    err = tx_create_as(run->tx, path, data, &how, &run->name);
    if (err == ERR_NODE_EXISTS) tx_keep_existing(run->tx, path, &how);
    if (err == ERR_SESSION_EXPIRED) tx_raise_no_session(L, 2);
    if (err == ERR_NO_NODE) {
        fault_raise(
            L, err,
            "%s: the parent node does not exist; pass { parents = true } to create it",
            path.ptr);
    }
    tx_raise_if(L, err, 2);
    if ((how.flags & TX_SEQUENTIAL) != 0) text_push(L, buf_bytes(&run->name));
    else lua_pushvalue(L, 2);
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
    struct tx_deleted deleted = { 0 };

    tx_charge_writes(L, run, 1);
    const int err = tx_delete_tree(run->tx, path, false, &deleted);

    /* A recipe can catch the error and have the whole subtree walked again. */
    if (err == ERR_TOO_LARGE || err == ERR_NOT_PERMITTED) sandbox_charge(L, SUBTREE_NODES_MAX * TX_SEEK_FUEL);
    tx_raise_if(L, err, 2);
    tx_charge_writes(L, run, deleted.nodes / 2);
    lua_pushinteger(L, (lua_Integer) deleted.nodes);
    return 1;
}

/* A nil is usually a misspelt name, so it must not erase data. */
static void refuse_to_erase(lua_State *L, struct tx *t, struct bytes path)
{
    struct node n;

    if (!node_read(&t->over.view, path, &n) || n.data.len == 0) return;
    if (tx_ask(t, PERMISSION_WRITE, path) != 0 || tx_ask_acl(t, ACL_WRITE, path, &n) != 0)
        return; /* the write fails, and must not reveal that the node has data */
    fault_raise(L, ERR_SCRIPT_FAILED,
                "tx:set: the new data for %s is nil. To erase a node's data, pass `null`",
                path.ptr);
}

static int tx_object_set(lua_State *L)
{
    enum { VERSION, TRANSIENT, SHARED };
    static const char *const names[] = { "version", "transient", "shared", NULL };
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2), data = tx_data_at(L, 3);
    struct tx_options o;

    read_options(L, 4, names, &o);
    const int64_t version = option_version(L, &o, VERSION);
    unsigned flags = has_bit(o.is_true, TRANSIENT) ? TX_TRANSIENT : 0;

    if (has_bit(o.is_true, SHARED) && (run->owner[0] == '\0' || creators_may_share(run->tx, path)))
        flags |= TX_SHARED;
    tx_charge_writes(L, run, 1);
    if (lua_isnil(L, 3)) refuse_to_erase(L, run->tx, path);
    tx_raise_if(L, tx_set_as(run->tx, path, data, version, flags), 2);
    return 0;
}

static int tx_object_delete(lua_State *L)
{
    enum { VERSION, NO_DELAY };
    static const char *const names[] = { "version", "no_delay", NULL };
    struct tx_run *run = tx_run_of(L);
    struct bytes path = tx_path_at(L, 2);
    struct tx_options o;

    read_options(L, 3, names, &o);
    const int64_t version = option_version(L, &o, VERSION);
    const bool no_delay = has_bit(o.is_true, NO_DELAY);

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
    if (text.len > TX_CODE_BYTES_MAX) return false;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '_') return false;
    }
    return text.len > 0;
}

/* Whether the details at 4 can be merged with the code at 2, which may be nil. */
static bool are_fields(lua_State *L)
{
    if (!lua_istable(L, 4) || lua_rawlen(L, 4) > 0 || value_has_mark(L, 4, VALUE_ARRAY))
        return false;
    const bool has_room =
        lua_getfield(L, 4, "code") == LUA_TNIL || lua_isnil(L, 2) || lua_rawequal(L, 2, -1);

    lua_pop(L, 1);
    return has_room;
}

/* Pushes {code, FIELD, ...}. The recipe's table is copied, because it may be used again. */
static void push_refusal(lua_State *L)
{
    const int refusal = lua_gettop(L) + 1;
    int fields = 4;

    lua_newtable(L);
    lua_pushvalue(L, 2);
    lua_setfield(L, refusal, "code");
    if (!are_fields(L)) {
        lua_pushvalue(L, 4);
        lua_setfield(L, refusal, "details");
        return;
    }
    (void) value_prepare_table(L, &fields);
    for (lua_pushnil(L); sandbox_next(L, fields) != 0;) {
        sandbox_charge(L, 4);
        lua_pushvalue(L, -2);
        lua_insert(L, -2);
        sandbox_set_entry(L, refusal);
    }
    lua_settop(L, refusal);
}

/* fail([code,] message [, details]): a code is a word, and a message stands behind it. */
static int tx_object_fail(lua_State *L)
{
    const bool all = lua_gettop(L) > 3; /* else a text may be details */

    (void) tx_run_of(L);
    const bool may_be_code = is_word(text_strictly_at(L, 2));

    if (all && !may_be_code) {
        fault_raise(L, ERR_BAD_PARAMS,
                    "tx:fail: an error code must consist of a-z, 0-9 and _, not %s",
                    lua_tostring(L, 2));
    }
    if (all && !lua_isnil(L, 4)) luaL_checktype(L, 3, LUA_TSTRING);
    if (may_be_code && lua_type(L, 3) == LUA_TSTRING) {
        lua_pushfstring(L, "%s: %s", lua_tostring(L, 2), lua_tostring(L, 3));
        lua_replace(L, 3);
    } else {
        lua_pushnil(L);
        lua_insert(L, 2);
    }
    lua_settop(L, 4);
    if (!lua_isnil(L, 2) || !lua_isnil(L, 4)) push_refusal(L);
    fault_refuse(L, 3, lua_gettop(L));
}

enum { WAIT_WITHIN, WAIT_DELETED, WAIT_NUMBER, WAIT_BELOW, WAIT_AT_LEAST };

static int64_t option_bound(lua_State *L, const struct tx_options *o, unsigned i, int64_t otherwise)
{
    if (!has_bit(o->given, i)) return otherwise;
    if (!has_bit(o->is_integer, i) || !has_bit(o->given, WAIT_NUMBER)) {
        fault_raise(L, ERR_BAD_OPTION, "the option `%s` must be an integer, and needs `number`",
                    o->names[i]);
    }
    return o->integers[i];
}

/* The options are on top of the stack. A wake-up reveals something of the node's data, so it is read. */
static void take_number(lua_State *L, struct tx_run *run, const struct tx_options *o)
{
    const struct script_bounds bounds = { option_bound(L, o, WAIT_BELOW, INT64_MIN),
                                          option_bound(L, o, WAIT_AT_LEAST, INT64_MAX) };
    struct node n;

    if (!has_bit(o->given, WAIT_NUMBER)) return;
    lua_getfield(L, -1, "number");
    const struct bytes path = tx_path_at(L, lua_gettop(L));

    tx_charge_read(L, run, TX_READ_FUEL);
    (void) tx_read(run->tx, path, &n);
    script_wait_put_number(&run->out->paths, path, bounds);
    lua_pop(L, 1);
}

/* The last argument may be a table of the options `names`, which is taken off. A list of paths
 * stays, and is refused as no string. Returns `within`, and adds `deleted` and `number` to the paths. */
static uint64_t take_options(lua_State *L, struct tx_run *run, const char *const names[])
{
    struct tx_options o;

    if (!lua_istable(L, -1) || lua_rawlen(L, -1) > 0) return 0;
    read_options(L, lua_gettop(L), names, &o);
    const uint64_t ms = option_ms(L, &o, WAIT_WITHIN);

    take_number(L, run, &o);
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
    run->out->until_gone = false;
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
    static const char *const options[] = { "within", "deleted", "number", "below", "at_least", NULL };
    struct script_result *out = begin_wait(L, "wait", options);

    for (int i = 2; i <= lua_gettop(L); i++) buf_put_bytes(&out->paths, tx_path_at(L, i));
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

static void push_skipped_ids(lua_State *L, const struct tx_run *run)
{
    uint64_t count;

    sandbox_charge(L, TX_READ_FUEL);
    if (id_sequence_skipped(&run->tx->over.view, &count)) lua_pushinteger(L, (lua_Integer) count);
    else lua_pushnil(L);
}

/* What is no function is made when it is asked for. */
static int tx_object_value(lua_State *L)
{
    struct tx_run *run = *(struct tx_run **) lua_touserdata(L, lua_upvalueindex(1));
    const char *name = lua_type(L, 2) == LUA_TSTRING ? lua_tostring(L, 2) : "";

    if (strcmp(name, "zxid") == 0) {
        lua_pushinteger(L, (lua_Integer) run->tx->zxid);
    } else if (strcmp(name, "id") == 0) {
        buf_clear(&run->name);
        tx_put_id(L, run, &run->name);
        text_push(L, buf_bytes(&run->name));
    } else if (strcmp(name, "session") == 0) {
        lua_pushinteger(L, (lua_Integer) run->call->session);
    } else if (strcmp(name, "user") == 0) {
        push_user(L, run);
    } else if (strcmp(name, "skipped_ids") == 0) {
        push_skipped_ids(L, run);
    } else if (strcmp(name, "caller") == 0) {
        if (run->has_unknown_caller) lua_pushnil(L);
        else if (run->via[0] != '\0') lua_pushstring(L, run->via);
        else push_user(L, run);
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
    { "grant", tx_object_grant },         { "release", tx_object_release },
    { "revoke", tx_object_revoke },       { "remaining", tx_object_remaining },
    { "take_turn", tx_object_take_turn }, { "claim", tx_object_claim },
    { "overdraft", tx_object_overdraft }, { "free_number", tx_object_free_number },
    { "delay", tx_object_delay },         { "count_holders", tx_object_count_holders },
    { NULL, NULL },
};

/* Upvalues: the object, the function. */
static int call_method(lua_State *L)
{
    return sandbox_call_host(L, lua_tocfunction(L, lua_upvalueindex(2)));
}

static void push_method(lua_State *L, int object, lua_CFunction function)
{
    lua_pushvalue(L, object);
    lua_pushcfunction(L, function);
    lua_pushcclosure(L, call_method, 2);
}

static void push_functions(lua_State *L, int object)
{
    luaL_newlibtable(L, METHODS);
    for (const luaL_Reg *method = METHODS; method->name != NULL; method++) {
        push_method(L, object, method->func);
        lua_setfield(L, -2, method->name);
    }
    tx_push_stat_method(L, object);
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
    push_method(L, object, tx_object_value);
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
