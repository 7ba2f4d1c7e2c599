/* lock_watch.c -- reports the end of one lock: tl_lock_watch() of tidelock.h. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/call.h"

struct tl_lock_watcher {
    struct object object;
    struct client_grant *grant;
    bool ended;
    tl_lock_end_fn fn;
    void *ctx;
};

static void on_end(void *ctx, int code)
{
    tl_lock_watcher *w = ctx;

    if (w->ended) return;
    w->ended = true;
    if (w->fn != NULL && !w->object.closed && !w->object.client->inherited)
        w->fn(w->ctx, code);
}

static void watcher_session_over(struct object *o)
{
    on_end(CONTAINER_OF(o, tl_lock_watcher, object),
           client_core_session_closing(o->client->core) ? 0 : ERR_SESSION_EXPIRED);
}

static void watcher_end(struct object *o)
{
    tl_lock_watcher *w = CONTAINER_OF(o, tl_lock_watcher, object);

    client_grant_free(w->grant);
    w->grant = NULL;
}

static void watcher_free(struct object *o)
{
    watcher_end(o);
    free(CONTAINER_OF(o, tl_lock_watcher, object));
}

static const struct object_kind watcher_kind = { .session_over = watcher_session_over,
                                                 .end = watcher_end,
                                                 .free = watcher_free };

struct client_grant *grant_watch(tl_client *c, const tl_lock *lock, client_grant_fn fn,
                                 void *ctx)
{
    struct buf path = { 0 };

    prefix_put(c, &path, lock->path);
    struct client_grant *g = client_core_grant_watch(
        c->core, client_now_ms(), buf_bytes(&path), lock->token, fn, ctx);

    buf_fini(&path);
    turn_wake(c);
    return g;
}

static bool session_is_live(tl_client *c)
{
    const tl_session_state state = tl_session(c);

    return state == TL_SESSION_OK || state == TL_SESSION_JEOPARDY;
}

int tl_lock_watch(tl_client *c, const tl_lock *lock, tl_lock_end_fn fn, void *ctx,
                  tl_lock_watcher **watcher)
{
    *watcher = NULL;
    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    if (lock == NULL || lock->path[0] != '/') return client_fail(ERR_BAD_PATH, NULL);
    if (!c->has_session) return client_fail(ERR_CONFIG, "a lock needs a session");
    client_lock(c);
    const int code = c->freeing ? ERR_CLOSED : session_is_live(c) ? 0 : ERR_SESSION_EXPIRED;

    if (code == 0) {
        tl_lock_watcher *w = mem_zalloc(sizeof *w);

        w->fn = fn;
        w->ctx = ctx;
        object_add(&w->object, c, &watcher_kind);
        w->grant = grant_watch(c, lock, on_end, w);
        *watcher = w;
    }
    client_unlock(c);
    return code == 0 ? 0 : client_fail(code, NULL);
}

/* The session's deadline may have passed before the client's thread has seen it. */
bool tl_lock_held(tl_lock_watcher *w)
{
    tl_client *c = w->object.client;

    if (c->inherited) return false;
    client_lock(c);
    const bool held =
        !w->ended && session_is_live(c) && !client_core_session_closing(c->core);

    client_unlock(c);
    return held;
}

void tl_lock_unwatch(tl_lock_watcher *w)
{
    if (w != NULL) object_close(&w->object);
}
