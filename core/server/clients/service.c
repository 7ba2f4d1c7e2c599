#include "core/server/clients/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_descriptors.h"
#include "core/server/clients/acl_reads.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/audit_log.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/conn_flush.h"
#include "core/server/clients/conn_io.h"
#include "core/server/clients/dispatch.h"
#include "core/server/clients/authenticate.h"
#include "core/server/clients/event_acls.h"
#include "core/server/clients/handover.h"
#include "core/server/clients/listing_pages.h"
#include "core/server/clients/mirror_leases.h"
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

    s->is_repeating = (t->flags & TXN_REPEATED) != 0;
    attached_txn(s, t, zxid);
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        const struct protocol_listener *listener = &s->protocol_listeners[i];

        if (listener->wire->txn != NULL) listener->wire->txn(s, listener->all, t);
    }
    user_loads_note_write(s, t->by);
    acl_watches_review(s, t->ops, zxid);
    watches_txn(s, t, zxid);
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

/* For work that becomes possible without an event that could wake its source. */
static void wake_sources(struct service *s)
{
    user_loads_wake(s);
    if (feed_can_reclaim(&s->feed)) scheduler_wake(s->scheduler, &s->reclaiming);
}

static enum step_result reclaim_step(struct work_source *source)
{
    struct feed *feed = &CONTAINER_OF(source, struct service, reclaiming)->feed;

    feed_reclaim(feed);
    return feed_can_reclaim(feed) ? STEP_MORE : STEP_DONE;
}

static void on_turn(void *ctx)
{
    struct service *s = ctx;

    if (!s->has_begun) scheduler_begin(s->scheduler, STAGE_CLIENTS);
    s->has_begun = true;
    s->user_shares.now_ms = uv_now(s->loop);
    auth_turn(s);
    user_loads_report_writers(s);
    wake_sources(s);
    scheduler_run(s->scheduler, STAGE_CLIENTS, NULL, NULL);
    leases_turn(s);
    listings_turn(s);
    if (s->announced.len > 0) announce(s);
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

    wake_sources(s);
    return scheduler_state(s->scheduler, STAGE_CLIENTS) == STAGE_READY || s->announced.len > 0 ||
           audit_log_again(s) || leases_again(s);
}

static bool on_listens(void *ctx)
{
    const struct service *s = ctx;

    return feed_listens(&s->feed);
}

static void on_flush(void *ctx)
{
    struct service *s = ctx;

    conns_flush(s);
    for (uint32_t i = 0; i < s->entrances_count; i++) s->entrances[i].accepts = 0;
    s->iteration++;
    s->has_begun = false;
    s->now_us = s->repeated_bytes = s->event_time.spent_us = 0;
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
                                    .listens = on_listens };
}

/* --- the listener --- */

static void on_connection(uv_stream_t *listener, int status)
{
    struct entrance *e = listener->data;

    if (status != 0) return;
    if (++e->accepts <= ARRIVALS_PER_ITERATION) conn_accept(e);
    else scheduler_wake(e->service->scheduler, &e->source);
}

static enum step_result accept_step(struct work_source *source)
{
    conn_accept(CONTAINER_OF(source, struct entrance, source));
    return STEP_DONE;
}

/* The sweep renews the sessions of ZooKeeper clients, so it is the system's work. */
static enum step_result sweep_step(struct work_source *source)
{
    struct service *s = CONTAINER_OF(source, struct service, sweeping);
    const uint64_t now_ms = uv_now(s->loop);

    for (size_t work = 0; s->sweep_next != &s->conns; work += REQUEST_WORK_BYTES) {
        struct conn *c = CONTAINER_OF(s->sweep_next, struct conn, member);

        if (work >= CLOCK_EVERY_BYTES) return STEP_MORE;
        s->sweep_next = c->member.next;
        if (!c->closing) conn_sweep(c, now_ms);
        if (c->wire->sweep != NULL && conn_hears(c)) c->wire->sweep(c);
        if (!c->closing) watches_sweep(c, now_ms); /* after the renewal: it may end the connection */
    }
    return STEP_DONE;
}

static void on_sweep(uv_timer_t *timer)
{
    struct service *s = timer->data;

    if (s->sweep_next == &s->conns) s->sweep_next = s->conns.next;
    scheduler_wake(s->scheduler, &s->sweeping);
    user_loads_sweep(s);
}

static struct work_source source_of(enum step_result (*step)(struct work_source *source),
                                    uint64_t account_id)
{
    return (struct work_source){ .step = step, .stage = STAGE_CLIENTS, .account_id = account_id };
}

struct protocol_listener *service_protocol(struct service *s, const struct client_protocol *wire)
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
    e->source = source_of(accept_step, ACCOUNT_SYSTEM);
    e->protocol_listener = service_protocol(s, wire);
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

/* Any burst of logins pauses the unauthenticated connections, which needs no action. */
static void on_paused(void *ctx, void *user)
{
    struct service *s = ctx;
    const struct user_usage *usage = user;

    if (strcmp(usage->name, LOAD_UNAUTHENTICATED) != 0)
        share_hit(&s->user_shares, usage, SHARE_WORK, NULL);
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
    s->resume = conn_resume;
    s->iteration = 1;
    s->sweeping = source_of(sweep_step, ACCOUNT_SYSTEM);
    s->reclaiming = source_of(reclaim_step, ACCOUNT_BACKGROUND);
    list_init(&s->conns);
    list_init(&s->history_reads);
    list_init(&s->dirties);
    list_init(&s->deferred);
    s->sweep_next = &s->conns;
    admission_init(&s->admission);
    user_loads_init(s);
    jobs_init(&s->jobs);
    watches_init(s);
    s->denials.seed = s->feed.watches.seed;
    s->read_buffer = mem_alloc(SERVICE_READ_BYTES);
    CHECK(uv_timer_init(loop, &s->sweep) == 0);
    s->sweep.data = s;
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
        struct entrance *e = &s->entrances[--s->entrances_count];

        scheduler_cancel(s->scheduler, &e->source);
        uv_close((uv_handle_t *) &e->stream, NULL);
    }
}

bool service_idle(const struct service *s)
{
    LIST_EACH(at, &s->conns)
    {
        const struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (c->reads + c->writes > 0 || conn_output_bytes(c) > 0) return false;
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
    LIST_EACH_SAFE(at, after, &s->conns)
    {
        conn_close(CONTAINER_OF(at, struct conn, member));
    }
}

void service_fini(struct service *s)
{
    CHECK(s->conns_count == 0);
    scheduler_cancel(s->scheduler, &s->sweeping);
    scheduler_cancel(s->scheduler, &s->reclaiming);
    event_acls_clear(&s->event_acls);
    jobs_fini(&s->jobs);
    feed_fini(&s->feed);
    admission_fini(&s->admission);
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        const struct protocol_listener *protocol_listener = &s->protocol_listeners[i];
        if (protocol_listener->wire->close != NULL) protocol_listener->wire->close(protocol_listener->all);
        free(protocol_listener->all);
        free(protocol_listener->answers);
    }
    user_loads_fini(s);
    buf_fini(&s->page);
    buf_fini(&s->chosen);
    buf_fini(&s->verdicts);
    buf_fini(&s->early);
    buf_fini(&s->announced);
    table_fini(&s->attached.sessions);
    free(s->read_buffer);
    scheduler_free(s->scheduler);
}
