/* metrics_values.c -- computes the value of each row of metrics.h. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/resolver/locks/locks.h"
#include "core/resolver/txn/background.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/history/store.h"
#include "core/server/admin/admin.h"
#include "core/server/admin/metrics.h"
#include "core/server/admin/queues.h"
#include "core/server/clients/own_facts.h"
#include "core/server/setup/version.h"
#include "core/server/loop/stats.h"
#include "core/server/net/clock.h"
#include "core/server/net/counters.h"
#include "core/server/peers/stats.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/machine/recipe_viewer.h"
#include "core/tree/quota.h"
#include "lua/host/host.h"
#include "lua/host/shipped.h"

enum {
    FUNCTIONS_TOLD_MAX = 200,
    QUOTAS_TOLD_MAX = 200,
};

static void put(struct metrics_out *o, uint64_t value)
{
    metrics_put(o, (double) value, NULL);
}

static void put_build(struct metrics_out *o)
{
    char labels[96];

    snprintf(labels, sizeof labels, "version=\"%s\",level=\"%u\"", TIDELOCK_VERSION,
             (unsigned) LEVEL_NEWEST);
    metrics_put(o, 1, labels);
}

/* --- members --- */

static uint64_t lag_of(struct driver *d, uint32_t id)
{
    const uint64_t chosen = driver_status(d).chosen, has = driver_member_chosen(d, id);

    return has < chosen ? chosen - has : 0;
}

static void put_peers(struct metrics_out *o, const struct admin *a)
{
    const struct roster *r = driver_roster(a->driver);
    const bool leads = driver_status(a->driver).serving;
    struct member_sets sets;
    char labels[64];

    cluster_health_members(&a->cluster, &sets);
    for (uint32_t i = 0; i < r->count; i++) {
        const uint32_t id = r->at[i].id;
        if (id == a->config->id) continue;
        snprintf(labels, sizeof labels, "peer=\"%u\"", (unsigned) id);
        if (o->metric == METRIC_peer_responding) {
            if (leads) metrics_put(o, (sets.responding & node_bit(id)) != 0, labels);
            continue;
        }
        if (o->metric == METRIC_peer_lag_slots) {
            if (leads) metrics_put(o, (double) lag_of(a->driver, id), labels);
            continue;
        }
        const struct peer_stats seen = peers_stats(driver_peers(a->driver), id);
        const size_t len = strlen(labels);
        snprintf(labels + len, sizeof labels - len, ",direction=\"to\"");
        metrics_put(o, seen.to, labels);
        snprintf(labels + len, sizeof labels - len, ",direction=\"from\"");
        metrics_put(o, seen.from, labels);
    }
}

static uint64_t count_voters(const struct admin *a)
{
    return (uint64_t) __builtin_popcount(roster_sets(driver_roster(a->driver)).voters);
}

/* --- quotas and recipes --- */

/* A series whose name is private gets a number instead, so that alerts work without a key. */
#define HIDDEN_NAME "(hidden %zu)"

static void put_hidden(struct metrics_out *o, const char *label, size_t index, double value)
{
    char name[32];

    snprintf(name, sizeof name, HIDDEN_NAME, index + 1);
    metrics_put_by(o, label, bytes_str(name), value);
}

static bool is_built_in(struct bytes recipe)
{
    for (const struct recipe_shipped *r = RECIPES_SHIPPED; r->name != NULL; r++) {
        if (bytes_equal(recipe, bytes_str(r->name))) return true;
    }
    return false;
}

static void put_by_function(struct metrics_out *o, size_t index, struct bytes name,
                            double value)
{
    struct bytes function = name;
    const struct bytes recipe = bytes_cut(&function, '.');

    if (is_built_in(recipe) || viewer_sees_counters(o->viewer, recipe, function))
        metrics_put_by(o, "function", name, value);
    else put_hidden(o, "function", index, value);
}

static void put_queue(struct metrics_out *o, const struct queue_row *row, struct bytes name)
{
    if (o->metric == METRIC_queue_oldest_item_seconds)
        return metrics_put_by(o, "path", name, (double) row->oldest_ms / 1000);
    metrics_put_by_and(o, "path", name, ",state=\"ready\"", (double) row->ready);
    metrics_put_by_and(o, "path", name, ",state=\"claimed\"", (double) row->claimed);
    metrics_put_by_and(o, "path", name, ",state=\"abandoned\"", (double) row->abandoned);
    metrics_put_by_and(o, "path", name, ",state=\"delayed\"", (double) row->delayed);
    metrics_put_by_and(o, "path", name, ",state=\"dead\"", (double) row->dead);
}

static void put_queues(struct metrics_out *o, const struct admin *a)
{
    if (o->metric == METRIC_queue_items)
        queues_refresh(a->queues, a->driver); /* the first of the two */
    for (size_t i = 0; i < a->queues->count; i++) {
        const struct queue_row *row = &a->queues->rows[i];
        const struct bytes path = buf_bytes(&row->path);
        char hidden[32];

        snprintf(hidden, sizeof hidden, HIDDEN_NAME, i + 1);
        const bool is_shown = bytes_equal(viewer_path(o->viewer, path, SIZE_MAX), path);

        if (row->is_known) put_queue(o, row, is_shown ? path : bytes_str(hidden));
    }
}

static void put_quotas(struct metrics_out *o, const struct admin *a)
{
    struct kv_view *view = driver_view(a->driver);
    struct buf path = { 0 };
    struct quota q;

    for (size_t i = 0; i < QUOTAS_TOLD_MAX && quota_next(view, &path); i++) {
        if (!quota_read(view, buf_bytes(&path), &q)) continue;
        const bool nodes =
            o->metric == METRIC_quota_nodes || o->metric == METRIC_quota_nodes_limit;
        const bool limit =
            o->metric == METRIC_quota_nodes_limit || o->metric == METRIC_quota_bytes_limit;
        const uint64_t max = nodes ? q.nodes_max : q.bytes_max,
                       used = nodes ? q.nodes : q.bytes;
        if (limit && max == 0) continue;
        const double value = (double) (limit ? max : used);

        if (viewer_sees_path(o->viewer, buf_bytes(&path)))
            metrics_put_by(o, "path", buf_bytes(&path), value);
        else put_hidden(o, "path", i, value);
    }
    buf_fini(&path);
}

static void put_limit_hits(struct metrics_out *o, const struct user_shares *shares)
{
    for (enum share_kind kind = 0; kind < SHARE_KINDS; kind++)
        metrics_put_by(o, "limit", bytes_str(share_key(kind)),
                       (double) shares->hits[kind].count);
}

static void put_functions(struct metrics_out *o, const struct admin *a)
{
    struct host_stats f;

    for (size_t i = 0; i < FUNCTIONS_TOLD_MAX && host_stats(driver_host(a->driver), i, &f);
         i++) {
        const double value = o->metric == METRIC_recipe_calls    ? (double) f.calls
                             : o->metric == METRIC_recipe_errors ? (double) f.errors
                                                                 : (double) f.time_ns / 1e9;
        put_by_function(o, i, f.name, value);
    }
}

static void put_resting(struct metrics_out *o, const struct admin *a)
{
    const int64_t now_ms = clock_ms(CLOCK_REALTIME);
    struct host_stats f;

    for (size_t i = 0; i < FUNCTIONS_TOLD_MAX && host_stats(driver_host(a->driver), i, &f);
         i++) {
        if (f.rests_until_ms != 0) put_by_function(o, i, f.name, f.rests_until_ms > now_ms);
    }
}

static void put_timer_failures(struct metrics_out *o, const struct admin *a)
{
    struct timer_failure all[64];
    const size_t count =
        resolver_failing_timers(driver_resolver(a->driver), all, sizeof all / sizeof *all);

    for (size_t i = 0; i < count; i++)
        put_by_function(o, i, bytes_str(all[i].function), (double) all[i].failures);
}

/* --- client requests --- */

/* Omits the combinations of method and result that have never occurred. */
static void put_answers(struct metrics_out *o,
                        const struct protocol_listener *protocol_listener)
{
    const struct client_protocol *wire = protocol_listener->wire;
    char labels[128];

    for (uint32_t i = 0; i < wire->methods_count * CODES_MAX; i++) {
        const uint32_t method = i / CODES_MAX;
        const int code = -(int) (i % CODES_MAX);
        const uint64_t count =
            *protocol_listener_responses(protocol_listener, method, code);
        if (count == 0) continue;
        snprintf(labels, sizeof labels, "wire=\"%s\",method=\"%s\",result=\"%s\"",
                 wire->name, wire->method_name(method),
                 code == 0 ? "ok" : error_name(code));
        metrics_put(o, (double) count, labels);
    }
}

static void put_requests(struct metrics_out *o, const struct service *s)
{
    for (uint32_t i = 0; i < ENTRANCES_MAX && s->protocol_listeners[i].wire != NULL; i++) {
        put_answers(o, &s->protocol_listeners[i]);
    }
}

static void put_request_times(struct metrics_out *o)
{
    static const char *const labels[COUNTER_CLASSES] = { [COUNTER_READ] = "class=\"read\"",
                                                         [COUNTER_WRITE] =
                                                             "class=\"write\"",
                                                         [COUNTER_CALL] = "class=\"call\"",
                                                         [COUNTER_SESSION] =
                                                             "class=\"session\"" };

    for (unsigned i = 0; i < COUNTER_CLASSES; i++) {
        metrics_put_times(o, &counters.requests[i], labels[i]);
    }
}

/* --- health --- */

static void put_backup(struct metrics_out *o, const struct admin *a)
{
    const struct backup_record backup = own_backup_record(a->service);

    if (o->metric == METRIC_has_backup) put(o, backup.time_ms != 0);
    else if (o->metric == METRIC_backup_failures) put(o, backup.failures);
    else if (o->metric == METRIC_backup_rehearsal_failed) put(o, backup.rehearsal_failed);
    else if (backup.time_ms == 0) return;
    else if (o->metric == METRIC_backup_bytes) put(o, backup.bytes);
    else if (o->metric == METRIC_backup_time_seconds) put(o, backup.time_ms / 1000);
    else if (backup.period_s != 0) put(o, backup.period_s);
}

static void put_archive(struct metrics_out *o, const struct admin *a)
{
    if (a->config->archive[0] == '\0') return;
    const struct server_facts facts = own_facts(a->service);

    if (o->metric == METRIC_archive_failing) put(o, facts.archive_error[0] != '\0');
    else if (o->metric == METRIC_archive_upload_failing) put(o, facts.upload_failing);
    else if (o->metric == METRIC_archive_gap) put(o, facts.archive_gap);
    else metrics_put(o, (double) facts.archive_delay_ms / 1000, NULL);
}

static void put_node_history(struct metrics_out *o, const struct admin *a)
{
    if (a->service->history == NULL) return;
    const struct history_stats stats = history_stats(a->service->history);

    put(o, o->metric == METRIC_node_history_bytes ? stats.bytes : stats.error != 0);
}

static void put_unenforced(struct metrics_out *o, const struct admin *a)
{
    const struct server_facts facts = own_facts(a->service);

    put(o, facts.has_users && facts.enforcement != ENFORCEMENT_CLOSED);
}

static void put_reboot_unsafe(struct metrics_out *o, const struct admin *a)
{
    const struct server_facts facts = own_facts(a->service);

    put(o, facts.boot_faults != 0 || facts.start_error[0] != '\0');
}

/* --- all metrics --- */

/* Uses the most recently collected system statistics. */
static void put_system(struct metrics_out *o, const struct admin *a)
{
    const struct system_facts *f = &a->system.facts;

    if (!a->system.known) return;
    switch ((int) o->metric) {
    case METRIC_process_start_time_seconds:
        return put(o, f->started_s);
    case METRIC_process_cpu_seconds:
        return metrics_put(o, f->cpu_s, NULL);
    case METRIC_process_resident_memory_bytes:
        return put(o, f->resident_bytes);
    case METRIC_process_open_fds:
        return put(o, f->files);
    case METRIC_process_max_fds:
        return put(o, f->files_max);
    case METRIC_state_bytes:
        return put(o, f->state_bytes);
    case METRIC_disk_free_bytes:
        return put(o, f->disk_free_bytes);
    }
}

static void put_leaderless(struct metrics_out *o, const struct admin *a)
{
    const struct leader_history *l = driver_leaders(a->driver);
    const uint64_t now_ms = (uint64_t) clock_ms(CLOCK_BOOTTIME);

    metrics_put(
        o, (double) (l->leaderless_ms + (l->lost_ms == 0 ? 0 : now_ms - l->lost_ms)) / 1000,
        NULL);
}

static void put_tls_expiry(struct metrics_out *o, const struct admin *a)
{
    const struct keyring *k = a->service->keyring;

    if (keyring_days(k) == TLS_DAYS_NEVER) return;
    metrics_put(o, (double) tls_keys_expiry_s(k->keys), NULL);
}

static void put_tls_days(struct metrics_out *o, const struct admin *a)
{
    const int32_t days = keyring_days(a->service->keyring);

    if (a->service->keyring != NULL && days != TLS_DAYS_NEVER) metrics_put(o, days, NULL);
}

static void put_history(struct metrics_out *o, const struct admin *a)
{
    const int64_t since_ms = driver_stats(a->driver).log_since_ms;
    const int64_t now_ms = clock_ms(CLOCK_REALTIME);

    if (since_ms != 0)
        put(o, now_ms > since_ms ? (uint64_t) (now_ms - since_ms) / 1000 : 0);
}

static const struct lock_totals *lock_totals(const struct admin *a)
{
    return resolver_lock_totals(driver_resolver(a->driver));
}

static void put_lock_times(struct metrics_out *o,
                           const struct lock_times by_kind[LOCK_KINDS])
{
    for (size_t kind = 0; kind < LOCK_KINDS; kind++) {
        struct counter_times times = { .sum_us = by_kind[kind].sum_ms * 1000 };
        char label[32];

        static_assert(sizeof times.counts == sizeof by_kind->counts,
                      "the buckets are the same");
        memcpy(times.counts, by_kind[kind].counts, sizeof times.counts);
        snprintf(label, sizeof label, "kind=\"%s\"", lock_kind_name(kind));
        metrics_put_times(o, &times, label);
    }
}

void metrics_value(struct metrics_out *o, const struct admin *a)
{
    const struct replica_status r = driver_status(a->driver);

    switch (o->metric) {
    case METRIC_build:
        return put_build(o);
    case METRIC_cluster:
        return metrics_put_by(o, "name", bytes_str(a->config->cluster), 1);
    case METRIC_zone:
        return metrics_put_by(o, "zone", bytes_str(a->config->placement.zone), 1);
    case METRIC_lead_priority:
        return put(o, a->config->placement.lead_priority);
    case METRIC_process_start_time_seconds:
    case METRIC_process_cpu_seconds:
    case METRIC_process_resident_memory_bytes:
    case METRIC_process_open_fds:
    case METRIC_process_max_fds:
    case METRIC_state_bytes:
    case METRIC_disk_free_bytes:
        return put_system(o, a);
    case METRIC_has_leader:
        return put(o, driver_age(a->driver).leaderless_ms == 0);
    case METRIC_is_leader:
        return put(o, r.serving);
    case METRIC_leader_changes:
        return put(o, counters.leader_changes);
    case METRIC_leaderless_seconds:
        return put_leaderless(o, a);
    case METRIC_voters:
        return put(o, count_voters(a));
    case METRIC_failures_tolerated:
        if (r.serving) metrics_put(o, cluster_health_tolerates(&a->cluster), NULL);
        return;
    case METRIC_chosen_slots:
        return put(o, r.chosen);
    case METRIC_applied_slots:
        return put(o, r.applied);
    case METRIC_peer_connected:
    case METRIC_peer_responding:
    case METRIC_peer_lag_slots:
        return put_peers(o, a);
    case METRIC_loop_turn_seconds:
        return metrics_put_times(o, &counters.turns, "");
    case METRIC_loop_stalls:
        return put(o, counters.stalls);
    case METRIC_log_sync_seconds:
        return metrics_put_times(o, &counters.log_syncs, "");
    case METRIC_log_sync_recent_seconds:
        return metrics_put(o, r.disk_us / 1e6, NULL);
    case METRIC_log_bytes:
        return put(o, driver_stats(a->driver).log_bytes);
    case METRIC_log_history_seconds:
        return put_history(o, a);
    case METRIC_disk_full:
        return put(o, driver_stats(a->driver).disk_full);
    case METRIC_background_skipped:
        return put(o, resolver_skipped(driver_resolver(a->driver)));
    case METRIC_background_suspended:
        return put(o, a->config->suspend_background_work);
    case METRIC_quarantined_requests:
        return put(o, quarantine_count(driver_quarantine(a->driver)));
    case METRIC_state_corrupt:
        return put(o, driver_differs(a->driver));
    case METRIC_connections:
        return put(o, a->service->conns_count);
    case METRIC_connections_refused:
        return put(o, counters.conns_refused);
    case METRIC_connections_evicted:
        return put(o, a->service->admission.evictions);
    case METRIC_user_limit_hits:
        return put_limit_hits(o, &a->service->user_shares);
    case METRIC_keys_refused:
        return put(o, counters.keys_refused);
    case METRIC_connections_ended:
        return put(o, counters.conns_ended);
    case METRIC_client_received_bytes:
        return put(o, counters.received_bytes);
    case METRIC_client_sent_bytes:
        return put(o, counters.sent_bytes);
    case METRIC_client_unread_bytes:
        return put(o, a->service->out_bytes);
    case METRIC_requests:
        return put_requests(o, a->service);
    case METRIC_request_seconds:
        return put_request_times(o);
    case METRIC_requests_pending:
        return put(o, a->service->jobs.count);
    case METRIC_sessions:
        if (r.serving) put(o, r.sessions_leased);
        return;
    case METRIC_sessions_expired:
        return put(o, r.sessions_expired);
    case METRIC_watches:
        return put(o, watch_count(&a->service->feed.watches));
    case METRIC_mirror_leases:
        return put(o, driver_mirror_holders(a->driver)->count);
    case METRIC_mirror_recalls:
        return put(o, recalls_counts(driver_resolver(a->driver)).recalls);
    case METRIC_mirror_recall_timeouts:
        return put(o, recalls_counts(driver_resolver(a->driver)).timeouts);
    case METRIC_nodes:
        return put(o, driver_tally(a->driver)->nodes);
    case METRIC_data_bytes:
        return put(o, driver_tally(a->driver)->bytes);
    case METRIC_transactions:
        return put(o, r.zxid);
    case METRIC_quota_nodes:
    case METRIC_quota_nodes_limit:
    case METRIC_quota_bytes:
    case METRIC_quota_bytes_limit:
        return put_quotas(o, a);
    case METRIC_queue_items:
    case METRIC_queue_oldest_item_seconds:
        if (r.serving) put_queues(o, a);
        return;
    case METRIC_recipe_calls:
    case METRIC_recipe_errors:
    case METRIC_recipe_run_seconds:
        return put_functions(o, a);
    case METRIC_recipe_throttled:
        return put_resting(o, a);
    case METRIC_timers_failing:
        return put(o, resolver_timers_failing(driver_resolver(a->driver)));
    case METRIC_timer_failures:
        return put_timer_failures(o, a);
    case METRIC_waiting_calls:
        if (r.serving) put(o, r.waiting_calls);
        return;
    case METRIC_lock_wait_seconds:
        return put_lock_times(o, lock_totals(a)->wait);
    case METRIC_lock_hold_seconds:
        return put_lock_times(o, lock_totals(a)->hold);
    case METRIC_deadlocks:
        return put(o, lock_totals(a)->deadlocks);
    case METRIC_clock_offset_seconds:
        return metrics_put(o, (double) clock_faults().off_ms / 1000, NULL);
    case METRIC_has_backup:
    case METRIC_backup_time_seconds:
    case METRIC_backup_bytes:
    case METRIC_backup_period_seconds:
    case METRIC_backup_failures:
    case METRIC_backup_rehearsal_failed:
        return put_backup(o, a);
    case METRIC_disk_low:
        return put(o, own_facts(a->service).disk_low);
    case METRIC_archive_delay_seconds:
    case METRIC_archive_failing:
    case METRIC_archive_upload_failing:
    case METRIC_archive_gap:
        return put_archive(o, a);
    case METRIC_reboot_unsafe:
        return put_reboot_unsafe(o, a);
    case METRIC_node_history_bytes:
    case METRIC_node_history_failing:
        return put_node_history(o, a);
    case METRIC_permissions_unenforced:
        return put_unenforced(o, a);
    case METRIC_tls_cert_expiry_timestamp_seconds:
        return put_tls_expiry(o, a);
    case METRIC_tls_days:
        return put_tls_days(o, a);
    case METRIC_format_version_max:
        return put(o, LEVEL_NEWEST);
    case METRIC_format_version:
        return put(o, r.level.number);
    case METRICS_COUNT:
        return;
    }
}
