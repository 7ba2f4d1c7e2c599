#include "core/server/admin/health.h"

#include <inttypes.h>
#include <stdio.h>

/* A health probe skips its linearizable read if the applied state is at most this stale. */
enum { FRESH_MS = 500 };

/* True if this server cannot serve any read. */
static bool is_absent(const struct health *h, char line[HEALTH_LINE_MAX])
{
    if (h->stopping) {
        snprintf(line, HEALTH_LINE_MAX, "stopping");
    } else if (!h->joined) {
        snprintf(line, HEALTH_LINE_MAX, "waiting for members %s", h->waits_for);
    } else if (h->copies) {
        snprintf(line, HEALTH_LINE_MAX, "installing a snapshot from another server");
    } else {
        return false;
    }
    return true;
}

static bool is_cut_off(const struct health *h, char line[HEALTH_LINE_MAX])
{
    if (h->leaderless_ms > 0) {
        snprintf(line, HEALTH_LINE_MAX, "no_quorum: no leader for %" PRIu64 " ms",
                 h->leaderless_ms);
        return h->leaderless_ms >= HEALTH_LATE_MS;
    }
    if (h->lag_ms < HEALTH_LATE_MS) return false;
    if (h->leads) {
        snprintf(line, HEALTH_LINE_MAX,
                 "no_quorum: this server is the leader, but no majority responds");
    } else if (h->lag_slots > 0) {
        snprintf(line, HEALTH_LINE_MAX, "lags %" PRIu64 " slots", h->lag_slots);
    } else {
        snprintf(line, HEALTH_LINE_MAX,
                 "no_quorum: the leader does not respond to this server");
    }
    return true;
}

int health_ready(const struct health *h, enum health_asks asks, char line[HEALTH_LINE_MAX])
{
    if (is_absent(h, line)) return 503;
    if (asks == HEALTH_ANY) {
        snprintf(line, HEALTH_LINE_MAX, "ok");
        return 200;
    }
    if (is_cut_off(h, line)) return 503;
    snprintf(line, HEALTH_LINE_MAX,
             h->disk_full ? "writes refused: the disk is full" : "ok");
    return h->disk_full && asks == HEALTH_WRITES ? 503 : 200;
}

int health_leads(const struct health *h, char line[HEALTH_LINE_MAX])
{
    if (is_absent(h, line)) return 503;
    if (h->leads && is_cut_off(h, line)) return 503;
    snprintf(line, HEALTH_LINE_MAX, "%s", h->leads ? "ok" : "another server is the leader");
    if (!h->leads && !h->leader_known)
        snprintf(line, HEALTH_LINE_MAX, "there is no leader");
    return h->leads ? 200 : 503;
}

bool health_is_vague(const struct health *h)
{
    char line[HEALTH_LINE_MAX];

    return !is_absent(h, line) && h->leaderless_ms < HEALTH_LATE_MS &&
           h->lag_ms >= FRESH_MS;
}

void health_list(const struct health *h, struct buf *out)
{
    const struct {
        const char *name;
        bool good;
    } checks[] = {
        { "runs", !h->stopping },
        { "has contacted all members", h->joined },
        { "is not installing a snapshot", !h->copies },
        { "is in contact with a leader", h->leaderless_ms == 0 },
        { "serves linearizable reads", h->lag_ms < HEALTH_LATE_MS },
        { "has disk space for writes", !h->disk_full },
        { "has intact on-disk state", !h->differs },
    };

    for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++) {
        buf_put_bytes_raw(out, bytes_str(checks[i].good ? "[ok] " : "[NO] "));
        buf_put_bytes_raw(out, bytes_str(checks[i].name));
        buf_put_u8(out, '\n');
    }
}
