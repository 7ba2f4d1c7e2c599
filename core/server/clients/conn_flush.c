#include "core/server/clients/conn_flush.h"

#include "core/server/clients/user_load.h"
#include "core/server/clients/watches.h"
#include "core/server/net/counters.h"

/* Connections of one user count together. */
static bool is_fuller(const struct conn *c, const struct conn *other)
{
    const struct user_load *a = c->load.user, *b = other->load.user;

    if (a == b) return c->out_counted > other->out_counted;
    return (a == NULL ? c->out_counted : a->usage.used[SHARE_OUTPUT_BYTES]) >
           (b == NULL ? other->out_counted : b->usage.used[SHARE_OUTPUT_BYTES]);
}

static void close_fullest(struct service *s)
{
    struct conn *fullest = NULL;

    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->closing || c->out_counted == 0) continue;
        if (fullest == NULL || is_fuller(c, fullest)) fullest = c;
    }
    if (fullest != NULL)
        conn_reject(fullest, "the client is not reading the server's responses");
}

void conn_release_buffers(struct conn *c)
{
    out_release_buffers(&c->out);
    tls_accept_release_buffers(&c->tls_accept);
}

/* Written output makes room for what waited for it. Jobs need no room for input, which may be
 * waiting for them. */
static void wake_for_room(struct conn *c)
{
    const bool has_jobs = !list_empty(&c->confirmed) || !list_empty(&c->queued);

    if (c->feed_waits) watches_schedule(c);
    if ((has_jobs && conn_output_bytes(c) < CONN_OUT_AIM) ||
        (!c->reading && conn_has_room(c)))
        conn_wake(c);
}

void conn_flush(struct conn *c)
{
    struct service *s = c->service;
    const bool had_output = out_unflushed(&c->out) > 0 || c->out_counted > 0;
    const int code = out_flush_piece(&c->out);

    counters.sent_bytes += c->out.written - c->sent_counted;
    c->sent_counted = c->out.written;
    conn_count_output(c);
    if (code != 0) conn_close(c);
    if (c->parting_ms != 0) conn_shut_down_if_flushed(c);
    if (s->conns_count > CONNS_KEEPING_BUFFERS) conn_release_buffers(c);
    if (s->out_bytes > SERVICE_OUT_MAX) close_fullest(s);
    if (had_output && out_queued(&c->out) < CONN_OUT_AIM) wake_for_room(c);
}

enum step_result conn_flush_step(struct work_source *source)
{
    conn_flush(CONTAINER_OF(source, struct conn, flush));
    return STEP_DONE;
}

static uint64_t account_of_responses(const struct conn *c)
{
    const bool is_renewal = c->renewed_last && out_unflushed(&c->out) <= LOAD_SMALL_BYTES;

    return is_renewal ? ACCOUNT_SYSTEM : c->work.account_id;
}

static void flush_later(struct conn *c, bool has_responses)
{
    struct scheduler *scheduler = c->service->scheduler;
    const uint64_t account_id =
        has_responses ? account_of_responses(c) : c->feed.account_id;

    list_remove(&c->out.dirty);
    list_remove(&c->out.deferred);
    if (c->closing || (source_has_work(&c->flush) && !has_responses)) return;
    if (c->flush.account_id != account_id) scheduler_cancel(scheduler, &c->flush);
    c->flush.account_id = account_id;
    scheduler_wake(scheduler, &c->flush);
    conn_count_output(c);
}

struct flush_time {
    size_t unclocked_bytes;
    uint64_t began_us; /* the first reading; 0: a few small outputs need none */
    bool is_over;
};

static void flush_one(struct conn *c, struct flush_time *t, bool has_responses)
{
    t->unclocked_bytes += REQUEST_WORK_BYTES + out_unflushed(&c->out);
    if (t->unclocked_bytes >= CLOCK_EVERY_BYTES && !t->is_over) {
        const uint64_t now_us = scheduler_now_us(c->service->scheduler);

        if (t->began_us == 0) t->began_us = now_us;
        t->is_over = now_us - t->began_us >= STAGE_US;
        if (out_unflushed(&c->out) < CLOCK_EVERY_BYTES) t->unclocked_bytes = 0;
    }
    if (t->is_over) flush_later(c, has_responses);
    else conn_flush(c);
}

void conns_flush(struct service *s)
{
    struct flush_time t = { 0 };

    while (!list_empty(&s->dirties) || !list_empty(&s->deferred)) {
        if (list_empty(&s->dirties))
            flush_one(LIST_FIRST(&s->deferred, struct conn, out.deferred), &t, false);
        else flush_one(LIST_FIRST(&s->dirties, struct conn, out.dirty), &t, true);
    }
}
