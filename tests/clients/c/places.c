/* places.c -- writes from each place where a C program does, for tests/cluster/clients/former_holders.py. */
#include <semaphore.h>

#include "driver.h"

struct late_write {
    const char *path;
    sem_t ended;
    int code;
};

static void on_written(void *ctx, const tl_result *r)
{
    struct late_write *w = ctx;

    w->code = r->code;
    sem_post(&w->ended);
}

static void on_timer(void *ctx, const tl_result *r)
{
    struct late_write *w = ctx;

    (void) r;
    (void) tl_set_async(client, w->path, "timer", 5, -1, NULL, on_written, w);
}

static void on_event(void *ctx, const tl_event *e)
{
    struct late_write *w = ctx;

    if (e->kind == TL_EVENT_ARMED)
        (void) tl_set_async(client, w->path, "listener", 8, -1, NULL, on_written, w);
}

static int from_callback(const char *path, bool is_timer)
{
    struct late_write w = { .path = path };
    uint64_t watch = 0;

    sem_init(&w.ended, 0, 0);
    if (is_timer) (void) tl_sleep_async(client, 1, on_timer, &w);
    else (void) tl_watch(client, path, 0, on_event, &w, &watch);
    while (sem_wait(&w.ended) != 0) continue;
    tl_unwatch(client, watch);
    sem_destroy(&w.ended);
    return w.code;
}

static int from_second_client(const char *servers, const char *path, const tl_guard *guard)
{
    tl_client *second;
    int code = tl_connect(&(tl_options){ .servers = servers }, &second);

    if (code == 0) code = tl_set(second, path, "second", 6, -1, guard, NULL);
    tl_close(second);
    return code;
}

static void put_outcome(struct command *m, const char *place, int code)
{
    put_text(&m->out, place);
    put_text(&m->out, code == 0 ? "ok" : tl_error_name(code));
}

/* Takes a path, a grant's key and the servers. Its thread is not the one that acquired the grant. */
int run_write_everywhere(struct command *m)
{
    const char *path = text_of(m, m->args[0]);
    const tl_lock *lock = &grant_find(text_of(m, m->args[1]))->lock;
    const tl_guard guard = { lock->path, lock->token };
    const tl_op op = { .kind = TL_OP_SET, .path = path, .version = -1 };

    msgpack_pack_map(&m->out, 8);
    put_outcome(m, "thread", tl_set(client, path, "thread", 6, -1, NULL, NULL));
    put_outcome(m, "transaction", tl_multi(client, &op, 1, NULL, NULL, NULL));
    put_outcome(m, "recipe", tl_counter_add(client, "/counter", 1, NULL, NULL));
    put_outcome(m, "quota", tl_quota_set(client, path, 100, 0));
    put_outcome(m, "timer", from_callback(path, true));
    put_outcome(m, "listener", from_callback(path, false));
    put_outcome(m, "guard", tl_set(client, path, "guard", 5, -1, &guard, NULL));
    put_outcome(m, "second client",
                from_second_client(text_of(m, m->args[2]), path, &guard));
    return 0;
}
