#include "lua/trial/explore_bindings.h"

#include <lauxlib.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/wait_probe.h"
#include "core/tree/path.h"
#include "lua/host/shipped.h"
#include "lua/sandbox/text.h"
#include "lua/sandbox/value.h"

static struct test_file *file_of(lua_State *L)
{
    return lua_touserdata(L, lua_upvalueindex(1));
}

static int raise_text(lua_State *L, struct bytes text)
{
    text_push(L, text);
    return lua_error(L);
}

/* object(class, table) sets the table's metatable, which the sandbox does not allow. */
static int object(lua_State *L)
{
    lua_settop(L, 2);
    lua_insert(L, 1);
    lua_setmetatable(L, 1);
    return 1;
}

/* --- sources --- */

static void push_recipe(lua_State *L, struct bytes name, struct bytes source)
{
    lua_createtable(L, 2, 0);
    text_push(L, name);
    lua_rawseti(L, -2, 1);
    text_push(L, source);
    lua_rawseti(L, -2, 2);
    lua_rawseti(L, -2, (lua_Integer) lua_rawlen(L, -2) + 1);
}

/* The name of the recipe under test, a list of {name, source} of all that are stored with it, and
 * the source of the test file. */
static int recipes(lua_State *L)
{
    const struct trial_tests *t = file_of(L)->tests;

    text_push(L, t->recipe_name);
    lua_newtable(L);
    for (size_t i = 0; i < t->others_count; i++)
        push_recipe(L, t->others[i].name, t->others[i].source);
    if (t->others == NULL) push_recipe(L, t->recipe_name, t->recipe);
    text_push(L, t->tests);
    return 3;
}

/* The source of a library: the file next to the recipe, or else the built-in recipe. */
static int library(lua_State *L)
{
    const struct host_beside beside = file_of(L)->tests->beside;
    const struct bytes name = text_at(L, 1);
    struct bytes source = { 0 };

    if (beside.find == NULL || !beside.find(beside.ctx, name, &source)) {
        const struct recipe_shipped *r = RECIPES_SHIPPED;

        while (r->name != NULL && !bytes_equal(bytes_str(r->name), name)) r++;
        if (r->name == NULL) return 0;
        source = bytes_of(r->source, r->len);
    }
    text_push(L, source);
    return 1;
}

/* load(name, source, require) runs a recipe's top-level code here and returns its table. */
static int load(lua_State *L)
{
    sandbox_push_compiled(L, luaL_checkstring(L, 1), text_at(L, 2));
    sandbox_push_environment(L);
    lua_pushvalue(L, 3);
    lua_setfield(L, -2, "require");
    lua_setupvalue(L, -2, 1);
    lua_call(L, 0, 1);
    return 1;
}

/* The first and the last line of a function, and how many parameters it has. */
static int outline(lua_State *L)
{
    lua_Debug about;

    luaL_checktype(L, 1, LUA_TFUNCTION);
    lua_settop(L, 1);
    lua_getinfo(L, ">Su", &about);
    lua_pushinteger(L, about.linedefined);
    lua_pushinteger(L, about.lastlinedefined);
    lua_pushinteger(L, about.isvararg ? LUAI_MAXSTACK : about.nparams);
    return 3;
}

/* The strings stay alive in the list at index 1. */
static struct trial_recipe recipe_at(lua_State *L, lua_Integer i)
{
    lua_rawgeti(L, 1, i);
    luaL_checktype(L, -1, LUA_TTABLE);
    lua_rawgeti(L, -1, 1);
    lua_rawgeti(L, -2, 2);
    const struct trial_recipe r = { text_strictly_at(L, -2), text_strictly_at(L, -1) };

    lua_pop(L, 3);
    return r;
}

/* --- the cluster --- */

/* prepare(recipes) starts a cluster with these recipes, to which reset() returns. */
static int prepare(lua_State *L)
{
    struct test_file *f = file_of(L);

    luaL_checktype(L, 1, LUA_TTABLE);
    test_file_new_trial(f, trial_init_high);
    for (lua_Integer i = 1; i <= (lua_Integer) lua_rawlen(L, 1); i++) {
        const struct trial_recipe r = recipe_at(L, i);

        if (!test_file_put(f, r.name, r.source))
            return raise_text(L, buf_bytes(&f->message));
    }
    monitor_attach(&f->monitor, host_scripts(f->trial.host));
    trial_freeze(&f->trial, &f->monitor.scripts);
    return 0;
}

/* reset(is_old): runs of an old version do not count for the coverage. */
static int reset(lua_State *L)
{
    struct test_file *f = file_of(L);

    if (!f->trial.base.is_frozen) return luaL_error(L, "the exploration has ended");
    monitor_clear(&f->monitor);
    f->monitor.coverage_from = lua_toboolean(L, 1) ? UINT64_MAX : 0;
    buf_clear(&f->said);
    trial_reset(&f->trial);
    return 0;
}

static bool is_migrating(struct trial *t)
{
    struct node n;

    return node_read(trial_view(t), BYTES_LIT(SCRIPT_MIGRATIONS), &n) && n.children > 0;
}

/* upgrade(recipes) stores them in one transaction. A migration then makes one step for each
 * request, until finish_upgrade(). */
static int upgrade(lua_State *L)
{
    struct test_file *f = file_of(L);
    struct trial_bindings *b = &f->bindings;
    struct request q = { .kind = REQUEST_WRITE,
                         .wants_count = (uint32_t) lua_rawlen(L, 1) };
    struct result result;

    buf_clear(&b->wants);
    for (uint32_t i = 1; i <= q.wants_count; i++) {
        const struct trial_recipe r = recipe_at(L, i);
        struct node n;
        const bool exists =
            script_node_read(trial_view(&f->trial), SCRIPT_DIRECTORY, r.name, &n);

        buf_clear(&b->name);
        buf_put_text(&b->name, SCRIPT_DIRECTORY "/");
        buf_put_bytes_raw(&b->name, r.name);
        want_encode(&b->wants, &(struct want){ .kind = exists ? WANT_SET : WANT_CREATE,
                                               .path = buf_bytes(&b->name),
                                               .data = r.source,
                                               .flags = exists ? 0 : TX_PARENTS,
                                               .version = -1 });
    }
    q.wants = buf_bytes(&b->wants);
    f->monitor.coverage_from = f->trial.machine.zxid + 1;
    f->trial.rounds_max = 1;
    CHECK(trial_answer(&f->trial, trial_send(&f->trial, 0, &q), &result));
    if (result.code != 0) return raise_text(L, result.message);
    return 0;
}

/* finish_upgrade([if_done]) runs the rest of an upgrade, and returns whether there was one. With
 * `if_done`, it leaves a migration that is in progress alone. */
static int finish_upgrade(lua_State *L)
{
    struct trial *t = &file_of(L)->trial;
    const bool finishes = t->rounds_max != 0 && !(lua_toboolean(L, 1) && is_migrating(t));

    if (finishes) trial_settle(t);
    lua_pushboolean(L, finishes);
    return 1;
}

/* The time until the next deadline, or nil, and whether a timer is pending. */
static int next_deadline(lua_State *L)
{
    const struct resolver *r = file_of(L)->trial.resolver;
    const uint64_t idle_ms = wait_probe_idle_ms(r);

    if (idle_ms > INT64_MAX) lua_pushnil(L);
    else lua_pushinteger(L, (lua_Integer) idle_ms);
    lua_pushboolean(L, wait_probe_has_timers(r));
    return 2;
}

/* --- calls --- */

static size_t handle_at(lua_State *L, int index)
{
    const size_t handle = (size_t) luaL_checkinteger(L, index);

    luaL_argcheck(L, handle < trial_calls_count(&file_of(L)->trial), index, "unknown call");
    return handle;
}

/* The number of requests so far, which is also the next handle. */
static int requests(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer) trial_calls_count(&file_of(L)->trial));
    return 1;
}

/* waiting([session]) returns a list of the handles of waiting calls, or nil if there is none. */
static int waiting(lua_State *L)
{
    const struct trial *t = &file_of(L)->trial;
    const uint64_t session = (uint64_t) luaL_optinteger(L, 1, 0);
    lua_Integer count = 0;

    for (size_t i = 0; i < trial_calls_count(t); i++) {
        const struct trial_call *c = trial_call_at(t, i);

        if (c->answered || c->seq == 0 || (session != 0 && c->session != session)) continue;
        if (count == 0) lua_newtable(L);
        lua_pushinteger(L, (lua_Integer) i);
        lua_rawseti(L, -2, ++count);
    }
    return count > 0;
}

/* Whether the session has sent a request. */
static int has_sent(lua_State *L)
{
    const struct trial *t = &file_of(L)->trial;
    const uint64_t session = (uint64_t) luaL_checkinteger(L, 1);
    size_t i = 0;

    while (i < trial_calls_count(t) && trial_call_at(t, i)->session != session) i++;
    lua_pushboolean(L, i < trial_calls_count(t));
    return 1;
}

static int session_of(lua_State *L)
{
    lua_pushinteger(
        L, (lua_Integer) trial_call_at(&file_of(L)->trial, handle_at(L, 1))->session);
    return 1;
}

static bool push_function_name(lua_State *L, struct request *q)
{
    const struct trial_call *c = trial_call_at(&file_of(L)->trial, handle_at(L, 1));

    if (request_decode(buf_bytes(&c->request), q) != 0 || q->kind != REQUEST_CALL)
        return false;
    text_push(L, q->recipe);
    lua_pushliteral(L, ".");
    text_push(L, q->function);
    lua_concat(L, 3);
    return true;
}

/* The function name of a call. For any other request, nil and whether it is a write. */
static int function_of(lua_State *L)
{
    struct request q = { .kind = REQUEST_CALL };

    if (push_function_name(L, &q)) return 1;
    lua_pushnil(L);
    lua_pushboolean(L, q.kind == REQUEST_WRITE);
    return 2;
}

/* The function name and arguments of a call; nothing for any other request. */
static int request(lua_State *L)
{
    struct request q;

    if (!push_function_name(L, &q)) return 0;
    value_push(L, q.args);
    return 2;
}

static int time_out(lua_State *L)
{
    trial_time_out(&file_of(L)->trial, handle_at(L, 1));
    return 0;
}

static int lose_leader(lua_State *L)
{
    trial_lose_leader(&file_of(L)->trial);
    return 0;
}

static int resend(lua_State *L)
{
    trial_resend(&file_of(L)->trial, handle_at(L, 1));
    return 0;
}

static void push_paths(lua_State *L, struct bytes paths)
{
    struct reader reader = reader_of(paths);

    lua_newtable(L);
    for (lua_Integer i = 1; reader_left(&reader) > 0; i++) {
        text_push(L, read_bytes(&reader, SIZE_MAX));
        lua_rawseti(L, -2, i);
    }
}

/* What a waiting call would do if it ran now: nothing if it would only wait again. Otherwise
 * "writes", "accumulates" or "ends", the detail of wait_probe_rerun(), the time until it runs again
 * by itself (0: never), the paths that it waits for, and whether it would fail other than by
 * tx:fail(). */
static int rerun(lua_State *L)
{
    static const char *const names[] = { [RERUN_WRITES] = "writes",
                                         [RERUN_ACCUMULATES] = "accumulates",
                                         [RERUN_ENDS] = "ends" };
    struct test_file *f = file_of(L);
    const struct trial_call *c = trial_call_at(&f->trial, handle_at(L, 1));
    struct buf *paths = &f->bindings.next, *detail = &f->bindings.name;
    struct wait_condition condition;

    buf_clear(paths);
    if (!wait_probe_condition(f->trial.resolver, c->session, c->seq, &condition, paths) ||
        condition.is_woken)
        return 0;
    f->monitor.is_probing = true;
    const enum wait_rerun outcome =
        wait_probe_rerun(f->trial.resolver, c->session, c->seq, detail);

    f->monitor.is_probing = false;
    if (outcome == RERUN_WAITS) return 0;
    lua_pushstring(L, names[outcome]);
    text_push(L, buf_bytes(detail));
    lua_pushinteger(L, (lua_Integer) condition.again_in_ms);
    push_paths(L, buf_bytes(paths));
    lua_pushboolean(L, f->monitor.probe_code != 0 && f->monitor.probe_code != ERR_REFUSED);
    return 5;
}

/* --- observations --- */

/* Returns "termination" or "script_error", a message, and monitor.error_is_at_start; or nothing.
 * A script error is returned once. */
static int take_error(lua_State *L)
{
    struct test_file *f = file_of(L);
    const bool is_endless = f->trial.endless.len > 0;

    if (!is_endless && f->monitor.error.len == 0) return 0;
    lua_pushstring(L, is_endless ? "termination" : "script_error");
    text_push(L, buf_bytes(is_endless ? &f->trial.endless : &f->monitor.error));
    lua_pushboolean(L, !is_endless && f->monitor.error_is_at_start);
    buf_clear(&f->monitor.error);
    return 3;
}

/* collect_paths(awaited, unawaited, read, written) adds the paths that runs have used since its last call
 * to these sets, which are in the order of enum path_use. The first call starts the recording. */
static int collect_paths(lua_State *L)
{
    struct monitor *m = &file_of(L)->monitor;
    struct reader log = reader_of(buf_bytes(&m->paths));

    while (reader_left(&log) > 0) {
        const int set = read_u8(&log);

        text_push(L, read_bytes(&log, SIZE_MAX));
        lua_pushboolean(L, true);
        lua_settable(L, set);
    }
    buf_clear(&m->paths);
    m->logs_paths = true;
    return 0;
}

/* The handle of the call if it has ended, with an error or without as required; or else -1. */
static lua_Integer find_ended(struct trial *t, uint64_t session, uint64_t seq, bool failed)
{
    struct result result;

    for (size_t i = 0; i < trial_calls_count(t); i++) {
        const struct trial_call *c = trial_call_at(t, i);

        if (c->session != session || c->seq != seq) continue;
        return trial_answer(t, i, &result) && (result.code != 0) == failed ? (lua_Integer) i
                                                                           : -1;
    }
    return -1;
}

/* A list of {path, handle, call ID} of the nodes that still exist although the waiting call that
 * created them has ended without a result; nil if there is none. */
static int abandoned_nodes(lua_State *L)
{
    struct test_file *f = file_of(L);
    struct reader nodes = reader_of(buf_bytes(&f->monitor.waiter_nodes));
    struct waiter_node w;
    lua_Integer count = 0;

    while (monitor_next_node(&nodes, &w)) {
        const lua_Integer handle = find_ended(&f->trial, w.session, w.seq, true);
        struct node n;

        if (handle < 0 || !node_read(trial_view(&f->trial), w.path, &n) ||
            n.czxid != w.czxid)
            continue;
        if (count == 0) lua_newtable(L);
        lua_createtable(L, 3, 0);
        text_push(L, w.path);
        lua_rawseti(L, -2, 1);
        lua_pushinteger(L, handle);
        lua_rawseti(L, -2, 2);
        lua_pushfstring(L, "s%I-%I", (lua_Integer) w.session, (lua_Integer) w.seq);
        lua_rawseti(L, -2, 3);
        lua_rawseti(L, -2, ++count);
    }
    return count > 0;
}

/* The handle of the call that has returned and whose note of tx:enter() is at `path`, or else -1. */
static lua_Integer find_entered(struct trial *t, struct bytes path)
{
    const struct bytes name = path_name(path), parent = path_parent(path);
    uint64_t session, seq;
    char id[48];

    snprintf(id, sizeof id, "%.*s", (int) name.len, (const char *) name.ptr);
    if (path_is_root(parent) || !bytes_equal(path_name(parent), BYTES_LIT("calls")) ||
        sscanf(id, "s%" SCNu64 "-%" SCNu64, &session, &seq) != 2)
        return -1;
    return find_ended(t, session, seq, false);
}

/* A list of {path, handle} of the entries in wait queues whose call has returned. */
static int stale_entries(lua_State *L)
{
    struct test_file *f = file_of(L);
    struct buf *key = &f->bindings.next;
    struct node note, entry;

    lua_newtable(L);
    for (buf_clear(key); kv_next(trial_view(&f->trial), BYTES_LIT("e"), key);) {
        const struct bytes path = node_owner_key_path(buf_bytes(key));
        const lua_Integer handle = find_entered(&f->trial, path);

        if (handle < 0 || !node_read(trial_view(&f->trial), path, &note) ||
            note.data.len == 0 || !node_read(trial_view(&f->trial), note.data, &entry) ||
            entry.czxid != note.czxid)
            continue;
        lua_createtable(L, 2, 0);
        text_push(L, note.data);
        lua_rawseti(L, -2, 1);
        lua_pushinteger(L, handle);
        lua_rawseti(L, -2, 2);
        lua_rawseti(L, -2, (lua_Integer) lua_rawlen(L, -2) + 1);
    }
    return 1;
}

/* choose(count) returns the choice, from 1, of the running step's next pick. */
static int choose(lua_State *L)
{
    struct choices *c = &file_of(L)->choices;
    const lua_Integer count = luaL_checkinteger(L, 1);

    if (count < 1 || count > MOVE_CHOICES_MAX)
        return luaL_error(L, "pick(): the list must have at most %d choices",
                          MOVE_CHOICES_MAX);
    if (c->made == MOVE_PICKS_MAX)
        return luaL_error(L, "a step can call pick() at most %d times", MOVE_PICKS_MAX);
    if (c->made == c->move.picks_count) {
        c->move.picks[c->move.picks_count++] =
            c->rng == NULL ? 0 : (uint8_t) rng_below(c->rng, (uint64_t) count);
    }
    c->counts[c->made] = (uint8_t) count;
    lua_pushinteger(L, c->move.picks[c->made++] % count + 1);
    return 1;
}

static const luaL_Reg FUNCTIONS[] = {
    { "object", object },
    { "recipes", recipes },
    { "library", library },
    { "load", load },
    { "outline", outline },
    { "prepare", prepare },
    { "reset", reset },
    { "upgrade", upgrade },
    { "finish_upgrade", finish_upgrade },
    { "next_deadline", next_deadline },
    { "requests", requests },
    { "waiting", waiting },
    { "has_sent", has_sent },
    { "session_of", session_of },
    { "function_of", function_of },
    { "request", request },
    { "collect_paths", collect_paths },
    { "time_out", time_out },
    { "lose_leader", lose_leader },
    { "resend", resend },
    { "rerun", rerun },
    { "stale_entries", stale_entries },
    { "take_error", take_error },
    { "abandoned_nodes", abandoned_nodes },
    { "choose", choose },
    { NULL, NULL },
};

void explore_bindings_add(lua_State *L, struct test_file *f)
{
    lua_pushlightuserdata(L, f);
    luaL_setfuncs(L, FUNCTIONS, 1);
    lua_pushinteger(L, TRIAL_ZXID_HIGH);
    lua_setfield(L, -2, "ZXID_HIGH");
}
