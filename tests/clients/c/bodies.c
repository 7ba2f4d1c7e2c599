/* bodies.c -- blocks and leader tasks that run until they are told to end. See driver.h. */
#include <stdio.h>

#include "driver.h"

enum { POLL_MS = 3 };

struct body {
    struct command *command;
    struct stream *tells;
    bool has_thrown;
};

static const char *key_of(struct command *m, char key[32])
{
    snprintf(key, 32, "body %lld", (long long) number_of(m->args[0], 0));
    return key;
}

static void emit(const struct body *b, const char *name, uint64_t token)
{
    msgpack_packer *out = event_begin(name, token == 0 ? 2 : 3);

    msgpack_pack_object(out, b->command->args[0]);
    if (token != 0) msgpack_pack_uint64(out, token);
    event_end();
}

/* The first letter of the next `tell`, or 0. The end of the stream counts as "throw". */
static char next_tell(const struct body *b, int64_t wait_ms)
{
    msgpack_sbuffer item = { 0 };
    const int code = stream_next(b->tells, wait_ms, &item);
    const char letter = code != 0 ? 't' : item.size > 2 ? item.data[2] : '\0';

    msgpack_sbuffer_destroy(&item);
    return letter;
}

static void run_body(struct body *b, uint64_t token, tl_lock_watcher *watcher)
{
    bool is_interrupted = false;
    char told = '\0';

    emit(b, "entered", token);
    while (told != 'r' && told != 't') {
        const int code = is_interrupted ? TL_TIMEOUT : tl_lock_wait(watcher, POLL_MS);

        if (code != TL_TIMEOUT && code != 0) emit(b, "interrupted", 0);
        is_interrupted |= code != TL_TIMEOUT;
        told = next_tell(b, is_interrupted ? 1000 : 0);
        if (told == 'c') tl_shutdown(client);
        if (told == 'c') emit(b, "closed", 0);
    }
    b->has_thrown = told == 't';
}

static int fail(struct command *m, const char *name)
{
    m->own_error = name;
    return TL_REFUSED;
}

int run_block(struct command *m)
{
    char key[32];
    struct body b = { m, stream_add(key_of(m, key)), false };
    struct grant *g = grant_find(text_of(m, m->args[1]));

    tl_scope_use(NULL);
    if (g->released || !tl_lock_held(g->watcher)) {
        (void) grant_release(g);
        return fail(m, "lock_lost");
    }
    run_body(&b, g->lock.token, g->watcher);
    const bool was_held = g->released || tl_lock_held(g->watcher);

    /* From here on, another block may find the grant lost and release it. */
    emit(&b, "left", 0);
    const int code = grant_release(g);

    if (b.has_thrown) return fail(m, "thrown");
    if (!was_held || code == TL_NO_NODE || code == TL_SESSION_EXPIRED ||
        code == TL_CLOSED) {
        return fail(m, "lock_lost");
    }
    return code;
}

/* The table's grant outlives the task, so it gets a watcher of its own. */
static bool lead(void *ctx, const tl_lock *term, tl_lock_watcher *watcher)
{
    struct body *b = ctx;
    struct grant g = { .lock = *term, .release = tl_resign };

    if (tl_lock_watch(client, term, NULL, NULL, &g.watcher) == 0) {
        grant_add(text_of(b->command, b->command->args[1]), &g);
    }
    run_body(b, term->token, watcher);
    emit(b, "left", 0);
    b->has_thrown &= tl_lock_held(watcher);
    return !b->has_thrown;
}

int run_loop(struct command *m)
{
    char key[32];
    struct body b = { m, stream_add(key_of(m, key)), false };
    const int code = tl_while_leading(client, text_of(m, m->args[1]), "", lead, &b);

    return b.has_thrown ? fail(m, "thrown") : code;
}

int run_tell(struct command *m)
{
    char key[32];

    (void) item_begin(stream_find(key_of(m, key)), text_of(m, m->args[1]), 1);
    item_end();
    return 0;
}

static void shut_down(void *ctx, int code)
{
    (void) ctx;
    (void) code;
    tl_shutdown(client);
}

/* The client is freed by the next `connect`. */
int run_close(struct command *m)
{
    struct grant *g = grant_find(text_of(m, m->args[0]));
    tl_lock_watcher *watcher;

    if (client == NULL) return 0;
    if (g != NULL &&
        tl_lock_watch_all(client, g->count > 0 ? g->all : &g->lock,
                          g->count > 0 ? g->count : 1, 0, shut_down, NULL, &watcher) == 0) {
        if (tl_lock_wait(g->watcher, 0) == TL_CANCELLED) return TL_CANCELLED;
    }
    tl_shutdown(client);
    return 0;
}
