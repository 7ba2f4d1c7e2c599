#include "core/server/admin/api.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/machine/resolver/inspect.h"
#include "core/machine/script.h"
#include "core/server/admin/api_maintenance.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/lock_holders.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/watches.h"
#include "core/server/setup/version.h"
#include "core/server/loop/stats.h"
#include "core/server/net/clock.h"
#include "core/server/peers/stats.h"
#include "core/tree/node.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "lua/host/host.h"

enum { CHILDREN_PAGE = 200, CALLS_MAX = 200, CLIENTS_MAX = 500, DATA_SHOWN_MAX = 4096 };

/* --- /api/cluster --- */

static void put_member(struct buf *out, const struct admin *a, const struct member *m)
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
    json_bool(out, "leads", m->id == r.leader);
    json_bool(out, "self", m->id == a->config->id);
    if (m->id != a->config->id) {
        const struct peer_stats seen = peers_stats(driver_peers(a->driver), m->id);
        json_bool(out, "to", seen.to);
        json_bool(out, "from", seen.from);
    }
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

static void put_cluster(struct buf *out, const struct admin *a)
{
    const struct replica_status r = driver_status(a->driver);
    const struct roster *roster = driver_roster(a->driver);
    const struct health h = admin_health(a);
    char line[HEALTH_LINE_MAX];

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
        json_number(out, "tolerates", admin_tolerates(a));
    }
    put_disk(out, a);
    json_key(out, "members");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < roster->count; i++) put_member(out, a, &roster->at[i]);
    buf_put_u8(out, ']');
}

/* --- /api/holds --- */

static void put_hold(void *ctx, const struct hold *h)
{
    struct buf *out = ctx;

    json_item(out);
    json_text(out, "kind", bytes_str(h->kind));
    json_text(out, "path", h->path);
    json_id(out, "session", h->session);
    json_id(out, "token", h->token);
    json_number(out, "since_ms", h->since_ms);
    json_number(out, "waiting", (int64_t) h->waiting);
    buf_put_u8(out, '}');
}

/* The place where a page ended, for the next one: bytes of a key, in hexadecimal. */
static void put_next(struct buf *out, struct bytes at)
{
    json_key(out, "next");
    buf_put_u8(out, '"');
    for (size_t i = 0; i < at.len; i++) {
        char digits[3];
        snprintf(digits, sizeof digits, "%02x", at.ptr[i]);
        buf_put_text(out, digits);
    }
    buf_put_u8(out, '"');
}

static void take_next(struct bytes text, struct buf *at)
{
    for (size_t i = 0; i + 1 < text.len; i += 2) {
        const int high = hex_digit(text.ptr[i]), low = hex_digit(text.ptr[i + 1]);
        if (high < 0 || low < 0) break;
        buf_put_u8(at, (uint8_t) (high * 16 + low));
    }
}

static void put_holds(struct buf *out, const struct admin *a, struct bytes after)
{
    struct buf at = { 0 };

    take_next(after, &at);
    if (at.len > 0 && at.ptr[0] != 'e') buf_clear(&at);
    json_key(out, "holds");
    buf_put_u8(out, '[');
    const bool more = lock_holders_each(driver_view(a->driver), &at, put_hold, out);
    buf_put_u8(out, ']');
    if (more) put_next(out, buf_bytes(&at));
    buf_fini(&at);
}

/* --- /api/waiting: calls of recipes that wait, on the leader --- */

struct waiting_out {
    struct buf *out;
    int count;
};

static void put_waiting(void *ctx, const struct waiting_call *w)
{
    struct waiting_out *to = ctx;
    struct reader paths = reader_of(buf_bytes(&w->paths));
    struct buf name = { 0 };

    if (to->count++ >= CALLS_MAX) return;
    buf_put_bytes_raw(&name, w->recipe);
    buf_put_u8(&name, '.');
    buf_put_bytes_raw(&name, w->function);
    json_item(to->out);
    json_text(to->out, "function", buf_bytes(&name));
    json_id(to->out, "session", w->session);
    json_number(to->out, "since_ms", w->since_ms);
    if (reader_left(&paths) > 0) json_text(to->out, "path", read_bytes(&paths, SIZE_MAX));
    buf_put_u8(to->out, '}');
    buf_fini(&name);
}

static void put_calls(struct buf *out, const struct admin *a)
{
    struct waiting_out to = { out, 0 };

    json_key(out, "calls");
    buf_put_u8(out, '[');
    resolver_each_waiting(driver_resolver(a->driver), put_waiting, &to);
    buf_put_u8(out, ']');
    json_number(out, "count", to.count);
}

/* --- /api/clients: what each did is the difference of two answers --- */

static void put_client(struct buf *out, const struct admin *a, struct conn *c)
{
    json_item(out);
    json_number(out, "number", (int64_t) c->number);
    json_text(out, "name", bytes_str(c->name));
    json_text(out, "wire", bytes_str(c->wire->name));
    json_number(out, "connected_ms", (int64_t) (uv_now(a->loop) - c->opened_ms));
    json_number(out, "requests", (int64_t) c->asked_count);
    json_number(out, "work", (int64_t) c->work);
    json_number(out, "sent_bytes", (int64_t) c->out.written);
    json_number(out, "unread_bytes", (int64_t) out_queued(&c->out));
    json_number(out, "watches", (int64_t) watches_count(c));
    json_number(out, "sessions", c->sessions_count);
    buf_put_u8(out, '}');
}

static void put_clients(struct buf *out, const struct admin *a)
{
    int count = 0;

    json_key(out, "clients");
    buf_put_u8(out, '[');
    LIST_EACH(at, &a->service->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (!c->closing && count++ < CLIENTS_MAX) put_client(out, a, c);
    }
    buf_put_u8(out, ']');
    json_number(out, "count", count);
}

/* --- /api/recipes --- */

static void put_functions(struct buf *out, const struct admin *a)
{
    struct host_stats f;

    json_key(out, "functions");
    buf_put_u8(out, '[');
    for (size_t i = 0; host_stats(driver_host(a->driver), i, &f); i++) {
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

static void put_children(struct buf *out, struct kv_view *v, struct bytes path,
                         struct bytes after)
{
    struct buf name = { 0 }, next = { 0 }, child = { 0 };
    struct node n;
    int count = 0;

    buf_put_bytes_raw(&name, after);
    json_key(out, "list");
    buf_put_u8(out, '[');
    while (count < CHILDREN_PAGE &&
           node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &next)) {
        const struct buf swap = name;
        name = next;
        next = swap;
        count++;
        buf_clear(&child);
        buf_put_bytes_raw(&child, path);
        if (path.len > 1) buf_put_u8(&child, '/');
        buf_put_bytes_raw(&child, buf_bytes(&name));
        if (!node_read(v, buf_bytes(&child), &n)) continue;
        json_item(out);
        json_text(out, "name", buf_bytes(&name));
        put_node(out, v, buf_bytes(&child), &n);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
    if (count == CHILDREN_PAGE) put_next(out, buf_bytes(&name));
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&child);
}

/* False: there is no such node. */
static bool put_tree(struct buf *out, const struct admin *a, const struct http_request *r)
{
    struct kv_view *v = driver_view(a->driver);
    struct buf path = { 0 }, after = { 0 };
    struct node n;

    http_value(r, "path", &path);
    if (path.len == 0) buf_put_u8(&path, '/');
    take_next(http_raw_value(r, "after"), &after);
    const bool found = path_check(buf_bytes(&path)) == 0 && after.len <= PATH_BYTES_MAX &&
                       node_read(v, buf_bytes(&path), &n);
    if (found) {
        json_text(out, "path", buf_bytes(&path));
        put_node(out, v, buf_bytes(&path), &n);
        if (a->config->admin_data) {
            const size_t len = n.data.len < DATA_SHOWN_MAX ? n.data.len : DATA_SHOWN_MAX;
            json_text(out, "data", bytes_of(n.data.ptr, len));
        }
        put_children(out, v, buf_bytes(&path), buf_bytes(&after));
    }
    buf_fini(&path);
    buf_fini(&after);
    return found;
}

int api_answer(const struct admin *a, const struct http_request *r, struct buf *body)
{
    int status = 200;

    buf_put_u8(body, '{');
    if (bytes_equal(r->path, BYTES_LIT("/api/cluster"))) {
        put_cluster(body, a);
    } else if (bytes_equal(r->path, BYTES_LIT("/api/holds"))) {
        put_holds(body, a, http_raw_value(r, "after"));
    } else if (bytes_equal(r->path, BYTES_LIT("/api/waiting"))) {
        put_calls(body, a);
    } else if (bytes_equal(r->path, BYTES_LIT("/api/clients"))) {
        put_clients(body, a);
    } else if (bytes_equal(r->path, BYTES_LIT("/api/care"))) {
        api_maintenance(body, a);
    } else if (bytes_equal(r->path, BYTES_LIT("/api/busy"))) {
        api_hot_paths(body, a);
    } else if (bytes_equal(r->path, BYTES_LIT("/api/recipes"))) {
        put_functions(body, a);
    } else if (!bytes_equal(r->path, BYTES_LIT("/api/tree")) || !put_tree(body, a, r)) {
        status = 404;
        json_text(body, "error", BYTES_LIT("unknown API endpoint"));
    }
    buf_put_text(body, "}\n");
    return status;
}
