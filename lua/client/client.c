/* Connecting, recipes and the session. The calls on nodes are in nodes.c; locks, elections and
 * configuration stand on all of these in tidelock.lua. */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/list.h"
#include "core/client/binding.h"
#include "lua/client/module.h"

#define CLIENT "tidelock.client"

enum { SESSION_MS_DEFAULT = 10000 };

struct client {
    tl_client *tl; /* NULL: closed */
    struct list open; /* in `clients` as long as it is not */
    struct answers *answers; /* of one in an event loop; NULL: it is in none */
    struct lua_log *log;     /* NULL: it has no option `log` */
    pid_t thread;            /* that opened it */
};

/* Of all Lua states. */
static pthread_mutex_t clients_lock = PTHREAD_MUTEX_INITIALIZER;
static struct list clients = { &clients, &clients };

tl_client *client_open(lua_State *L, int index)
{
    const struct client *c = luaL_checkudata(L, index, CLIENT);

    return c->tl;
}

void client_deliver_log(lua_State *L, int index)
{
    const struct client *c = luaL_checkudata(L, index, CLIENT);

    log_queue_deliver(L, index, c->log);
}

tl_client *ask_begin(lua_State *L, int options)
{
    const struct client *c = luaL_checkudata(L, 1, CLIENT);

    log_queue_deliver(L, 1, c->log);
    (void) tl_scope_use(option_scope(L, options));
    wait_begin(&c->tl, NULL);
    return c->tl;
}

int ask_end(lua_State *L, int code)
{
    (void) tl_scope_use(NULL);
    wait_end(L);
    /* After a failure, the function could replace the thread's last error or catch a signal's. */
    if (code == 0 && !wait_was_interrupted() && lua_isuserdata(L, 1)) client_deliver_log(L, 1);
    return code;
}

void clients_end_sessions(pid_t thread)
{
    pthread_mutex_lock(&clients_lock);
    LIST_EACH(at, &clients) {
        const struct client *c = CONTAINER_OF(at, struct client, open);

        if (c->thread == thread) tl_end_session(c->tl);
    }
    pthread_mutex_unlock(&clients_lock);
}

/* --- recipes --- */

static int push_value(lua_State *L, struct scratch *s, struct bytes packed)
{
    if (packed.ptr == NULL) {
        lua_pushnil(L);
    } else if (!codec_push(L, s, packed)) {
        return fail_plainly(L, TL_BAD_MESSAGE);
    }
    scratch_drop(s);
    return 1;
}

tl_call_options recipe_options(lua_State *L, int arg, bool *null, uint32_t *wait_ms)
{
    static const char *const names[] = { "wait_ms", "timeout_ms",      "guard", "null",
                                         "scope",   "without_session", NULL };

    options_check(L, arg, names);
    *wait_ms = option_ms(L, arg, "wait_ms");
    *null = option_flag(L, arg, "null");
    return (tl_call_options){ .size = sizeof(tl_call_options),
                              .timeout_ms = option_ms(L, arg, "timeout_ms"),
                              .without_session = option_flag(L, arg, "without_session") };
}

static int client_call(lua_State *L)
{
    const char *function = argument_text(L, 2, "function");
    size_t len = 0;
    uint32_t wait_ms;
    bool null;
    tl_guard guard;

    lua_settop(L, 4);
    const tl_call_options how = recipe_options(L, 4, &null, &wait_ms);
    const tl_guard *guarded = option_guard(L, 4, &guard);
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    tl_client *tl = ask_begin(L, 4);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED
                               : tl_call_as(tl, function, s->packed.ptr, s->packed.len,
                                            wait_ms, guarded, &how, &s->got, &len));

    if (code != 0) return fail_with_details(L, code, s, len);
    return codec_push_result(L, s, bytes_of(s->got, len), null);
}

static int client_query(lua_State *L)
{
    static const char *const names[] = { OPTIONS_OF_READS, "null", "all_pages", NULL };
    const char *function = argument_text(L, 2, "function");
    tl_call_options how;
    size_t len = 0;

    lua_settop(L, 4);
    options_check(L, 4, names);
    option_reads(L, 4, &how);
    how.all_pages = option_flag(L, 4, "all_pages");
    const bool null = option_flag(L, 4, "null");
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    tl_client *tl = ask_begin(L, 4);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED
                               : tl_query_as(tl, function, s->packed.ptr, s->packed.len,
                                             &how, &s->got, &len));

    if (code != 0) return fail_with_details(L, code, s, len);
    return codec_push_result(L, s, bytes_of(s->got, len), null);
}

tl_acquire_options acquire_options(lua_State *L, int arg, tl_guard *held)
{
    const unsigned flags = (option_flag(L, arg, "try") ? TL_TRY : 0u) |
                           (option_flag(L, arg, "nested") ? TL_NESTED : 0u);

    return (tl_acquire_options){ .size = sizeof(tl_acquire_options),
                                 .wait_ms = option_ms(L, arg, "wait_ms"),
                                 .timeout_ms = option_ms(L, arg, "timeout_ms"),
                                 .flags = flags,
                                 .held = option_guard(L, arg, held),
                                 .release = option_text(L, arg, "release") };
}

/* request_grant(function, args, options) -> the function's result. grant.lua checks the options. */
static int client_request_grant(lua_State *L)
{
    const char *function = argument_text(L, 2, "function");
    size_t len = 0;
    tl_lock lock;

    lua_settop(L, 4);
    tl_guard held;
    const tl_acquire_options how = acquire_options(L, 4, &held);
    struct scratch *s = scratch_push(L);
    codec_encode(L, 3, &s->packed);
    tl_client *tl = ask_begin(L, 4);
    const int code =
        ask_end(L, tl == NULL ? TL_CLOSED
                              : tl_acquire(tl, function, s->packed.ptr, s->packed.len, &how, &lock,
                                           &s->got, &len));

    if (code != 0) return fail_with_details(L, code, s, len);
    return push_grant(L, s, bytes_of(s->got, len), &lock);
}

int push_grant(lua_State *L, struct scratch *s, struct bytes packed, const tl_lock *lock)
{
    const int count = codec_push_result(L, s, packed, false);
    tl_client *tl = client_open(L, 1);

    if (count > 1 && tl != NULL) (void) tl_release_async(tl, lock, NULL, NULL);
    return count;
}

/* --- the service --- */

/* What it tells of itself: a map. */
static int ask_service(lua_State *L, int (*ask)(tl_client *, void **, size_t *))
{
    static const char *const names[] = { "scope", NULL };

    options_check(L, 2, names);
    struct scratch *s = scratch_push(L);
    size_t len = 0;
    tl_client *tl = ask_begin(L, 2);
    const int code = ask_end(L, tl == NULL ? TL_CLOSED : ask(tl, &s->got, &len));

    if (code != 0) return fail(L, code);
    return push_value(L, s, bytes_of(s->got, len));
}

static int client_status(lua_State *L)
{
    return ask_service(L, tl_status);
}

static int client_members(lua_State *L)
{
    return ask_service(L, tl_members);
}

static int client_quotas(lua_State *L)
{
    return ask_service(L, tl_quotas);
}

/* path(path) -> the same below the prefix */
static int client_path(lua_State *L)
{
    const char *path = argument_text(L, 2, "path");
    struct scratch *s = scratch_push(L);
    tl_client *tl = client_open(L, 1);

    if (tl == NULL) return fail_plainly(L, TL_CLOSED);
    s->got = tl_path(tl, path);
    lua_pushstring(L, s->got);
    scratch_drop(s);
    return 1;
}

/* --- the session --- */

static int client_session(lua_State *L)
{
    static const char *const states[] = { [TL_SESSION_NONE] = "none",
                                          [TL_SESSION_OPENING] = "opening",
                                          [TL_SESSION_OK] = "ok",
                                          [TL_SESSION_JEOPARDY] = "jeopardy",
                                          [TL_SESSION_OVER] = "over" };
    tl_client *tl = client_open(L, 1);

    if (tl == NULL) return fail_plainly(L, TL_CLOSED);
    const lua_Integer left_ms = tl_session_left_ms(tl);
    const lua_Integer id = (lua_Integer) tl_session_id(tl);

    lua_pushstring(L, states[tl_session(tl)]);
    lua_pushinteger(L, left_ms);
    lua_pushinteger(L, id);
    return 3;
}

static int push_done(lua_State *L, int code)
{
    if (code != 0) return fail(L, code);
    lua_pushboolean(L, true);
    return 1;
}

static int client_reachable(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    return push_done(L, tl == NULL ? TL_CLOSED : tl_reachable(tl));
}

static int client_reopen_session(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    return push_done(L, tl == NULL ? TL_CLOSED : session_reopen_acknowledging(tl, ACKNOWLEDGE_NODES));
}

static int client_reopen_for_loop(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    return push_done(L, tl == NULL ? TL_CLOSED : session_reopen_acknowledging(tl, ACKNOWLEDGE_NOTHING));
}

static int client_sleep(lua_State *L)
{
    const uint32_t ms = argument_sleep(L);
    tl_client *tl = ask_begin(L, 3);

    return push_done(L, ask_end(L, tl == NULL ? TL_CLOSED : tl_sleep(tl, ms)));
}

static int client_end(lua_State *L, void (*end)(tl_client *tl))
{
    struct client *c = luaL_checkudata(L, 1, CLIENT);
    tl_client *tl = c->tl;

    pthread_mutex_lock(&clients_lock);
    list_remove(&c->open);
    pthread_mutex_unlock(&clients_lock);
    c->tl = NULL;
    wait_begin(&tl, NULL);
    end(tl);
    wait_end(L);
    if (!wait_was_interrupted()) log_queue_deliver(L, 1, c->log);
    lua_pushboolean(L, 1);
    return 1;
}

static int client_close(lua_State *L)
{
    return client_end(L, tl_close);
}

static int client_abandon(lua_State *L)
{
    return client_end(L, tl_abandon);
}

static int client_end_session(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl != NULL) tl_end_session(tl);
    return 0;
}

static int client_drain(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl != NULL) tl_drain(tl);
    return 0;
}

static int client_lease(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    lua_pushinteger(L, tl == NULL ? 0 : client_lease_ms(tl));
    return 1;
}

static int client_leave(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl != NULL) client_leave_session(tl);
    return 0;
}

static int client_cluster(lua_State *L)
{
    tl_client *tl = client_open(L, 1);
    char text[17];

    snprintf(text, sizeof text, "%" PRIx64, tl == NULL ? 0 : client_cluster_id(tl));
    lua_pushstring(L, text);
    return 1;
}

/* These three take a client and a token. This one returns nil for a grant that was released. */
static int client_hold_state(lua_State *L)
{
    static const char *const names[] = { [HOLD_ENDED] = "ended", [HOLD_FENCES] = "fences" };
    tl_client *tl = client_open(L, 1);

    lua_pushstring(L, tl == NULL ? NULL : names[hold_state(tl, (uint64_t) luaL_checkinteger(L, 2))]);
    return 1;
}

static int client_mark_block(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl != NULL) hold_mark_block(tl, (uint64_t) luaL_checkinteger(L, 2));
    return 0;
}

static int client_release_expired(lua_State *L)
{
    tl_client *tl = client_open(L, 1);

    if (tl != NULL) hold_release_expired(tl, (uint64_t) luaL_checkinteger(L, 2));
    return 0;
}

/* (client, event) -> whether the client has a log. For the events of the Lua half. */
static int client_log(lua_State *L)
{
    client_deliver_log(L, 1);
    lua_getiuservalue(L, 1, 1);
    lua_pushvalue(L, 2);
    const bool has_log = lua_isfunction(L, -2);

    if (has_log) (void) lua_pcall(L, 1, 0, 0);
    lua_pushboolean(L, has_log);
    return 1;
}

static int client_describe(lua_State *L)
{
    const bool closed = client_open(L, 1) == NULL;

    lua_pushfstring(L, "tidelock client (%s)", closed ? "closed" : "open");
    return 1;
}

/* --- connecting --- */

/* session = true: of the usual length; else its length in milliseconds. */
static uint32_t option_session(lua_State *L, int arg)
{
    uint32_t session_ms = 0;

    if (lua_getfield(L, arg, "session") == LUA_TBOOLEAN) {
        session_ms = lua_toboolean(L, -1) ? SESSION_MS_DEFAULT : 0;
    } else {
        session_ms = (uint32_t) option_integer(L, arg, "session", 0, UINT32_MAX);
    }
    lua_pop(L, 1);
    return session_ms;
}

static tl_reads connect_reads(lua_State *L, int arg)
{
    const char *reads = option_text(L, arg, "reads");

    if (reads == NULL || strcmp(reads, "strong") == 0) return TL_READS_STRONG;
    if (strcmp(reads, "session") == 0) return TL_READS_SESSION;
    if (strcmp(reads, "bounded") == 0) return TL_READS_BOUNDED;
    luaL_argcheck(L, strcmp(reads, "any") == 0, arg,
                  "the option `reads` must be \"strong\", \"session\", \"bounded\" "
                  "or \"any\"");
    return TL_READS_ANY;
}

/* An empty variable is unset. */
static const char *variable(const char *name)
{
    const char *text = getenv(name);

    return text == NULL || text[0] == '\0' ? NULL : text;
}

static tl_options connect_options(lua_State *L)
{
    static const char *const names[] = { "servers",      "cluster",    "session",
                                         "session_file", "timeout_ms", "prefix",
                                         "reads",        "max_lag_ms", "tls", "name", "access",
                                         "reopen_session", "ignore_distance", "log", "lease_ms",
                                         NULL };
    tl_options o = { 0 };

    lua_settop(L, 1);
    if (lua_isnil(L, 1)) {
        lua_newtable(L);
        lua_replace(L, 1);
    }
    options_check(L, 1, names);
    o.session_timeout_ms = option_session(L, 1);
    o.timeout_ms = (uint32_t) option_integer(L, 1, "timeout_ms", 0, UINT32_MAX);
    o.no_reopen = lua_getfield(L, 1, "reopen_session") != LUA_TNIL &&
                  !option_flag(L, 1, "reopen_session");
    lua_pop(L, 1);
    o.lease_ms = (uint64_t) option_integer(L, 1, "lease_ms", 0, UINT32_MAX);
    o.ignore_distance = option_flag(L, 1, "ignore_distance");
    o.session_file = option_text(L, 1, "session_file");
    o.cluster = option_text(L, 1, "cluster");
    o.name = option_text(L, 1, "name");
    o.prefix = option_text(L, 1, "prefix");
    o.tls = option_text(L, 1, "tls");
    o.reads = connect_reads(L, 1);
    o.max_lag_ms = (uint32_t) option_integer(L, 1, "max_lag_ms", 0, UINT32_MAX);
    o.servers = option_text(L, 1, "servers");
    o.access = option_text(L, 1, "access");
    if (o.servers == NULL && o.access == NULL) o.servers = variable("TIDELOCK_SERVERS");
    if (o.servers == NULL && o.access == NULL && variable("TIDELOCK_ACCESS") == NULL) {
        luaL_argerror(L, 1,
                      "no servers are specified: pass the option `servers`, or set "
                      "TIDELOCK_SERVERS or TIDELOCK_ACCESS");
    }
    return o;
}

/* Its user value is the option `log`. */
static struct client *client_push(lua_State *L, tl_options *o)
{
    struct client *c = lua_newuserdatauv(L, sizeof *c, 1);

    *c = (struct client){ .thread = gettid() };
    list_init(&c->open);
    luaL_setmetatable(L, CLIENT);
    if (lua_getfield(L, 1, "log") != LUA_TNIL) {
        luaL_argcheck(L, lua_isfunction(L, -1), 1, "the option `log` must be a function");
        o->on_log = log_queue_put;
        o->log_ctx = c->log = log_queue_new();
    }
    lua_setiuservalue(L, -2, 1);
    return c;
}

static int client_note(lua_State *L, struct client *c, int code)
{
    const int index = lua_gettop(L), results = code == 0 ? 1 : fail(L, code);

    pthread_mutex_lock(&clients_lock);
    if (code == 0) list_push(&clients, &c->open);
    pthread_mutex_unlock(&clients_lock);
    if (!wait_was_interrupted()) log_queue_deliver(L, index, c->log);
    return results;
}

static int client_connect(lua_State *L)
{
    tl_options o = connect_options(L);
    struct client *c = client_push(L, &o);

    wait_begin(&c->tl, NULL);
    return client_note(L, c, ask_end(L, tl_connect(&o, &c->tl)));
}

int client_open_in_loop(lua_State *L)
{
    tl_options o = connect_options(L);
    struct client *c = client_push(L, &o);

    c->answers = answers_new();
    return client_note(L, c, tl_open(&o, &c->tl));
}

struct answers *client_answers(lua_State *L, int index)
{
    const struct client *c = luaL_checkudata(L, index, CLIENT);

    CHECK(c->answers != NULL);
    return c->answers;
}

/* Closing it has ended what was under way: all answers are there. */
static int client_collect(lua_State *L)
{
    struct client *c = luaL_checkudata(L, 1, CLIENT);
    struct lua_log *log = c->log;

    c->log = NULL; /* a finalizer calls no function of the application */
    client_close(L);
    log_queue_free(log);
    answers_free(c->answers);
    c->answers = NULL;
    return 0;
}

void client_setup(lua_State *L, int module, int shared, int native)
{
    static const luaL_Reg hidden[] = {
        { "watch_lock", watch_new_of_lock }, { "bell", watch_bell },   { "clock_ms", watch_clock },
        { "health", client_health },         { "drain", client_drain }, { "log", client_log },
        { "is_held", watch_is_held },        { "end_session", client_end_session },
        { "abandon", client_abandon },       { "filter_options", options_filter },
        { "cluster_id", client_cluster },    { "reopen_session", client_reopen_for_loop },
        { "hold_state", client_hold_state }, { "mark_block", client_mark_block },
        { "release_expired", client_release_expired },
        { "lease_ms", client_lease },        { "leave_session", client_leave },
        { NULL, NULL },
    };
    static const luaL_Reg methods[] = {
        { "call", client_call },       { "query", client_query },
        { "status", client_status },   { "members", client_members },
        { "quotas", client_quotas },
        { "scope", scope_new },        { "sleep", client_sleep },
        { "reopen_session", client_reopen_session },
        { "watch", watch_new },        { "request_grant", client_request_grant },
        { "session", client_session }, { "close", client_close },
        { "path", client_path },       { "reachable", client_reachable },
        { NULL, NULL },
    };
    static const luaL_Reg meta[] = { { "__gc", client_collect },
                                     { "__close", client_close },
                                     { "__tostring", client_describe },
                                     { NULL, NULL } };

    luaL_newmetatable(L, CLIENT);
    luaL_setfuncs(L, meta, 0);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable"); /* finalizers are called once, by the collector */
    luaL_newlib(L, methods);
    luaL_setfuncs(L, NODE_METHODS, 0);
    lua_pushvalue(L, -1);
    lua_setfield(L, shared, "client");
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
    lua_pushvalue(L, native);
    luaL_setfuncs(L, hidden, 0);
    lua_pop(L, 1);
    lua_pushcfunction(L, client_connect);
    lua_setfield(L, module, "connect");
}
