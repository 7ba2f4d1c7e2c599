#include "core/server/clients/own_facts.h"

#include <stdio.h>

#include "core/base/errors.h"
#include "core/machine/resolver/timer_failures.h"
#include "core/server/net/clock.h"
#include "core/server/net/counters.h"
#include "core/tree/node.h"

enum { DIGITS_MAX = 18 }; /* fit into an int64_t */

/* The record is JSON, but any client with write permission may have changed it. */
static uint64_t number_after(struct bytes json, const char *key)
{
    const uint8_t *at = json.len == 0 ? NULL : memmem(json.ptr, json.len, key, strlen(key));
    uint64_t value = 0;

    if (at == NULL) return 0;
    const uint8_t *end = json.ptr + json.len;

    at += strlen(key);
    while (at < end && *at == ' ') at++;
    for (int i = 0; i < DIGITS_MAX && at < end && *at >= '0' && *at <= '9'; i++)
        value = value * 10 + (uint64_t) (*at++ - '0');
    return value;
}

/* A restored cluster inherits the record of the original, but has another ID. */
static bool is_of_other_cluster(struct bytes json, uint64_t founding)
{
    static const char key[] = "\"cluster_id\":";
    char own[sizeof key + 18];

    if (json.len == 0 || memmem(json.ptr, json.len, key, strlen(key)) == NULL) return false;
    snprintf(own, sizeof own, "%s\"%016llx\"", key, (unsigned long long) founding);
    return memmem(json.ptr, json.len, own, strlen(own)) == NULL;
}

struct backup_record own_backup_record(const struct service *s)
{
    struct node n;

    if (!node_read(driver_view(s->driver), BYTES_LIT("/tidelock/backup/last"), &n) ||
        is_of_other_cluster(n.data, driver_founding(s->driver)))
        return (struct backup_record){ 0 };
    return (struct backup_record){ .time_ms = number_after(n.data, "\"time_ms\":"),
                                   .bytes = number_after(n.data, "\"bytes\":") };
}

static bool has_users(const struct service *s)
{
    struct node n;

    return node_read(driver_view(s->driver), BYTES_LIT(ACCESS_USERS), &n) &&
           node_stat(&n).num_children > 0;
}

static enum enforcement enforcement_of(enum access_mode mode)
{
    if (mode == ACCESS_CLOSED) return ENFORCEMENT_CLOSED;
    return mode == ACCESS_WATCH ? ENFORCEMENT_PERMISSIVE : ENFORCEMENT_OPEN;
}

static void add_archive(const struct service *s, struct server_facts *f)
{
    if (s->config->archive[0] == '\0') return;
    if (counters.archive_error != 0) {
        snprintf(f->archive_error, sizeof f->archive_error, "%s",
                 strerror(counters.archive_error));
    }
    f->archive_gap = counters.archive_gap;
    if (counters.archive_since_ms != 0)
        f->archive_delay_ms = uv_now(s->loop) - counters.archive_since_ms;
}

static void add_timers(const struct service *s, struct server_facts *f)
{
    const struct resolver *resolver = driver_resolver(s->driver);
    struct timer_failure failing[4];
    const size_t count =
        resolver_failing_timers(resolver, failing, sizeof failing / sizeof *failing);

    f->timers_failing = (uint32_t) resolver_timers_failing(resolver);
    for (size_t i = 0; i < count; i++)
        server_facts_name_timer(f, bytes_str(failing[i].function),
                                bytes_str(error_name(failing[i].code)));
}

struct server_facts own_facts(const struct service *s)
{
    const int32_t days = keyring_days(s->keyring);
    struct server_facts f = {
        .node = s->config->id,
        .disk_full = driver_disk_full(s->driver),
        .state_corrupt = driver_differs(s->driver),
        .disk_us = driver_status(s->driver).disk_us,
        .quarantined = (uint32_t) quarantine_count(driver_quarantine(s->driver)),
        .clock_offset_s = clock_faults().off_ms / 1000,
        .enforcement = enforcement_of(s->config->access),
        .exposed = config_is_exposed(s->config),
        .has_users = has_users(s),
        .tls_expires = days != TLS_DAYS_NEVER,
        .tls_days = days < 0 ? 0 : (uint32_t) days,
        .reports_backups = true,
        .backup_time_ms = own_backup_record(s).time_ms,
    };

    add_archive(s, &f);
    add_timers(s, &f);
    return f;
}
