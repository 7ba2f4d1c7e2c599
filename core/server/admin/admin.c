#include "core/history/store.h"
#include "core/server/admin/admin.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/log.h"
#include "core/server/admin/login.h"
#include "core/server/admin/metrics.h"
#include "core/server/admin/note_kinds.h"
#include "core/server/admin/page.h"
#include "core/server/admin/queues.h"
#include "core/server/admin/http_conn.h"
#include "core/server/clients/http/guard.h"
#include "core/server/loop/stats.h"
#include "core/server/peers/notes.h"
#include "core/server/peers/stats.h"

enum {
    /* The timer interval while connections are open. Each tick retries the requests that
     * wait for a linearizable read, which takes about this long. */
    LOOK_MS = 20,
    /* The minimum time between the linearizable reads that health probes start. */
    ASK_MS = 100,
    /* The maximum time to wait for the data that a response needs. Health probes time out after
     * one second. A fetch can take two round trips to other servers. */
    WAITS_MS = 700,
    FETCH_WAITS_MS = 2000,
    SLICE_NS = ADMIN_SLICE_MS * 1000000,
    DEBT_NS_MAX = 20 * SLICE_NS,
};

/* --- responses --- */

struct health admin_health(const struct admin *a)
{
    struct health h = { .stopping = a->stopping };

    if (a->driver == NULL) return h;
    const struct replica_status r = driver_status(a->driver);
    const struct driver_age age = driver_age(a->driver);
    h.joined = driver_founding(a->driver) != 0;
    if (!h.joined) peers_missing(driver_peers(a->driver), h.waits_for, sizeof h.waits_for);
    h.copies = r.installing;
    h.leads = r.serving;
    h.leader_known = r.leader != 0;
    h.leaderless_ms = age.leaderless_ms;
    h.lag_ms = age.lag_ms;
    h.lag_slots = r.chosen > r.applied ? r.chosen - r.applied : 0;
    h.differs = driver_differs(a->driver);
    h.disk_full = driver_stats(a->driver).disk_full;
    return h;
}

static bool is_path(const struct http_request *r, const char *path)
{
    return bytes_equal(r->path, bytes_str(path));
}

static enum health_asks asks_of(const struct http_request *r)
{
    if (http_asks(r, "reads=any")) return HEALTH_ANY;
    return http_asks(r, "writes") ? HEALTH_WRITES : HEALTH_STRONG;
}

/* Starts a linearizable read, only so that the replica measures how stale its state is. The
 * result is ignored. */
static void ask_for_a_read(struct admin *a)
{
    const uint64_t now_ms = uv_now(a->loop);

    if (now_ms - a->asked_ms < ASK_MS) return;
    a->asked_ms = now_ms;
    (void) driver_read(a->driver, 0, 0);
}

/* Starts refreshing the system statistics for a metrics request. Returns true once the request
 * can be answered. */
static bool has_looked(struct admin *a)
{
    if (a->looked) return !a->system.busy;
    a->looked = system_look(a->loop, &a->system);
    return !a->looked;
}

static bool has_read(struct admin *a)
{
    const struct health h = admin_health(a);

    if (!health_is_vague(&h)) return true;
    ask_for_a_read(a);
    return false;
}

static bool is_api(const struct http_request *r)
{
    return r->path.len > 5 && bytes_begin_with(r->path, BYTES_LIT("/api/"));
}

bool admin_slice_is_spent(const struct admin *a)
{
    return a->spent_ns >= SLICE_NS;
}

bool admin_is_busy(const struct admin *a, const struct http_request *r, bool was_served)
{
    const bool is_probe =
        is_path(r, "/livez") || is_path(r, "/readyz") || is_path(r, "/leader");

    return (was_served || !is_probe) && admin_slice_is_spent(a);
}

/* Probes are served regardless, so they must not add to a debt. A paused process must not either. */
void admin_spend(struct admin *a, uint64_t ns)
{
    if (a->spent_ns < SLICE_NS) a->spent_ns += ns < DEBT_NS_MAX ? ns : DEBT_NS_MAX;
}

void admin_pay_slice(struct admin *a)
{
    a->spent_ns -= a->spent_ns < SLICE_NS ? a->spent_ns : SLICE_NS;
}

static bool has_fetched(struct http_conn *v, const struct http_request *r)
{
    const struct login login = login_check(v, r);

    return login.status != 200 || api_fetch_advance(&v->fetch, v->admin, r, &login);
}

uint64_t admin_waits_ms(const struct http_request *r)
{
    return is_api(r) && !is_path(r, "/api/cluster") ? FETCH_WAITS_MS : WAITS_MS;
}

bool admin_answers(struct http_conn *v, const struct http_request *r)
{
    struct admin *a = v->admin;
    const bool cluster = is_path(r, "/api/cluster");
    const bool ready = is_path(r, "/readyz") && asks_of(r) != HEALTH_ANY;

    if (a->driver == NULL) return true;
    const bool read = (!cluster && !ready && !is_path(r, "/leader")) || has_read(a);
    const bool looked = (!cluster && !is_path(r, "/metrics")) || has_looked(a);
    return read && looked && (!is_api(r) || has_fetched(v, r));
}

static void answer_line(struct http_reply *reply, int status, const char *line)
{
    reply->status = status;
    buf_put_bytes_raw(&reply->body, bytes_str(line));
    buf_put_u8(&reply->body, '\n');
}

static void answer_ready(struct admin *a, const struct http_request *r,
                         struct http_reply *reply)
{
    const struct health h = admin_health(a);
    char line[HEALTH_LINE_MAX];
    const int status =
        is_path(r, "/leader") ? health_leads(&h, line) : health_ready(&h, asks_of(r), line);

    if (http_asks(r, "verbose")) health_list(&h, &reply->body);
    answer_line(reply, status, line);
}

static void answer_metrics(struct http_conn *v, const struct http_request *r,
                           struct http_reply *reply)
{
    const struct login login = login_check_optional(v, r);

    v->admin->looked = false;
    if (r->authorization.ptr != NULL) login_audit(v, r, &login);
    if (login.status != 200) {
        answer_line(reply, login.status, login.why);
        return;
    }
    const struct recipe_viewer viewer = login_viewer(v->admin, &login);

    reply->type = "text/plain; version=0.0.4; charset=utf-8";
    metrics_write(&reply->body, v->admin, &viewer);
}

/* Serves the admin page or an API route. A 401 response also includes the page, so that the
 * browser can show the login form. This is safe because the page itself contains no data. */
static void answer_inside(struct http_conn *v, const struct http_request *r,
                          struct http_reply *reply)
{
    const struct login login = login_check(v, r);

    login_audit(v, r, &login);
    if (login.status == 403) {
        answer_line(reply, login.status, login.why);
    } else if (is_path(r, "/")) {
        page_answer(reply);
        reply->status = login.status;
    } else {
        reply->type = "application/json";
        reply->status = api_fetch_answer(&v->fetch, v->admin, r, &login, &reply->body);
        v->admin->looked = false;
    }
}

void admin_answer(struct http_conn *v, const struct http_request *r,
                  struct http_reply *reply)
{
    struct admin *a = v->admin;

    if (!http_is_own_host(a->config, r->host)) {
        answer_line(reply, 421, HTTP_WRONG_HOST);
    } else if (is_path(r, "/livez") || is_path(r, "*")) {
        answer_line(reply, 200, "ok");
    } else if (a->driver == NULL) {
        answer_line(reply, 503,
                    "the server is starting and is still loading its data from disk");
    } else if (is_path(r, "/readyz") || is_path(r, "/leader")) {
        answer_ready(a, r, reply);
    } else if (is_path(r, "/metrics")) {
        answer_metrics(v, r, reply);
    } else if (is_path(r, "/") || is_api(r)) {
        answer_inside(v, r, reply);
    } else {
        answer_line(
            reply, 404,
            "not found; the endpoints are /livez, /readyz, /leader, /metrics, /v1/ and / "
            "(the admin page)");
    }
}

/* --- connections --- */

static void on_tick(uv_timer_t *timer)
{
    struct admin *a = timer->data;

    LIST_EACH_SAFE(at, after, &a->http_conns)
    {
        http_conn_tick(CONTAINER_OF(at, struct http_conn, member), uv_now(a->loop));
    }
    if (list_empty(&a->http_conns)) {
        if (a->spent_ns == 0) uv_timer_stop(&a->timer);
        return;
    }
    struct list *first = a->http_conns.next; /* connections take turns at the time budget */

    list_remove(first);
    list_push(&a->http_conns, first);
}

/* Only here is time paid off, so waiting requests go before new ones, and clients get the rest. */
static void on_timer(uv_timer_t *timer)
{
    admin_pay_slice(timer->data);
    on_tick(timer);
}

static void start_timer(struct admin *a)
{
    if (!uv_is_active((uv_handle_t *) &a->timer))
        uv_timer_start(&a->timer, on_timer, LOOK_MS, LOOK_MS);
}

static void on_connection(uv_stream_t *listener, int status)
{
    struct admin *a = listener->data;
    struct accept_budget *accepts =
        listener->type == UV_TCP ? &a->accepts : &a->path_accepts;

    if (status != 0 || !accept_budget_take(accepts, listener)) return;
    http_conn_accept(a, listener);
    start_timer(a);
}

static void adopt(void *ctx, const struct http_socket *socket)
{
    http_conn_adopt(ctx, socket);
    start_timer(ctx);
}

static void on_sleeps(uv_prepare_t *prepare)
{
    struct admin *a = prepare->data;

    a->iteration++;
    accept_budget_renew(&a->accepts, on_connection);
    accept_budget_renew(&a->path_accepts, on_connection);
    http_conn_flush_all(a);
}

static void on_looked(struct system_look *look)
{
    struct admin *a = CONTAINER_OF(look, struct admin, system);

    if (!uv_is_closing((uv_handle_t *) &a->timer)) on_tick(&a->timer);
}

/* --- other servers --- */

static void on_report_due(uv_timer_t *timer)
{
    const struct admin *a = timer->data;

    cluster_health_send(&a->cluster);
}

static void on_note(void *ctx, uint32_t from, struct bytes note)
{
    struct admin *a = ctx;

    if (note.len == 0) return;
    const struct bytes body = bytes_of(note.ptr + 1, note.len - 1);

    if (note.ptr[0] == NOTE_HEALTH) cluster_health_receive(&a->cluster, from, body);
    if (note.ptr[0] == NOTE_AUTHORS && a->service->history != NULL)
        history_add_authors(a->service->history, from, body);
    if (note.ptr[0] == NOTE_FIND_SESSIONS) session_lookup_respond(a->service, from, body);
    if (note.ptr[0] == NOTE_API_REQUEST) {
        api_fetch_respond(a, from, body);
        start_timer(a);
    }
    LIST_EACH(at, &a->http_conns)
    {
        struct api_fetch *f = &CONTAINER_OF(at, struct http_conn, member)->fetch;

        if (note.ptr[0] == NOTE_API_RESPONSE) api_fetch_receive(f, from, body);
        if (note.ptr[0] == NOTE_FOUND_SESSIONS)
            session_lookup_receive(&f->lookup, from, body);
    }
}

/* --- start and end --- */

void admin_init(struct admin *a, uv_loop_t *loop, const struct config *config,
                struct service *service)
{
    *a = (struct admin){ .loop = loop, .config = config, .service = service };
    list_init(&a->http_conns);
    list_init(&a->dirties);
    CHECK(uv_timer_init(loop, &a->timer) == 0);
    CHECK(uv_timer_init(loop, &a->reports) == 0);
    CHECK(uv_prepare_init(loop, &a->sleeps) == 0);
    a->timer.data = a->reports.data = a->sleeps.data = a;
    a->cluster.service = service;
    a->system.done = on_looked;
    /* libuv runs prepare handles in the reverse of the order in which they were started.
     * This handle is started first, so that it runs last before the loop sleeps. */
    uv_prepare_start(&a->sleeps, on_sleeps);
}

/* If the default port is in use, the server logs a warning and runs without an admin port. */
static int listen_tcp(struct admin *a, char *why, size_t why_size)
{
    struct address at = a->config->admin;

    if (!address_given(&at)) return 0;
    a->listening = true;
    const int code =
        listener_open(a->loop, &a->listener, &at, on_connection, why, why_size);
    a->listener.data = a;
    if (code == 0 || a->config->admin_given) return code;
    log_line(LOG_INFO, "admin",
             "msg=\"no admin port: %s\" to_do=\"set admin = HOST:PORT to use another "
             "address, or admin = off\"",
             why);
    why[0] = '\0';
    return 0;
}

int admin_listen(struct admin *a, char *why, size_t why_size)
{
    const int code = listen_tcp(a, why, why_size);

    if (code != 0 || a->config->admin_path[0] == '\0') return code;
    a->path_listening = true;
    a->path_listener.data = a;
    return listener_open_path(a->loop, &a->path_listener, a->config->admin_path,
                              a->config->client_mode, on_connection, why, why_size);
}

void admin_start(struct admin *a, struct driver *driver, const char *data,
                 const char *state)
{
    a->driver = driver;
    http_api_init(&a->api, a->service, adopt, a);
    a->queues = mem_zalloc(sizeof *a->queues);
    a->system.data = data;
    a->system.state = state;
    peer_notes_listen(driver_peers(driver), on_note, a);
    uv_timer_start(&a->reports, on_report_due, HEALTH_REPORT_MS, HEALTH_REPORT_MS);
}

void admin_stop(struct admin *a)
{
    a->stopping = true;
}

void admin_close(struct admin *a)
{
    if (a->driver != NULL) peer_notes_listen(driver_peers(a->driver), NULL, NULL);
    if (a->queues != NULL) queues_free(a->queues);
    a->driver = NULL;
    a->queues = NULL;
    uv_close((uv_handle_t *) &a->reports, NULL);
    if (a->listening) uv_close((uv_handle_t *) &a->listener, NULL);
    if (a->path_listening) uv_close((uv_handle_t *) &a->path_listener, NULL);
    uv_close((uv_handle_t *) &a->timer, NULL);
    uv_close((uv_handle_t *) &a->sleeps, NULL);
    LIST_EACH_SAFE(at, after, &a->http_conns)
    {
        http_conn_close(CONTAINER_OF(at, struct http_conn, member));
    }
}
