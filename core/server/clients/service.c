#include "core/server/clients/service.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_descriptors.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/conn_io.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/handover.h"
#include "core/server/clients/listing_pages.h"
#include "core/server/clients/mirror_leases.h"
#include "core/server/clients/query_queue.h"
#include "core/server/clients/user_load.h"
#include "core/server/clients/watches.h"
#include "core/server/net/clock.h"
#include "core/server/net/listener.h"

enum { SWEEP_MS = 1000 };
#define ADMIN_SOCKET "admin.sock"

/* --- what the driver tells --- */

static void on_answer(void *ctx, uint64_t tag, int code, struct bytes result)
{
    dispatch_answer(ctx, tag, code, result);
}

static void on_ready(void *ctx, uint64_t tag, int code)
{
    dispatch_ready(ctx, tag, code);
}

static void on_txn(void *ctx, const struct txn *t, uint64_t zxid)
{
    struct service *s = ctx;

    if (feed_listens(&s->feed)) /* no watch exists yet while the log is replayed */
        s->shares.applied_cost += driver_queries(s->driver)->machine->cost;
    s->shares.is_repeating = (t->flags & TXN_REPEATED) != 0;
    attached_txn(s, t);
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        const struct protocol_listener *listener = &s->protocol_listeners[i];

        if (listener->wire->txn != NULL) listener->wire->txn(s, listener->all, t);
    }
    user_loads_note_write(s, t->by);
    acl_watches_review(s, t->ops, zxid);
    feed_txn(&s->feed, t, zxid);
    audit_log_txn(s, t, zxid);
}

static void on_applied(void *ctx, uint64_t slot)
{
    struct service *s = ctx;

    feed_applied(&s->feed, slot);
}

static void on_recalled(void *ctx, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last)
{
    struct service *s = ctx;

    feed_recalled(&s->feed, slot, zxid_first, zxid_last);
}

static void on_attached(void *ctx, uint64_t session, uint64_t zxid)
{
    attached_elsewhere(ctx, session, zxid);
}

static void announce(struct service *s)
{
    struct reader r = reader_of(buf_bytes(&s->announced));

    while (reader_left(&r) > 0) {
        const uint64_t session = read_u64(&r), zxid = read_u64(&r);
        driver_attached(s->driver, session, zxid);
    }
    buf_clear(&s->announced);
}

/* The last turn that resumed a connection of this user. Connections without a user count as one. */
static uint64_t *resumed_turn_of(struct conn *c)
{
    return c->load.user == NULL ? &c->service->loads.resumed_turn : &c->load.user->resumed_turn;
}

static void wake_resume(struct conn *c)
{
    *resumed_turn_of(c) = c->service->shares.turn;
    conn_resume(c);
}

/* Users take turns, however many connections they have. */
static void wakes_put_served_last(struct list *waiting)
{
    struct list served;

    list_init(&served);
    LIST_EACH_SAFE(at, after, waiting)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, wake);

        if (*resumed_turn_of(c) != c->service->shares.turn) continue;
        list_remove(at);
        list_push(&served, at);
    }
    list_splice(waiting, &served);
}

/* Resuming a connection can close others, which leaves them in the list until the next iteration. */
static void wakes_resume_modest(struct list *due)
{
    LIST_EACH_SAFE(at, after, due)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, wake);

        if (c->closing || !load_is_modest(c)) continue;
        list_remove(&c->wake);
        wake_resume(c);
    }
}

static void wakes_resume(struct service *s)
{
    struct list due, passed;

    list_init(&due); /* what is woken meanwhile is looked at in the next round */
    list_init(&passed);
    list_splice(&due, &s->wakes);
    shares_make_room(&s->shares);
    while (!list_empty(&due) && !shares_are_over(&s->shares, false)) {
        struct conn *c = LIST_FIRST(&due, struct conn, wake);
        list_remove(&c->wake);
        if (c->closing) continue;
        if (load_is_tired(c) && !c->doomed) list_push(&passed, &c->wake);
        else wake_resume(c);
    }
    wakes_resume_modest(&due);
    list_splice(&passed, &due); /* who was not looked at comes first in the next turn */
    if (!list_empty(&s->loads.ledger.all)) wakes_put_served_last(&passed);
    list_splice(&passed, &s->wakes);
    list_splice(&s->wakes, &passed);
}

/* libuv's clock, because the simulator replaces libuv. */
static uint64_t budget_now_us(void)
{
    return uv_hrtime() / 1000;
}

static struct time_budget budget_of(uint64_t limit_us)
{
    return (struct time_budget){ .now_us = budget_now_us, .limit_us = limit_us };
}

/* Work that has waited since `since_ms` also gets a quarter of that time, or long iterations would starve it. */
static struct time_budget late_budget_of(const struct service *s, uint64_t limit_us, uint64_t since_ms)
{
    const uint64_t share_us = (uv_now(s->loop) - since_ms) * 1000 / 4;

    return budget_of(limit_us + (share_us < BUDGET_LATE_US ? share_us : BUDGET_LATE_US));
}

/* A connection goes on with its later messages, which may be expensive. */
static void opens_resume(struct service *s)
{
    struct time_budget budget = budget_of(BUDGET_READS_US);
    struct open_waiter *waiter;

    while (time_budget_take(&budget) && (waiter = open_queue_release(&s->opens)) != NULL) {
        conn_resume(CONTAINER_OF(waiter, struct conn, opening));
        time_budget_end_batch(&budget);
    }
}

static void on_turn(void *ctx)
{
    struct service *s = ctx;

    auth_turn(s);
    leases_turn(s);
    listings_turn(s);
    if (s->announced.len > 0) announce(s);

    /* Queries can spend their user's whole share, so they do not always go first. */
    if (s->shares.turn % 2 == 0) query_queue_turn(s);
    user_loads_turn(s, conn_resume);
    wakes_resume(s);
    if (s->shares.turn % 2 == 1) query_queue_turn(s);
    opens_resume(s);
    watches_turn(s);
    audit_log_turn(s);
    handover_turn(s);
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        const struct protocol_listener *protocol_listener = &s->protocol_listeners[i];
        if (protocol_listener->wire->turn != NULL) protocol_listener->wire->turn(s, protocol_listener->all);
    }
}

static bool on_again(void *ctx)
{
    struct service *s = ctx;

    return !list_empty(&s->wakes) || audit_log_again(s) || feed_again(&s->feed) || query_queue_again(s) ||
           user_loads_again(s) || leases_again(s);
}

static bool on_listens(void *ctx)
{
    const struct service *s = ctx;

    return feed_listens(&s->feed);
}

/* Written output makes room for what waited for it. Jobs need no room for input, which may be
 * waiting for them. */
static void on_flushed(struct out *o, int code)
{
    struct conn *c = CONTAINER_OF(o, struct conn, out);
    const bool has_jobs = !list_empty(&c->confirmed) || !list_empty(&c->queued);

    pulse_check(&c->service->pulse);
    conn_flushed(c);
    watches_written(c);
    if (code != 0) {
        conn_close(c);
    } else if ((has_jobs && out_queued(o) < CONN_OUT_AIM) || (!c->reading && conn_has_room(c))) {
        conn_wake(c);
    }
}

static void on_backlog(uv_idle_t *idle);

static void backlog_wake(struct service *s)
{
    if (!uv_is_closing((uv_handle_t *) &s->backlog)) uv_idle_start(&s->backlog, on_backlog);
}

static void on_flush(void *ctx)
{
    struct service *s = ctx;
    struct time_budget responses = budget_of(BUDGET_RESPONSES_US);
    struct time_budget notifications = late_budget_of(
        s, BUDGET_NOTIFICATIONS_US, s->deferred_ms != 0 ? s->deferred_ms : uv_now(s->loop));

    out_queue_flush(&s->dirties, &responses, on_flushed);
    s->is_flush_behind = !out_queue_is_empty(&s->dirties);
    out_queue_flush(&s->deferred, &notifications, on_flushed);
    s->deferred_ms = out_queue_is_empty(&s->deferred) ? 0 : uv_now(s->loop);
    if (!out_queue_is_empty(&s->dirties) || !out_queue_is_empty(&s->deferred) ||
        !list_empty(&s->opens.waiting))
        backlog_wake(s);
    for (uint32_t i = 0; i < s->entrances_count; i++) time_budget_reset(&s->entrances[i].accepts);
    read_budget_next_iteration(&s->reads);
    open_queue_next_iteration(&s->opens);
    shares_next_turn(&s->shares);
    s->now_us = 0;
}

static void on_installing(void *ctx, bool installing)
{
    struct service *s = ctx;

    s->installing = installing;
    if (installing) service_part(s);
}

static void on_installed(void *ctx)
{
    struct service *s = ctx;

    s->installs++;
    LIST_EACH_SAFE(at, after, &s->conns)
    {
        conn_close(CONTAINER_OF(at, struct conn, member));
    }
    feed_jump(&s->feed);
}

struct driver_clients service_clients(struct service *s)
{
    return (struct driver_clients){ .ctx = s,
                                    .answer = on_answer,
                                    .ready = on_ready,
                                    .txn = on_txn,
                                    .applied = on_applied,
                                    .recalled = on_recalled,
                                    .attached = on_attached,
                                    .installing = on_installing,
                                    .installed = on_installed,
                                    .turn = on_turn,
                                    .again = on_again,
                                    .flush = on_flush,
                                    .listens = on_listens,
                                    .pulse = &s->pulse };
}

/* --- the listener --- */

static void on_connection(uv_stream_t *listener, int status)
{
    struct entrance *e = listener->data;

    if (status != 0) return;
    e->paused = !time_budget_take(&e->accepts);
    if (e->paused) {
        backlog_wake(e->service);
    } else {
        conn_accept(e);
    }
}

/* The sweep renews sessions. */
static void sweep_continue(struct service *s)
{
    const uint64_t now_ms = uv_now(s->loop);
    struct time_budget budget = late_budget_of(s, BUDGET_SWEEP_US, s->swept_ms);

    s->swept_ms = now_ms;
    while (s->sweep_next != &s->conns && !watches_reviews_are_spent(s) &&
           time_budget_take(&budget)) {
        struct conn *c = CONTAINER_OF(s->sweep_next, struct conn, member);

        s->sweep_next = c->member.next;
        if (!c->closing) conn_sweep(c, now_ms);
        if (!c->closing) watches_sweep(c, now_ms);
        if (c->wire->sweep != NULL && s->driver != NULL && conn_hears(c)) c->wire->sweep(c);
    }
}

/* Runs at the start of an iteration. Output and opens continue later in the iteration, and
 * on_flush() restarts this handle if some of them are still left. */
static void on_backlog(uv_idle_t *idle)
{
    struct service *s = idle->data;

    for (uint32_t i = 0; i < s->entrances_count; i++) {
        struct entrance *e = &s->entrances[i];

        if (e->paused) conn_accept(e);
        e->paused = false;
    }
    sweep_continue(s);
    if (s->sweep_next == &s->conns) uv_idle_stop(idle);
}

static void on_sweep(uv_timer_t *timer)
{
    struct service *s = timer->data;

    if (s->sweep_next == &s->conns) {
        s->sweep_next = s->conns.next;
        s->swept_ms = uv_now(s->loop);
    }
    sweep_continue(s);
    if (s->sweep_next != &s->conns) backlog_wake(s);
    user_loads_sweep(s);
}

static struct protocol_listener *protocol_listener_of(struct service *s, const struct client_protocol *wire)
{
    struct protocol_listener *protocol_listener = s->protocol_listeners;

    while (protocol_listener->wire != NULL && protocol_listener->wire != wire) protocol_listener++;
    if (protocol_listener->wire == wire) return protocol_listener;
    *protocol_listener = (struct protocol_listener){ .wire = wire,
                               .all = mem_zalloc(wire->service_bytes + 1),
                               .answers = mem_zalloc((wire->methods_count + 1) * CODES_MAX *
                                                     sizeof protocol_listener->answers[0]) };
    if (wire->open != NULL) wire->open(s, protocol_listener->all);
    return protocol_listener;
}

static struct entrance *entrance_new(struct service *s, const struct client_protocol *wire)
{
    CHECK(s->entrances_count < ENTRANCES_MAX);
    struct entrance *e = &s->entrances[s->entrances_count++];
    e->service = s;
    e->accepts = budget_of(BUDGET_ACCEPTS_US);
    e->protocol_listener = protocol_listener_of(s, wire);
    return e;
}

int service_open(struct service *s, const struct client_protocol *wire, struct address *address,
                 char *why, size_t why_size)
{
    struct entrance *e = entrance_new(s, wire);
    int code = listener_open(s->loop, &e->tcp, address, on_connection, why, why_size);

    e->stream.data = e;
    return code;
}

int service_open_path(struct service *s, const struct client_protocol *wire, char *why,
                      size_t why_size)
{
    struct entrance *e = entrance_new(s, wire);
    int code = listener_open_path(s->loop, &e->pipe, s->config->client_path,
                                  s->config->client_mode, on_connection, why, why_size);

    e->stream.data = e;
    return code;
}

void service_open_admin(struct service *s, const struct client_protocol *wire, const char *folder)
{
    enum { OWNER_ALONE = 0600 };
    char path[LISTENER_PATH_MAX], why[256] = "the path is too long for a socket";
    const int len = snprintf(path, sizeof path, "%s/" ADMIN_SOCKET, folder);

    if (len > 0 && (size_t) len < sizeof path) {
        struct entrance *e = entrance_new(s, wire);

        e->stream.data = e;
        if (listener_open_path(s->loop, &e->pipe, path, OWNER_ALONE, on_connection, why,
                               sizeof why) == 0) {
            return;
        }
    }
    log_line(LOG_WARN, "clients",
             "msg=\"cannot create the admin socket in the data directory\" "
             "path=\"%s/" ADMIN_SOCKET "\" why=\"%s\"",
             folder, why);
}

/* --- start and end --- */

static void on_conn_close(struct conn *c)
{
    dispatch_abandon(c);
    watches_forget(c);
    leases_disconnect(c);
    listings_forget(c);
    attached_forget(c);
    load_assign(c, NULL);
    admission_leave(c);
}

static uint64_t scheduler_clock_us(void *ctx)
{
    (void) ctx;
    return uv_hrtime() / 1000; /* libuv's clock, because the simulator replaces libuv */
}

static void on_paused(void *ctx, void *user)
{
    struct service *s = ctx;

    share_hit(&s->user_shares, user, SHARE_WORK, NULL);
}

void service_init(struct service *s, uv_loop_t *loop, const struct config *config)
{
    *s = (struct service){ .loop = loop, .config = config,
                           .conns_max = os_descriptor_shares().connections };
    s->scheduler = scheduler_new(&(struct scheduler_config){
        .ctx = s,
        .now_us = scheduler_clock_us,
        .work_percent = &s->user_shares.max[SHARE_WORK],
        .paused = on_paused });
    s->on_conn_close = on_conn_close;
    s->pulse.now_us = budget_now_us;
    s->shares.turn = 1; /* a zeroed share or pool belongs to no turn */
    list_init(&s->conns);
    list_init(&s->wakes);
    out_queue_init(&s->dirties, OUT_DIRTY);
    out_queue_init(&s->deferred, OUT_DEFERRED);
    list_init(&s->queries);
    s->sweep_next = &s->conns;
    s->reads = (struct read_budget){ .time = budget_of(BUDGET_READS_US), .round = 1 };
    open_queue_init(&s->opens);
    admission_init(&s->admission);
    user_loads_init(s);
    jobs_init(&s->jobs);
    watches_init(s);
    s->denials.seed = s->feed.watches.seed;
    s->read_buffer = mem_alloc(SERVICE_READ_BYTES);
    CHECK(uv_timer_init(loop, &s->sweep) == 0);
    CHECK(uv_idle_init(loop, &s->backlog) == 0);
    s->sweep.data = s->backlog.data = s;
    uv_timer_start(&s->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
}

void service_start(struct service *s, struct driver *driver)
{
    s->driver = driver;
    s->started_ms = uv_now(s->loop);
}

void service_stop(struct service *s)
{
    s->stopping = true;
    while (s->entrances_count > 0) {
        uv_close((uv_handle_t *) &s->entrances[--s->entrances_count].stream, NULL);
    }
}

bool service_idle(const struct service *s)
{
    LIST_EACH(at, &s->conns)
    {
        const struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->reads + c->writes > 0 || out_queued(&c->out) > 0) return false;
    }
    return true;
}

void service_part(struct service *s)
{
    LIST_EACH_SAFE(at, after, &s->conns)
    {
        conn_part(CONTAINER_OF(at, struct conn, member));
    }
}

void service_close(struct service *s)
{
    service_stop(s);
    uv_close((uv_handle_t *) &s->sweep, NULL);
    uv_close((uv_handle_t *) &s->backlog, NULL);
    LIST_EACH_SAFE(at, after, &s->conns)
    {
        conn_close(CONTAINER_OF(at, struct conn, member));
    }
}

void service_fini(struct service *s)
{
    CHECK(s->conns_count == 0);
    jobs_fini(&s->jobs);
    feed_fini(&s->feed);
    admission_fini(&s->admission);
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        const struct protocol_listener *protocol_listener = &s->protocol_listeners[i];
        if (protocol_listener->wire->close != NULL) protocol_listener->wire->close(protocol_listener->all);
        free(protocol_listener->all);
        free(protocol_listener->answers);
    }
    user_loads_fini(s); /* the protocols' shared values count in it */
    buf_fini(&s->page);
    buf_fini(&s->chosen);
    buf_fini(&s->verdicts);
    buf_fini(&s->early);
    buf_fini(&s->announced);
    table_fini(&s->attached.sessions);
    free(s->read_buffer);
    scheduler_free(s->scheduler);
}
