#include "core/server/admin/api_maintenance.h"

#include "core/base/errors.h"
#include "core/base/log_recent.h"
#include "core/server/admin/api_fields.h"
#include "core/server/clients/slow_log.h"
#include "core/server/setup/config_dump.h"
#include "core/server/loop/stats.h"
#include "core/server/net/counters.h"
#include "core/tree/node.h"

/* --- /api/care --- */

static void put_leaders(struct buf *out, const struct leader_history *l)
{
    json_number(out, "leader_changes", (int64_t) l->count);
    json_key(out, "leaders");
    buf_put_u8(out, '[');
    for (uint64_t i = 0; i < LEADER_HISTORY_KEPT && i < l->count; i++) {
        const struct leader_change *c = &l->at[(l->count - 1 - i) % LEADER_HISTORY_KEPT];
        json_item(out);
        json_number(out, "time_ms", c->time_ms);
        json_number(out, "leader", c->leader);
        json_number(out, "before", c->before);
        json_bool(out, "was_reached", c->was_reached);
        json_number(out, "leaderless_ms", (int64_t) c->leaderless_ms);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

static void put_configuration(struct buf *out, const struct config *config)
{
    struct config_setting s;

    json_key(out, "configuration");
    buf_put_u8(out, '[');
    for (unsigned i = 0; config_setting(config, i, &s); i++) {
        json_item(out);
        json_text(out, "name", bytes_str(s.name));
        json_text(out, "value", bytes_str(s.value));
        json_text(out, "from", bytes_str(s.from));
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

/* Reports the latest scheduled backup, as recorded by `tidelock backup save --dir`. The
 * record is sent as an escaped string, because a client may have overwritten it with
 * invalid JSON. */
static void put_backup(struct buf *out, const struct admin *a)
{
    enum { RECORD_BYTES_MAX = 32 << 10 };
    struct node n;

    if (node_read(driver_view(a->driver), BYTES_LIT("/tidelock/backup/last"), &n) &&
        n.data.len <= RECORD_BYTES_MAX)
        json_text(out, "backup", n.data);
    if (a->config->archive[0] == '\0') return;
    json_text(out, "archive", bytes_str(a->config->archive));
    json_number(out, "archive_waits_ms",
                counters.archive_since_ms == 0
                    ? 0
                    : (int64_t) (uv_now(a->loop) - counters.archive_since_ms));
}

void api_maintenance(struct buf *out, const struct api_request *q)
{
    const struct admin *a = q->admin;
    struct buf lines = { 0 };

    put_leaders(out, driver_leaders(a->driver));
    put_backup(out, a);
    put_configuration(out, a->config);
    if (!login_viewer(a, q->login).sees_all) return; /* the log names paths */
    log_recent_read(&lines);
    json_text(out, "log", buf_bytes(&lines));
    buf_fini(&lines);
}

/* --- /api/busy --- */

struct slow_listing {
    struct buf *out;
    const struct recipe_viewer *viewer;
};

static void put_slow(void *ctx, const struct slow_request *r, bool is_call)
{
    const struct slow_listing *to = ctx;
    struct buf *out = to->out;

    json_item(out);
    json_text(out, "method", bytes_str(r->method));
    json_text(out, "about", slow_log_target(r, is_call, to->viewer));
    json_text(out, "client", bytes_str(r->name[0] != '\0' ? r->name : r->address));
    json_text(out, "user", bytes_str(r->user));
    json_text(out, "result", bytes_str(r->code == 0 ? "ok" : error_name(r->code)));
    json_number(out, "took_us", (int64_t) r->took_us);
    json_number(out, "ended_ms", (int64_t) r->ended_ms);
    json_number(out, "leader_changes", r->leaders);
    json_number(out, "stalls", r->stalls);
    json_bool(out, "call", is_call);
    buf_put_u8(out, '}');
}

void api_hot_paths(struct buf *out, const struct api_request *q)
{
    const struct admin *a = q->admin;
    const uint64_t now_ms = uv_now(a->loop);
    const struct hot_paths_window *w = hot_paths_report(&a->service->busy, now_ms);
    const struct recipe_viewer viewer = login_viewer(a, q->login);

    json_number(out, "loop_ms", (int64_t) now_ms);
    json_number(out, "within_ms", (int64_t) w->lasted_ms);
    json_key(out, "paths");
    buf_put_u8(out, '[');
    for (uint32_t i = 0; i < w->count; i++) {
        json_item(out);
        json_text(out, "path",
                  viewer_path(&viewer, bytes_of(w->at[i].path, w->at[i].len),
                              HOT_PATHS_PATH_BYTES));
        json_number(out, "requests", (int64_t) w->at[i].asked * HOT_PATHS_SAMPLE);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
    json_key(out, "slow");
    buf_put_u8(out, '[');
    slow_log_each(&a->service->slowest, now_ms, put_slow,
                  &(struct slow_listing){ out, &viewer });
    buf_put_u8(out, ']');
}
