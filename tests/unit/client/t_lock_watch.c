/* t_lock_watch.c -- tl_lock_watch() reports why one lock has ended.
 *
 * Method: two clients of one embedded server. A request's response follows the notifications
 * that precede it, so a read is enough to wait for them. */
#include <stdatomic.h>

#include "core/client/tidelock.h"
#include "tests/lib/tap.h"

struct watched {
    tl_lock lock;
    tl_lock_watcher *watcher;
    atomic_int calls, code;
};

static tl_client *holder, *other;

static void on_end(void *ctx, int code)
{
    struct watched *w = ctx;

    w->code = code;
    w->calls++;
}

static void begin(void)
{
    const tl_options options = { .servers = "local:", .session_timeout_ms = 600000 };

    IS(tl_connect(&options, &holder), TL_OK);
    IS(tl_connect(&options, &other), TL_OK);
}

static void end(void)
{
    tl_close(holder);
    tl_close(other);
}

static void catch_up(void)
{
    tl_stat stat;

    IS(tl_get_stat(holder, "/", &stat), TL_OK);
}

static void acquire(struct watched *w, const char *path)
{
    const tl_call_options options = { .size = sizeof options, .reentrant = true };

    IS(tl_lock_acquire_as(holder, path, 0, &options, &w->lock), TL_OK);
    IS(tl_lock_watch(holder, &w->lock, on_end, w, &w->watcher), TL_OK);
    catch_up();
}

static void a_deleted_lock_is_reported_once_and_other_locks_stay_held(void)
{
    struct watched a = { 0 }, b = { 0 };

    begin();
    acquire(&a, "/a");
    acquire(&b, "/b");
    IS(tl_delete(other, a.lock.path, -1, NULL), TL_OK);
    catch_up();
    IS(a.code, TL_NO_NODE);
    OK(!tl_lock_held(a.watcher) && tl_lock_held(b.watcher));
    end();
    IS(a.calls, 1);
    IS(b.calls, 1);
    IS(b.code, 0);
}

static void a_reentrant_lock_ends_with_its_last_release(void)
{
    struct watched outer = { 0 }, inner = { 0 };

    begin();
    acquire(&outer, "/a");
    acquire(&inner, "/a");
    tl_lock_unwatch(inner.watcher);
    IS(tl_lock_release(holder, &inner.lock), TL_OK);
    OK(tl_lock_held(outer.watcher));
    IS(tl_lock_release(holder, &outer.lock), TL_OK);
    OK(!tl_lock_held(outer.watcher));
    IS(outer.calls, 1);
    IS(outer.code, 0);
    IS(inner.calls, 0);
    end();
}

static void a_loss_before_the_watch_is_reported(void)
{
    struct watched w = { 0 };

    begin();
    IS(tl_lock_acquire(holder, "/a", 0, &w.lock), TL_OK);
    IS(tl_delete(other, w.lock.path, -1, NULL), TL_OK);
    IS(tl_lock_watch(holder, &w.lock, on_end, &w, &w.watcher), TL_OK);
    catch_up();
    IS(w.code, TL_NO_NODE);
    end();
}

static void close_holder(void *ctx, int code)
{
    on_end(ctx, code);
    tl_close(holder);
}

static void a_callback_may_close_the_client_that_is_being_closed(void)
{
    struct watched w = { 0 };

    begin();
    IS(tl_lock_acquire(holder, "/a", 0, &w.lock), TL_OK);
    IS(tl_lock_watch(holder, &w.lock, close_holder, &w, &w.watcher), TL_OK);
    end();
    IS(w.calls, 1);
}

int main(void)
{
    TEST(a_deleted_lock_is_reported_once_and_other_locks_stay_held);
    TEST(a_reentrant_lock_ends_with_its_last_release);
    TEST(a_loss_before_the_watch_is_reported);
    TEST(a_callback_may_close_the_client_that_is_being_closed);
    return tap_done();
}
