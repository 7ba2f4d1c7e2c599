#include "core/server/admin/api.h"

#include "core/machine/script.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_locks.h"
#include "core/server/admin/queues.h"
#include "core/server/admin/api_maintenance.h"
#include "core/server/admin/api_sessions.h"
#include "core/server/admin/api_tree.h"
#include "core/server/clients/watches.h"
#include "core/server/setup/version.h"
#include "core/server/loop/stats.h"
#include "core/server/net/clock.h"
#include "core/server/peers/stats.h"
#include "lua/host/host.h"

/* --- /api/cluster --- */

static void put_member(struct buf *out, const struct admin *a, const struct member *m,
                       const struct member_sets *sets)
{
    const struct replica_status r = driver_status(a->driver);

    json_item(out);
    json_number(out, "id", m->id);
    json_text(out, "kind", bytes_str(member_kind_name(m->kind)));
    json_text(out, "peer", bytes_str(m->peer));
    json_text(out, "client",
              bytes_str(peers_client_address(driver_peers(a->driver), m->id)));
    json_text(out, "zone", bytes_str(r.placements[m->id - 1].zone));
    json_number(out, "lead_priority", r.placements[m->id - 1].lead_priority);
    json_bool(out, "leads", m->id == r.leader);
    json_bool(out, "self", m->id == a->config->id);
    if (m->id != a->config->id) {
        const struct peer_stats seen = peers_stats(driver_peers(a->driver), m->id);
        json_bool(out, "to", seen.to);
        json_bool(out, "from", seen.from);
    }
    json_bool(out, "responds", (sets->responding & node_bit(m->id)) != 0);
    buf_put_u8(out, '}');
}

static void put_disk(struct buf *out, const struct admin *a)
{
    const struct driver_stats seen = driver_stats(a->driver);

    json_bool(out, "disk_full", seen.disk_full);
    json_bool(out, "state_differs", driver_differs(a->driver));
    json_number(out, "log_bytes", (int64_t) seen.log_bytes);
    json_number(out, "log_since_ms", seen.log_since_ms);
    if (!a->system.known) return;
    json_number(out, "disk_free_bytes", (int64_t) a->system.facts.disk_free_bytes);
    json_number(out, "state_bytes", (int64_t) a->system.facts.state_bytes);
    json_number(out, "memory_bytes", (int64_t) a->system.facts.resident_bytes);
}

static void put_findings(struct buf *out, const struct api_request *q,
                         const struct health *h)
{
    struct findings f = { 0 };

    cluster_health_check(&q->admin->cluster, h, login_may_monitor(q->admin, q->login), &f);
    json_key(out, "findings");
    findings_put_json(&f, out);
    findings_fini(&f);
}

static void put_cluster(struct buf *out, const struct api_request *q)
{
    const struct admin *a = q->admin;
    const struct replica_status r = driver_status(a->driver);
    const struct roster *roster = driver_roster(a->driver);
    const struct health h = admin_health(a);
    char line[HEALTH_LINE_MAX];
    struct member_sets sets;

    cluster_health_members(&a->cluster, &sets);
    if (q->login->who.name[0] != '\0')
        json_text(out, "user", bytes_str(q->login->who.name));
    json_text(out, "cluster", bytes_str(a->config->cluster));
    json_text(out, "version", bytes_str(TIDELOCK_VERSION));
    json_number(out, "id", a->config->id);
    json_number(out, "leader", r.leader);
    json_number(out, "leaderless_ms", (int64_t) h.leaderless_ms);
    json_bool(out, "ready", health_ready(&h, HEALTH_STRONG, line) == 200);
    json_text(out, "ready_why", bytes_str(line));
    json_number(out, "uptime_ms", (int64_t) (uv_now(a->loop) - a->service->started_ms));
    json_number(out, "zxid", (int64_t) r.zxid);
    json_number(out, "level", r.level.number);
    json_number(out, "nodes", (int64_t) driver_tally(a->driver)->nodes);
    json_number(out, "data_bytes", (int64_t) driver_tally(a->driver)->bytes);
    json_number(out, "connections", a->service->conns_count);
    json_number(out, "watches", (int64_t) watch_count(&a->service->feed.watches));
    json_number(out, "tolerates", cluster_health_tolerates(&a->cluster));
    put_findings(out, q, &h);
    put_disk(out, a);
    json_key(out, "members");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < roster->count; i++) put_member(out, a, &roster->at[i], &sets);
    buf_put_u8(out, ']');
}

/* --- /api/leader --- */

static void put_leader(struct buf *out, const struct api_request *q)
{
    const struct admin *a = q->admin;
    const struct replica_status r = driver_status(a->driver);
    const struct roster *roster = driver_roster(a->driver);

    json_number(out, "sessions", (int64_t) r.sessions_leased);
    json_key(out, "members");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < roster->count; i++) {
        const uint32_t id = roster->at[i].id;
        const uint64_t has =
            id == a->config->id ? r.applied : driver_member_chosen(a->driver, id);

        if (has == 0) continue; /* it has not reported to this leader */
        json_item(out);
        json_number(out, "id", id);
        json_number(out, "lag", has < r.chosen ? (int64_t) (r.chosen - has) : 0);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

/* --- /api/recipes --- */

static void put_functions(struct buf *out, const struct api_request *q)
{
    const struct recipe_viewer viewer = login_viewer(q->admin, q->login);
    struct host_stats f;

    json_number(out, "server", q->admin->config->id);
    json_key(out, "functions");
    buf_put_u8(out, '[');
    for (size_t i = 0; host_stats(driver_host(q->admin->driver), i, &f); i++) {
        struct bytes function = f.name;

        if (f.last_error.len > 0 &&
            !viewer_sees_run(&viewer, bytes_cut(&function, '.'), f.error_owner))
            f.last_error = BYTES_LIT(VIEWER_HIDDEN);
        json_item(out);
        json_text(out, "name", f.name);
        json_number(out, "calls", (int64_t) f.calls);
        json_number(out, "runs", (int64_t) f.runs);
        json_number(out, "errors", (int64_t) f.errors);
        json_number(out, "over_budget", (int64_t) f.over_budget);
        json_number(out, "time_us", (int64_t) (f.time_ns / 1000));
        json_number(out, "rests_until_ms", f.rests_until_ms);
        json_number(out, "rejections", (int64_t) f.rejections);
        json_text(out, "last_error", f.last_error);
        json_number(out, "error_ms", f.error_ms);
        json_bool(out, "is_rejection", f.is_rejection);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

/* --- routes --- */

enum {
    NEEDS_MONITOR = 1,
    NEEDS_LEADER = 2,
    TAKES_SERVER = 4 /* ?server=ID replaces the leader */
};

static const struct route {
    const char *path;
    unsigned needs;
    void (*put)(struct buf *out, const struct api_request *q);
} routes[] = {
    /* These two show no more than `tidelock status`, so they do not need `monitor`. */
    { "/api/cluster", 0, put_cluster },
    { "/api/leader", NEEDS_LEADER, put_leader },
    { "/api/holds", NEEDS_MONITOR | NEEDS_LEADER, api_holds },
    { "/api/locks", NEEDS_MONITOR | NEEDS_LEADER, api_locks },
    { "/api/deadlocks", NEEDS_MONITOR | NEEDS_LEADER, api_deadlocks },
    { "/api/queues", NEEDS_MONITOR | NEEDS_LEADER, api_queues },
    { "/api/waiting", NEEDS_MONITOR | NEEDS_LEADER, api_waiting },
    { "/api/recipes", NEEDS_MONITOR | NEEDS_LEADER | TAKES_SERVER, put_functions },
    { "/api/clients", NEEDS_MONITOR, api_clients },
    { "/api/care", NEEDS_MONITOR, api_maintenance },
    { "/api/busy", NEEDS_MONITOR, api_hot_paths },
};

static const struct route *route_of(const struct api_request *q)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (bytes_equal(q->http->path, bytes_str(routes[i].path))) return &routes[i];
    }
    return NULL;
}

static bool is_permitted(const struct route *route, const struct api_request *q)
{
    return (route->needs & NEEDS_MONITOR) == 0 || login_may_monitor(q->admin, q->login);
}

bool api_needs_leader(const struct api_request *q)
{
    const struct route *route = route_of(q);

    return route != NULL && (route->needs & NEEDS_LEADER) != 0 && is_permitted(route, q);
}

uint32_t api_named_server(const struct api_request *q)
{
    const struct route *route = route_of(q);
    uint32_t id = 0;

    if (route == NULL || (route->needs & TAKES_SERVER) == 0) return 0;
    const struct bytes text = http_raw_value(q->http, "server");

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9' || id > NODES_MAX) return 0;
        id = 10 * id + (uint32_t) (text.ptr[i] - '0');
    }
    return id <= NODES_MAX ? id : 0;
}

int api_fail(struct buf *out, int status, const char *error)
{
    json_text(out, "error", bytes_str(error));
    return status;
}

int api_answer(const struct api_request *q, struct buf *body)
{
    const struct route *route = route_of(q);

    buf_put_u8(body, '{');
    /* Times are compared with the clock of the server that reports them. */
    json_number(body, "now_ms", clock_ms(CLOCK_REALTIME));
    if (bytes_equal(q->http->path, BYTES_LIT("/api/tree"))) return api_tree(body, q);
    if (route == NULL) return api_fail(body, 404, "unknown API endpoint");
    if (!is_permitted(route, q))
        return api_fail(body, 403, "this view requires the permission `monitor` on /");
    route->put(body, q);
    return 200;
}
