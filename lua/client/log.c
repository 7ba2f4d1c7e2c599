/* log.c -- the option `log` and client:health(). No Lua may run in a callback of the C client, so
 * events wait in a queue until the next call or process(). */
#include <pthread.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "lua/client/module.h"

enum {
    QUEUE_BYTES_MAX = 1 << 20
}; /* later events are dropped until the program takes these */

struct lua_log {
    pthread_mutex_t lock;
    struct buf events; /* each as buf_put_bytes() of a MessagePack map */
    bool is_delivering;
};

struct lua_log *log_queue_new(void)
{
    struct lua_log *log = mem_zalloc(sizeof *log);

    CHECK(pthread_mutex_init(&log->lock, NULL) == 0);
    return log;
}

void log_queue_free(struct lua_log *log)
{
    if (log == NULL) return;
    pthread_mutex_destroy(&log->lock);
    buf_fini(&log->events);
    free(log);
}

void log_queue_put(void *ctx, const tl_log_event *e)
{
    static const char *const levels[] = { "debug", "info", "warning" };
    const tl_pair all[] = {
        { "level", levels[e->level], 0 },
        { "event", e->event, 0 },
        { "message", e->message, 0 },
        { "server", e->server, 0 },
        { "cause", e->cause, 0 },
        { "operation", e->operation, 0 },
        { "path", e->path, 0 },
        { "session", NULL, (int64_t) e->session },
        { "token", NULL, (int64_t) e->token },
        { "delay_ms", NULL, (int64_t) e->delay_ms },
    };
    tl_pair given[sizeof all / sizeof all[0]];
    struct lua_log *log = ctx;
    size_t count = 0, len;

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (all[i].text != NULL ? all[i].text[0] != '\0' : all[i].number != 0)
            given[count++] = all[i];
    }
    void *map = tl_map(given, count, &len);

    pthread_mutex_lock(&log->lock);
    if (log->events.len < QUEUE_BYTES_MAX) buf_put_bytes(&log->events, bytes_of(map, len));
    pthread_mutex_unlock(&log->lock);
    tl_free(map);
}

/* (function, events as a string). An error of the function loses only its own event. */
static int call_for_each(lua_State *L)
{
    struct reader events = reader_of(argument_data(L, 2, "events"));

    while (reader_left(&events) > 0) {
        struct scratch *s = scratch_push(L);

        lua_pushvalue(L, 1);
        if (codec_push(L, s, read_bytes(&events, SIZE_MAX))) (void) lua_pcall(L, 1, 0, 0);
        scratch_drop(s);
        lua_settop(L, 2);
    }
    return 0;
}

void log_queue_deliver(lua_State *L, int index, struct lua_log *log)
{
    if (log == NULL || log->is_delivering) return;
    const int top = lua_gettop(L), client = lua_absindex(L, index);
    struct scratch *s = scratch_push(L);

    pthread_mutex_lock(&log->lock);
    s->packed = log->events;
    log->events = (struct buf){ 0 };
    pthread_mutex_unlock(&log->lock);
    if (s->packed.len > 0) {
        lua_pushcfunction(L, call_for_each);
        lua_getiuservalue(L, client, 1);
        lua_pushlstring(L, (const char *) s->packed.ptr, s->packed.len);
        log->is_delivering = true;
        (void) lua_pcall(L, 2, 0, 0);
        log->is_delivering = false;
    }
    scratch_drop(s);
    lua_settop(L, top);
}

/* --- health --- */

static void set_text(lua_State *L, const char *name, const char *text)
{
    lua_pushstring(L, text);
    lua_setfield(L, -2, name);
}

static void set_number(lua_State *L, const char *name, uint64_t number)
{
    lua_pushinteger(L, (lua_Integer) number);
    lua_setfield(L, -2, name);
}

int client_health(lua_State *L)
{
    static const tl_health_report closed = { .state = "closed",
                                             .server = "",
                                             .last_error = "" };
    struct scratch *s = scratch_push(L);

    client_deliver_log(L, 1);
    tl_client *tl = client_open(L, 1);
    const tl_health_report *r = tl == NULL ? &closed : (s->got = tl_health(tl));

    lua_createtable(L, 0, 7);
    set_text(L, "state", r->state);
    set_text(L, "server", r->server);
    set_text(L, "last_error", r->last_error);
    set_number(L, "session", r->session);
    set_number(L, "session_remaining_ms", r->session_remaining_ms);
    set_number(L, "grants", r->grants);
    lua_createtable(L, (int) r->loops_count, 0);
    for (size_t i = 0; i < r->loops_count; i++) {
        lua_createtable(L, 0, 4);
        set_text(L, "kind", r->loops[i].kind);
        set_text(L, "path", r->loops[i].path);
        set_text(L, "state", r->loops[i].state);
        set_text(L, "error", r->loops[i].error);
        lua_rawseti(L, -2, (lua_Integer) i + 1);
    }
    lua_setfield(L, -2, "loops");
    scratch_drop(s);
    return 1;
}
