/* Watches: the client's thread tells events, which wait in a queue until next() takes them.
 * A queue that nobody empties is dropped at its limit for one event, "lagged"; a snapshot is
 * then asked for anew when next() has emptied it. */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "lua/client/module.h"

#define WATCH "tidelock.watch"

enum {
    QUEUE_COUNT_MAX = 10000,
    QUEUE_BYTES_MAX = 16 << 20, /* of data */
    SNAPSHOT_COUNT_MAX = 1000000, /* of one with a snapshot, which comes at a stroke */
    SNAPSHOT_BYTES_MAX = 64 << 20,
};

struct lua_told {
    struct lua_told *next;
    tl_event_kind kind;
    uint64_t zxid;
    bool has_data;
    size_t path_len, data_len;
    char text[]; /* the path, then the data */
};

struct lua_watch {
    uint64_t handle; /* 0: there is none (any more) */
    tl_lock_watcher *grant; /* in place of a handle: it has no events, and ends with the lock */
    bool with_value;
    struct answers *answers; /* of its event-loop client, */
    lua_Integer bell;        /* which gets this ticket with the next news; 0: nobody waits */
    unsigned flags;
    char *path;
    pid_t process; /* a child of fork() has neither the thread nor, perhaps, the lock */

    sem_t came; /* something did, or a signal */
    pthread_mutex_t lock; /* what follows belongs to both threads */
    struct lua_told *first, **end;
    size_t count, bytes;
    bool dropped; /* some of a snapshot: the rest of it means nothing */
    int ended; /* why nothing more comes, once the queue is empty; 0 = more may come */
};

/* --- the queue, under its lock --- */

static void queue_clear(struct lua_watch *w)
{
    while (w->first != NULL) {
        struct lua_told *t = w->first;

        w->first = t->next;
        free(t);
    }
    w->end = &w->first;
    w->count = w->bytes = 0;
}

static void queue_put(struct lua_watch *w, const tl_event *e)
{
    const size_t path_len = strlen(e->path);
    struct lua_told *t = mem_alloc(sizeof *t + path_len + e->len);

    *t = (struct lua_told){ .kind = e->kind,
                        .zxid = e->zxid,
                        .has_data = e->data != NULL,
                        .path_len = path_len,
                        .data_len = e->len };
    memcpy(t->text, e->path, path_len);
    if (e->len > 0) memcpy(t->text + path_len, e->data, e->len);
    *w->end = t;
    w->end = &t->next;
    w->count++;
    w->bytes += e->len;
}

static struct lua_told *queue_take(struct lua_watch *w)
{
    struct lua_told *t = w->first;

    if (t == NULL) return NULL;
    w->first = t->next;
    if (w->first == NULL) w->end = &w->first;
    w->count--;
    w->bytes -= t->data_len;
    return t;
}

static bool has_room(const struct lua_watch *w, const tl_event *e)
{
    const bool all = (w->flags & TL_WATCH_SNAPSHOT) != 0;
    const size_t count_max = all ? SNAPSHOT_COUNT_MAX : QUEUE_COUNT_MAX;
    const size_t bytes_max = all ? SNAPSHOT_BYTES_MAX : QUEUE_BYTES_MAX;

    return w->count < count_max && w->bytes + e->len <= bytes_max;
}

/* Under the lock: so one is enough, however many events there are. */
static void wake(struct lua_watch *w)
{
    int waking = 0;

    CHECK(sem_getvalue(&w->came, &waking) == 0);
    if (waking == 0) CHECK(sem_post(&w->came) == 0);
}

/* Called on the client's thread, or within tl_close(). */
static void on_event(void *ctx, const tl_event *e)
{
    struct lua_watch *w = ctx;

    pthread_mutex_lock(&w->lock);
    if (e->kind == TL_EVENT_ENDED) {
        w->ended = e->code == 0 ? TL_CLOSED : e->code;
    } else if (w->dropped) {
        MAYBE(e->kind == TL_EVENT_LAGGED);
    } else if (has_room(w, e)) {
        queue_put(w, e);
    } else {
        queue_clear(w);
        w->dropped = (w->flags & TL_WATCH_SNAPSHOT) != 0;
        queue_put(w, &(tl_event){ .kind = TL_EVENT_LAGGED,
                                  .path = e->path,
                                  .zxid = e->zxid });
    }
    if ((w->flags & TL_WATCH_ONCE) != 0 && e->kind <= TL_EVENT_CHILDREN) w->ended = TL_CLOSED;
    if (w->bell != 0) answers_put_done(w->answers, w->bell);
    w->bell = 0;
    wake(w);
    pthread_mutex_unlock(&w->lock);
}

/* --- next() --- */

/* The next one, if it is there. *ended: why there will be none; 0: there may. */
static struct lua_told *look_for_event(struct lua_watch *w, int *ended)
{
    pthread_mutex_lock(&w->lock);
    struct lua_told *t = queue_take(w);

    *ended = w->ended;
    pthread_mutex_unlock(&w->lock);
    return t;
}

/* timeout_ms -1: as long as it takes. NULL: *code says why there is none. */
static struct lua_told *wait_event(struct lua_watch *w, lua_Integer timeout_ms, int *code)
{
    const struct timespec until =
        os_after_ms(CLOCK_MONOTONIC, (uint64_t) (timeout_ms < 0 ? 0 : timeout_ms));
    struct lua_told *t = look_for_event(w, code);

    while (t == NULL && *code == 0) {
        const int waited = timeout_ms < 0 ? sem_wait(&w->came)
                                          : sem_clockwait(&w->came, CLOCK_MONOTONIC, &until);
        const bool late = waited != 0 && errno == ETIMEDOUT;

        t = look_for_event(w, code);
        if (t != NULL || *code != 0) break;
        if (wait_is_over()) *code = TL_CANCELLED;
        if (late) *code = TL_TIMEOUT;
    }
    return t;
}

static void push_event(lua_State *L, const struct lua_watch *w, const struct lua_told *t)
{
    static const char *const kinds[] = { [TL_EVENT_CREATED] = "created",
                                         [TL_EVENT_CHANGED] = "changed",
                                         [TL_EVENT_DELETED] = "deleted",
                                         [TL_EVENT_CHILDREN] = "children",
                                         [TL_EVENT_ARMED] = "armed",
                                         [TL_EVENT_LAGGED] = "lagged",
                                         [TL_EVENT_NODE] = "node",
                                         [TL_EVENT_READY] = "ready" };
    const bool data = t->kind <= TL_EVENT_CHANGED || t->kind == TL_EVENT_NODE;

    lua_createtable(L, 0, 4);
    lua_pushstring(L, kinds[t->kind]);
    lua_setfield(L, -2, "kind");
    lua_pushlstring(L, t->text, t->path_len);
    lua_setfield(L, -2, "path");
    lua_pushinteger(L, (lua_Integer) t->zxid);
    lua_setfield(L, -2, "zxid");
    if (!w->with_value || !data) return;
    if (t->has_data) {
        lua_pushlstring(L, t->text + t->path_len, t->data_len);
    } else {
        codec_push_null(L);
    }
    lua_setfield(L, -2, "data");
}

/* Asks anew for a snapshot whose queue was dropped, and which has just told "lagged". */
static void watch_renew(lua_State *L, struct lua_watch *w)
{
    pthread_mutex_lock(&w->lock);
    const bool due = w->dropped && w->ended == 0;

    pthread_mutex_unlock(&w->lock);
    if (!due) return;
    lua_getiuservalue(L, 1, 1);
    tl_client *tl = client_open(L, -1);

    lua_pop(L, 1);
    if (tl == NULL) return;
    tl_unwatch(tl, w->handle);
    w->dropped = false; /* nobody else looks at it now */
    const int code = tl_watch(tl, w->path, w->flags, on_event, w, &w->handle);

    pthread_mutex_lock(&w->lock);
    if (code != 0) w->ended = code;
    pthread_mutex_unlock(&w->lock);
}

static bool is_inherited(const struct lua_watch *w)
{
    return w->process != getpid();
}

static int watch_next(lua_State *L)
{
    static const char *const names[] = { "scope", NULL };
    struct lua_watch *w = luaL_checkudata(L, 1, WATCH);
    lua_Integer timeout_ms = luaL_optinteger(L, 2, -1);

    options_check(L, 3, names);
    const tl_scope *scope = option_scope(L, 3);
    const lua_Integer left_ms = scope_left_ms(scope);
    int code;

    lua_getiuservalue(L, 1, 1);
    client_deliver_log(L, -1);
    struct scratch *s = scratch_push(L);

    luaL_argcheck(L, timeout_ms >= -1 && timeout_ms <= UINT32_MAX, 2,
                  "timeout_ms must be 0 to 4294967295");
    if (is_inherited(w)) return fail_plainly(L, TL_FORKED);
    if (tl_scope_error(scope) != 0) return fail_plainly(L, tl_scope_error(scope));
    if (left_ms >= 0 && (timeout_ms < 0 || left_ms < timeout_ms)) timeout_ms = left_ms;
    struct lua_told *t = look_for_event(w, &code);

    if (t == NULL && code == 0 && timeout_ms != 0) {
        wait_begin(NULL, &w->came);
        t = wait_event(w, timeout_ms == TL_FOREVER ? -1 : timeout_ms, &code);
        wait_end(L);
    }
    if (code == 0) code = TL_TIMEOUT;
    s->got = t;
    if (t == NULL) return code == TL_CANCELLED ? fail(L, code) : fail_plainly(L, code);
    push_event(L, w, t);
    scratch_drop(s);
    watch_renew(L, w);
    return 1;
}

int watch_bell(lua_State *L)
{
    struct lua_watch *w = luaL_checkudata(L, 1, WATCH);

    lua_getiuservalue(L, 1, 1);
    w->answers = client_answers(L, -1);
    if (w->bell == 0) w->bell = answers_ticket(w->answers);
    lua_pushinteger(L, w->bell);
    return 1;
}

/* --- opening and closing --- */

static int watch_close(lua_State *L)
{
    struct lua_watch *w = luaL_checkudata(L, 1, WATCH);

    lua_pushboolean(L, 1);
    if (is_inherited(w)) return 1;
    lua_getiuservalue(L, 1, 1);
    tl_client *tl = client_open(L, -1);

    /* A client that was closed told ENDED, and tells nothing more. */
    if (tl != NULL && w->handle != 0) tl_unwatch(tl, w->handle);
    if (tl != NULL) tl_lock_unwatch(w->grant);
    w->handle = 0;
    w->grant = NULL;
    pthread_mutex_lock(&w->lock);
    queue_clear(w);
    w->ended = TL_CLOSED;
    pthread_mutex_unlock(&w->lock);
    lua_pushboolean(L, 1);
    return 1;
}

/* Everything up to it was given by next(). */
static int watch_zxid(lua_State *L)
{
    struct lua_watch *w = luaL_checkudata(L, 1, WATCH);
    uint64_t zxid = 0;

    if (is_inherited(w)) return fail_plainly(L, TL_FORKED);
    lua_getiuservalue(L, 1, 1);
    tl_client *tl = client_open(L, -1);

    if (tl != NULL && w->handle != 0) zxid = tl_watch_zxid(tl, w->handle);
    pthread_mutex_lock(&w->lock);
    for (const struct lua_told *t = w->first; t != NULL; t = t->next) {
        if (t->kind > TL_EVENT_CHILDREN) continue;
        if (t->zxid <= zxid) zxid = t->zxid - 1;
        break; /* they rise */
    }
    pthread_mutex_unlock(&w->lock);
    lua_pushinteger(L, (lua_Integer) zxid);
    return 1;
}

static int watch_collect(lua_State *L)
{
    struct lua_watch *w = luaL_checkudata(L, 1, WATCH);

    if (is_inherited(w)) return 0;
    watch_close(L);
    free(w->path);
    sem_destroy(&w->came);
    pthread_mutex_destroy(&w->lock);
    return 0;
}

static struct lua_watch *watch_push(lua_State *L)
{
    struct lua_watch *w = lua_newuserdatauv(L, sizeof *w, 1);

    lua_pushvalue(L, 1);
    lua_setiuservalue(L, -2, 1); /* the client lives as long as its watches */
    *w = (struct lua_watch){ .process = getpid() };
    w->end = &w->first;
    CHECK(sem_init(&w->came, 0, 0) == 0);
    CHECK(pthread_mutex_init(&w->lock, NULL) == 0);
    luaL_setmetatable(L, WATCH);
    return w;
}

int watch_new(lua_State *L)
{
    static const char *const names[] = { "data",     "children", "value", "recursive",
                                         "snapshot", "since",    "once",  NULL };
    (void) client_open(L, 1); /* it is one */
    const char *path = argument_text(L, 2, "path");

    options_check(L, 3, names);
    const unsigned flags = (option_flag(L, 3, "data") ? TL_WATCH_DATA : 0u) |
                           (option_flag(L, 3, "children") ? TL_WATCH_CHILDREN : 0u) |
                           (option_flag(L, 3, "value") ? TL_WATCH_VALUE : 0u) |
                           (option_flag(L, 3, "recursive") ? TL_WATCH_RECURSIVE : 0u) |
                           (option_flag(L, 3, "snapshot") ? TL_WATCH_SNAPSHOT : 0u) |
                           (option_flag(L, 3, "once") ? TL_WATCH_ONCE : 0u);
    const lua_Integer since = option_integer(L, 3, "since", 0, LUA_MAXINTEGER);
    struct lua_watch *w = watch_push(L);

    w->with_value = (flags & TL_WATCH_VALUE) != 0;
    w->flags = flags;
    w->path = mem_alloc(strlen(path) + 1);
    memcpy(w->path, path, strlen(path) + 1);
    tl_client *tl = client_open(L, 1);
    const int code = tl == NULL ? TL_CLOSED
                                : tl_watch_since(tl, path, flags, (uint64_t) since,
                                                 on_event, w, &w->handle);

    return code == 0 ? 1 : fail(L, code);
}

static void on_lock_end(void *ctx, int code)
{
    on_event(ctx, &(tl_event){ .kind = TL_EVENT_ENDED, .code = code });
}

/* The end of the lock replaces this code. */
static void on_lock_stop(void *ctx)
{
    on_lock_end(ctx, TL_STOPPING);
}

/* The paths follow the deadline, which is a time of watch_clock(), or 0. */
int watch_new_of_lock(lua_State *L)
{
    tl_lock lock = { .token = (uint64_t) luaL_checkinteger(L, 3) };

    (void) client_open(L, 1); /* it is one */
    snprintf(lock.path, sizeof lock.path, "%s", argument_text(L, 2, "path"));
    struct lua_watch *w = watch_push(L);
    tl_client *tl = client_open(L, 1);
    const int code = tl == NULL ? TL_CLOSED : tl_lock_watch(tl, &lock, on_lock_end, w, &w->grant);

    if (code != 0) on_lock_end(w, code);
    else tl_lock_on_stop(w->grant, on_lock_stop, w);
    return 1;
}

int watch_is_held(lua_State *L)
{
    const struct lua_watch *w = luaL_checkudata(L, 1, WATCH);

    lua_getiuservalue(L, 1, 1);
    lua_pushboolean(L, client_open(L, -1) != NULL && w->grant != NULL && tl_lock_held(w->grant));
    return 1;
}

int watch_clock(lua_State *L)
{
    lua_pushinteger(L, (lua_Integer) os_ms(CLOCK_BOOTTIME));
    return 1;
}

void watch_setup(lua_State *L)
{
    static const luaL_Reg methods[] = { { "next", watch_next },
                                        { "zxid", watch_zxid },
                                        { "close", watch_close },
                                        { NULL, NULL } };
    static const luaL_Reg meta[] = { { "__gc", watch_collect },
                                     { "__close", watch_close },
                                     { NULL, NULL } };

    luaL_newmetatable(L, WATCH);
    luaL_setfuncs(L, meta, 0);
    lua_pushboolean(L, 0);
    lua_setfield(L, -2, "__metatable"); /* finalizers are called once, by the collector */
    luaL_newlib(L, methods);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}
