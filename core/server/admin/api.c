#include "core/server/admin/api.h"

#include "core/machine/script.h"
#include "core/kv/pause.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_maintenance.h"
#include "core/server/admin/api_sessions.h"
#include "core/server/clients/watches.h"
#include "core/server/setup/version.h"
#include "core/server/loop/stats.h"
#include "core/server/net/clock.h"
#include "core/server/peers/stats.h"
#include "core/tree/node.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "lua/host/host.h"

enum { CHILDREN_PAGE = 200, CHILDREN_SKIPPED_MAX = 2000, DATA_SHOWN_MAX = 4096 };
enum {
    /* A page of results ends once it has loaded this many bytes of node data. The last child
     * can exceed the limit, because its size is unknown until it is loaded. */
    PAGE_READ_BYTES_MAX = 16 << 20,
    PAGE_SLOW_SEEKS_US_MAX = 50000,
    SKIPPED_CHILD_BYTES = 16 << 10, /* of a skipped child's data count as one more child */
};

/* --- /api/cluster --- */

static void put_member(struct buf *out, const struct admin *a, const struct member *m,
                       const struct member_sets *sets)
{
    const struct replica_status r = driver_status(a->driver);
    const uint64_t has =
        m->id == a->config->id ? r.applied : driver_member_chosen(a->driver, m->id);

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
    if (m->id == a->config->id || r.serving)
        json_number(out, "lag", has < r.chosen ? (int64_t) (r.chosen - has) : 0);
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
    json_number(out, "now_ms", clock_ms(CLOCK_REALTIME));
    json_number(out, "uptime_ms", (int64_t) (uv_now(a->loop) - a->service->started_ms));
    json_number(out, "zxid", (int64_t) r.zxid);
    json_number(out, "level", r.level.number);
    json_number(out, "nodes", (int64_t) driver_tally(a->driver)->nodes);
    json_number(out, "data_bytes", (int64_t) driver_tally(a->driver)->bytes);
    json_number(out, "connections", a->service->conns_count);
    json_number(out, "watches", (int64_t) watch_count(&a->service->feed.watches));
    if (r.serving) {
        json_number(out, "sessions", (int64_t) r.sessions_leased);
        json_number(out, "waiting_calls", (int64_t) r.waiting_calls);
    }
    json_number(out, "tolerates", cluster_health_tolerates(&a->cluster));
    put_findings(out, q, &h);
    put_disk(out, a);
    json_key(out, "members");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < roster->count; i++) put_member(out, a, &roster->at[i], &sets);
    buf_put_u8(out, ']');
}

/* --- /api/recipes --- */

static void put_functions(struct buf *out, const struct api_request *q)
{
    const struct recipe_viewer viewer = login_viewer(q->admin, q->login);
    struct host_stats f;

    json_key(out, "functions");
    buf_put_u8(out, '[');
    for (size_t i = 0; host_stats(driver_host(q->admin->driver), i, &f); i++) {
        struct bytes function = f.name;

        if (!viewer_sees_run(&viewer, bytes_cut(&function, '.'), f.error_owner))
            f.last_error = BYTES_LIT("");
        json_item(out);
        json_text(out, "name", f.name);
        json_number(out, "calls", (int64_t) f.calls);
        json_number(out, "runs", (int64_t) f.runs);
        json_number(out, "errors", (int64_t) f.errors);
        json_number(out, "over_budget", (int64_t) f.over_budget);
        json_number(out, "time_us", (int64_t) (f.time_ns / 1000));
        json_number(out, "rests_until_ms", f.rests_until_ms);
        json_text(out, "last_error", f.last_error);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

/* --- /api/tree --- */

static void put_node(struct buf *out, struct kv_view *v, struct bytes path,
                     const struct node *n)
{
    const struct stat_view s = node_stat(n);
    struct quota q;

    json_id(out, "mzxid", s.mzxid);
    json_number(out, "created_ms", s.ctime);
    json_number(out, "changed_ms", s.mtime);
    json_number(out, "version", s.version);
    json_number(out, "children", (int64_t) s.num_children);
    json_number(out, "bytes", (int64_t) s.data_length);
    if (s.ephemeral_owner != 0) json_id(out, "session", s.ephemeral_owner);
    if (!quota_read(v, path, &q)) return;
    json_number(out, "quota_nodes", (int64_t) q.nodes);
    json_number(out, "quota_nodes_max", (int64_t) q.nodes_max);
    json_number(out, "quota_bytes", (int64_t) q.bytes);
    json_number(out, "quota_bytes_max", (int64_t) q.bytes_max);
}

/* Appends one page of the children that the user may read. After skipping
 * CHILDREN_SKIPPED_MAX unreadable children, or if a seek pauses, it reports "truncated". The
 * page then has no cursor, because the cursor would be an unreadable child's name. */
static void put_children(struct buf *out, const struct api_request *q, struct bytes path,
                         struct bytes after)
{
    struct kv_pausable pausable;
    bool is_paused = false;
    struct kv_view *v =
        kv_pausable_init(&pausable, driver_view(q->admin->driver), 0, &is_paused);
    struct buf name = { 0 }, next = { 0 }, child = { 0 };
    struct node n;
    int count = 0, skipped = 0;
    size_t bytes = 0;

    pausable.slow_until_us = kv_slow_seeks_us(v) + PAGE_SLOW_SEEKS_US_MAX;
    buf_put_bytes_raw(&name, after);
    json_key(out, "list");
    buf_put_u8(out, '[');
    while (count < CHILDREN_PAGE && bytes < PAGE_READ_BYTES_MAX &&
           skipped < CHILDREN_SKIPPED_MAX &&
           node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &next)) {
        const struct buf swap = name;
        name = next;
        next = swap;
        buf_clear(&child);
        buf_put_bytes_raw(&child, path);
        if (path.len > 1) buf_put_u8(&child, '/');
        buf_put_bytes_raw(&child, buf_bytes(&name));
        const bool exists = node_read(v, buf_bytes(&child), &n);

        if (!exists || !login_may_read(q->admin, q->login, buf_bytes(&child)) ||
            !login_passes_acl(q->admin, q->login, buf_bytes(&child), n.acl)) {
            /* The seek has loaded its data too. */
            skipped += 1 + (exists ? (int) (node_bytes(&n) / SKIPPED_CHILD_BYTES) : 0);
            continue;
        }
        count++;
        bytes += n.data.len;
        json_item(out);
        json_text(out, "name", buf_bytes(&name));
        put_node(out, v, buf_bytes(&child), &n);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
    if (count == CHILDREN_PAGE || bytes >= PAGE_READ_BYTES_MAX)
        api_cursor_put(out, buf_bytes(&name));
    if (skipped >= CHILDREN_SKIPPED_MAX || is_paused) json_bool(out, "truncated", true);
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&child);
}

static int fail(struct buf *out, int status, const char *error)
{
    json_text(out, "error", bytes_str(error));
    return status;
}

static int put_subtree(struct buf *out, const struct api_request *q, struct bytes path,
                       struct bytes after)
{
    struct kv_view *v = driver_view(q->admin->driver);
    struct node n;

    if (path_check_long(path) != 0 || after.len > LONG_PATH_BYTES_MAX)
        return fail(out, 404, "there is no such node");
    if (!login_may_read(q->admin, q->login, path)) {
        return fail(out, 403,
                    path_is_reserved(path) ? "this path requires the permission `admin`"
                                           : "this path requires the permission `read`");
    }
    if (!node_read(v, path, &n)) return fail(out, 404, "there is no such node");
    if (!login_passes_acl(q->admin, q->login, path, n.acl))
        return fail(out, 403, "this node has a ZooKeeper ACL that denies reading it");
    json_text(out, "path", path);
    put_node(out, v, path, &n);
    if (q->admin->config->admin_data) {
        const size_t len = n.data.len < DATA_SHOWN_MAX ? n.data.len : DATA_SHOWN_MAX;

        json_text(out, "data", bytes_of(n.data.ptr, len));
    }
    put_children(out, q, path, after);
    return 200;
}

static int put_tree(struct buf *out, const struct api_request *q)
{
    struct buf path = { 0 }, after = { 0 };

    http_value(q->http, "path", &path);
    if (path.len == 0) buf_put_u8(&path, '/');
    api_cursor_read(http_raw_value(q->http, "after"), &after);
    const int status = put_subtree(out, q, buf_bytes(&path), buf_bytes(&after));

    buf_fini(&path);
    buf_fini(&after);
    return status;
}

/* --- routes --- */

static const struct route {
    const char *path;
    bool needs_monitor;
    void (*put)(struct buf *out, const struct api_request *q);
    void (*sessions)(struct buf *sessions, const struct api_request *q); /* may be NULL */
} routes[] = {
    /* This route shows no more than `tidelock status`, so it does not need `monitor`. */
    { "/api/cluster", false, put_cluster, NULL },
    { "/api/holds", true, api_holds, api_holds_sessions },
    { "/api/waiting", true, api_waiting, api_waiting_sessions },
    { "/api/clients", true, api_clients, NULL },
    { "/api/care", true, api_maintenance, NULL },
    { "/api/busy", true, api_hot_paths, NULL },
    { "/api/recipes", true, put_functions, NULL },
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
    return !route->needs_monitor || login_may_monitor(q->admin, q->login);
}

void api_sessions_listed(const struct api_request *q, struct buf *sessions)
{
    const struct route *route = route_of(q);

    if (route != NULL && route->sessions != NULL && is_permitted(route, q))
        route->sessions(sessions, q);
}

static int put_route(struct buf *out, const struct api_request *q)
{
    const struct route *route = route_of(q);

    if (q->login->status != 200) return fail(out, q->login->status, q->login->why);
    if (bytes_equal(q->http->path, BYTES_LIT("/api/tree"))) return put_tree(out, q);
    if (route == NULL) return fail(out, 404, "unknown API endpoint");
    if (!is_permitted(route, q))
        return fail(out, 403, "this view requires the permission `monitor` on /");
    route->put(out, q);
    return 200;
}

int api_answer(const struct api_request *q, struct buf *body)
{
    buf_put_u8(body, '{');
    const int status = put_route(body, q);

    buf_put_text(body, "}\n");
    return status;
}
