/* lock_watch.c -- reports the end of a lock, or of the first of several: tl_lock_watch() of tidelock.h. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/call.h"
#include "core/client/protocol/grant_stop.h"

struct tl_lock_watcher {
    struct object object;
    uint64_t token;
    uint64_t deadline_ms; /* of the maximum hold time; NEVER_MS: none */
    char *path;           /* of its first lock */
    bool is_of_loop;
    unsigned interrupts; /* of the client, when that loop began */
    bool by_shutdown;    /* it has ended */
    bool ended;
    int code; /* once it has ended */
    tl_lock_end_fn fn;
    void *ctx;
    bool is_stopping;
    tl_lock_stop_fn on_stop;
    void *stop_ctx;
    size_t count;
    struct client_grant *grants[];
};

static bool is_releasing(const tl_lock_watcher *w)
{
    for (size_t i = 0; i < w->count; i++) {
        if (client_grant_is_releasing(w->grants[i])) return true;
    }
    return false;
}

/* The earlier of the maximum hold time and a claim's lease. */
static uint64_t deadline_of(const tl_lock_watcher *w)
{
    const struct hold *h = hold_find(w->object.client, w->token);

    return h != NULL && h->deadline_ms < w->deadline_ms ? h->deadline_ms : w->deadline_ms;
}

static void note_end(const tl_lock_watcher *w)
{
    tl_client *c = w->object.client;
    struct hold *h = hold_find(c, w->token);

    if (h != NULL) h->lost = true;
    if (w->code != 0 || w->by_shutdown) {
        log_grant_lost(c, w->path, w->token, w->by_shutdown ? ERR_CLOSED : w->code);
    }
}

static void on_end(void *ctx, int code)
{
    tl_lock_watcher *w = ctx;

    if (w->ended) return;
    w->ended = true;
    w->code = code;
    if (!w->object.closed && !w->object.client->inherited) note_end(w);
    if (w->fn != NULL && !w->object.closed && !w->object.client->inherited)
        w->fn(w->ctx, code);
}

static void call_on_stop(const tl_lock_watcher *w)
{
    if (w->on_stop != NULL && !w->ended && !w->object.closed &&
        !w->object.client->inherited)
        w->on_stop(w->stop_ctx);
}

static void note_stop(void *ctx)
{
    tl_lock_watcher *w = ctx;

    if (w->is_stopping) return;
    w->is_stopping = true;
    call_on_stop(w);
}

static void watcher_end(struct object *o)
{
    tl_lock_watcher *w = CONTAINER_OF(o, tl_lock_watcher, object);

    for (; w->count > 0; w->count--) client_grant_free(w->grants[w->count - 1]);
}

static void watcher_session_over(struct object *o)
{
    watcher_end(o);
    on_end(CONTAINER_OF(o, tl_lock_watcher, object),
           client_core_session_closing(o->client->core) ? 0 : ERR_SESSION_EXPIRED);
}

static void watcher_closing(struct object *o)
{
    tl_lock_watcher *w = CONTAINER_OF(o, tl_lock_watcher, object);
    const bool has_expired = !session_covers(o->client, w->token);

    if (w->ended) return;
    w->by_shutdown = !has_expired && !is_releasing(w);
    on_end(w, has_expired && !client_core_session_closing(o->client->core)
                  ? ERR_SESSION_EXPIRED
              : o->client->abandoned ? ERR_CLOSED
                                     : 0);
}

static void watcher_free(struct object *o)
{
    watcher_end(o);
    free(CONTAINER_OF(o, tl_lock_watcher, object)->path);
    free(CONTAINER_OF(o, tl_lock_watcher, object));
}

static const struct object_kind watcher_kind = { .session_over = watcher_session_over,
                                                 .closing = watcher_closing,
                                                 .end = watcher_end,
                                                 .free = watcher_free };

/* A callback may close watchers, but they stay in the list until the end of the turn. */
void lock_watchers_expire(tl_client *c)
{
    if (c->holds_due_ms == NEVER_MS) return;
    const uint64_t now_ms = client_now_ms();

    if (now_ms < c->holds_due_ms) return;
    c->holds_due_ms = NEVER_MS;
    LIST_EACH(at, &c->objects)
    {
        struct object *o = CONTAINER_OF(at, struct object, link);

        if (o->kind != &watcher_kind || o->closed) continue;
        tl_lock_watcher *w = CONTAINER_OF(o, tl_lock_watcher, object);

        if (deadline_of(w) <= now_ms) on_end(w, ERR_NO_NODE);
        if (!w->ended && deadline_of(w) < c->holds_due_ms) c->holds_due_ms = deadline_of(w);
    }
}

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

int tl_lock_watch(tl_client *c, const tl_lock *lock, tl_lock_end_fn fn, void *ctx,
                  tl_lock_watcher **watcher)
{
    return tl_lock_watch_all(c, lock, 1, 0, fn, ctx, watcher);
}

static bool are_locks(const tl_lock *locks, size_t count)
{
    for (size_t i = 0; locks != NULL && i < count; i++) {
        if (locks[i].path[0] != '/') return false;
    }
    return locks != NULL && count > 0;
}

/* The nodes are full paths, each as buf_put_bytes(). Returns their number. */
static size_t list_nodes(tl_client *c, const tl_lock *locks, size_t count,
                         struct buf *nodes)
{
    const struct hold *h = hold_find(c, locks->token);
    struct buf path = { 0 };
    size_t listed = 0;

    if (h != NULL && h->is_one_unit) buf_put_bytes_raw(nodes, buf_bytes(&h->paths));
    for (struct reader r = reader_of(buf_bytes(nodes)); reader_left(&r) > 0; listed++)
        (void) read_bytes(&r, SIZE_MAX);
    if (listed > 0) return listed;
    for (size_t i = 0; i < count; i++) {
        buf_clear(&path);
        prefix_put(c, &path, locks[i].path);
        buf_put_bytes(nodes, buf_bytes(&path));
    }
    buf_fini(&path);
    return count;
}

/* A fixed deadline is copied, because it still applies while a release is on its way. */
static tl_lock_watcher *watcher_new(tl_client *c, const tl_lock *locks, size_t count,
                                    uint64_t deadline_ms)
{
    const struct hold *h = hold_find(c, locks->token);
    struct buf nodes = { 0 };
    const size_t nodes_count = list_nodes(c, locks, count, &nodes);
    tl_lock_watcher *w = mem_zalloc(sizeof *w + nodes_count * sizeof w->grants[0]);

    w->token = locks->token;
    w->deadline_ms = deadline_ms == 0 ? NEVER_MS : deadline_ms;
    w->path = text_dup(locks->path);
    object_add(&w->object, c, &watcher_kind);
    if (h != NULL && h->lease_ms == 0) w->deadline_ms = deadline_of(w);
    if (deadline_of(w) < c->holds_due_ms) c->holds_due_ms = deadline_of(w);
    for (struct reader r = reader_of(buf_bytes(&nodes)); w->count < nodes_count;
         w->count++) {
        w->grants[w->count] = client_core_grant_watch(
            c->core, client_now_ms(), read_bytes(&r, SIZE_MAX), w->token, on_end, w);
        client_grant_on_stop(w->grants[w->count], note_stop);
    }
    buf_fini(&nodes);
    turn_send(c);
    return w;
}

int tl_lock_watch_all(tl_client *c, const tl_lock *locks, size_t count,
                      uint64_t deadline_ms, tl_lock_end_fn fn, void *ctx,
                      tl_lock_watcher **watcher)
{
    *watcher = NULL;
    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    if (!are_locks(locks, count)) return client_fail(ERR_BAD_PATH, NULL);
    client_lock(c);
    const int code = c->ending                         ? ERR_CLOSED
                     : session_covers(c, locks->token) ? 0
                                                       : ERR_SESSION_EXPIRED;

    if (code == 0) {
        tl_lock_watcher *w = watcher_new(c, locks, count, deadline_ms);

        w->fn = fn;
        w->ctx = ctx;
        *watcher = w;
    }
    client_unlock(c);
    return code == 0 ? 0 : client_fail(code, NULL);
}

void tl_lock_on_stop(tl_lock_watcher *w, tl_lock_stop_fn fn, void *ctx)
{
    tl_client *c = w->object.client;

    if (c->inherited) return;
    client_lock(c);
    w->on_stop = fn;
    w->stop_ctx = ctx;
    if (w->is_stopping) call_on_stop(w);
    client_unlock(c);
}

void lock_watcher_of_loop(tl_lock_watcher *w, unsigned interrupts)
{
    w->is_of_loop = true;
    w->interrupts = interrupts;
}

/* A deadline may have passed before the client's thread has seen it. */
static void note_loss_returned(const tl_lock_watcher *w)
{
    struct hold *h =
        w->ended && w->code != 0 ? hold_find(w->object.client, w->token) : NULL;

    if (h != NULL) h->loss_returned = true;
}

bool tl_lock_held(tl_lock_watcher *w)
{
    tl_client *c = w->object.client;

    if (c->inherited) return false;
    client_lock(c);
    const bool held = !w->ended && !c->ending && !is_releasing(w) &&
                      client_now_ms() < deadline_of(w) && session_covers(c, w->token) &&
                      !client_core_session_closing(c->core);

    note_loss_returned(w);
    client_unlock(c);
    return held;
}

/* Under the lock. Returns 0 while the caller should keep waiting. */
static int wait_error(const tl_client *c, unsigned interrupts, uint64_t until_ms)
{
    if (atomic_load(&c->interrupts) != interrupts) return ERR_CANCELLED;
    if (tl_scope_error(scope_current()) != 0) return tl_scope_error(scope_current());
    return client_now_ms() >= until_ms ? ERR_TIMEOUT : 0;
}

int tl_lock_wait(tl_lock_watcher *w, uint32_t wait_ms)
{
    tl_client *c = w->object.client;
    CLIENT_RETAINED(c);
    const unsigned interrupts = w->is_of_loop ? w->interrupts : atomic_load(&c->interrupts);
    const tl_scope *scope = scope_current();
    uint64_t until_ms =
        wait_ms == 0 || wait_ms == TL_FOREVER ? NEVER_MS : client_now_ms() + wait_ms;

    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    if (scope != NULL && scope->deadline_ms < until_ms) until_ms = scope->deadline_ms;
    client_lock(c);
    const char *why = call_cannot_wait(c);
    int code = why == NULL ? 0 : ERR_CONFIG;

    /* A task takes ERR_TIMEOUT for "still the leader", and would spin. */
    if (code == 0 && w->is_of_loop && !w->ended && tl_scope_error(scope) != 0)
        code = ERR_CANCELLED;
    while (code == 0 && !w->ended && !w->is_stopping &&
           (code = wait_error(c, interrupts, until_ms)) == 0) {
        client_wait(c, &c->turned, until_ms);
    }
    if (code == 0 && !w->ended) {
        code = ERR_STOPPING;
        why = "the holder was asked to stop: finish the work and release the grant";
    }
    if (code == 0) code = w->by_shutdown ? ERR_CLOSED : w->code;
    if (code == w->code) note_loss_returned(w);
    client_unlock(c);
    return code == 0 ? 0 : client_fail(code, why);
}

void tl_lock_unwatch(tl_lock_watcher *w)
{
    if (w != NULL) object_close(&w->object);
}
