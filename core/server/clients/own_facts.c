#include "core/server/clients/own_facts.h"

#include <stdio.h>
#include <sys/statvfs.h>
#include <time.h>

#include "core/access/suspension.h"
#include "core/base/errors.h"
#include "core/resolver/txn/background.h"
#include "core/resolver/triggers/timer_failures.h"
#include "core/server/net/clock.h"
#include "core/server/net/counters.h"
#include "core/health/checks.h"
#include "core/health/revisions.h"
#include "core/server/setup/boot_check.h"
#include "core/tree/node.h"

struct backup_record own_backup_record(const struct service *s)
{
    return last_backup_read(driver_view(s->driver), driver_founding(s->driver));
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

static void add_archive(const struct service *s, struct server_facts *f, bool has_offsite)
{
    if (s->config->archive[0] == '\0') return;
    if (counters.archive_error != 0) {
        snprintf(f->archive_error, sizeof f->archive_error, "%s",
                 strerror(counters.archive_error));
    }
    f->archive_gap = counters.archive_gap;
    f->upload_failing =
        has_offsite && time(NULL) - counters.archive_uploaded_s > CHECK_ARCHIVE_DELAY_S;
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

static bool is_disk_low(const char *data)
{
    struct statvfs disk;

    return statvfs(data, &disk) == 0 &&
           disk.f_bavail < disk.f_blocks / CHECK_DISK_LOW_SHARE &&
           (uint64_t) disk.f_bavail * disk.f_frsize < (uint64_t) CHECK_DISK_LOW_GIB << 30;
}

static struct bytes current_revisions(const struct service *s)
{
    struct node n;

    return node_read(driver_view(s->driver), BYTES_LIT(REVISIONS_NODE), &n) ? n.data
                                                                            : BYTES_LIT("");
}

struct server_facts own_facts(const struct service *s)
{
    const int32_t days = keyring_days(s->keyring);
    const struct backup_record backup = own_backup_record(s);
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
        .background_skipped = (uint32_t) resolver_skipped(driver_resolver(s->driver)),
        .background_suspended = s->config->suspend_background_work,
        .reports_backups = true,
        .backup_time_ms = backup.time_ms,
        .backup_period_s = backup.period_s,
        .backup_failures = backup.failures,
        .rehearsal_failed = backup.rehearsal_failed,
        .disk_low = is_disk_low(s->config->data),
        .keys_suspended = s->config->access == ACCESS_CLOSED &&
                          suspension_is_active(driver_view(s->driver)),
    };

    add_archive(s, &f, backup.has_offsite);
    add_timers(s, &f);
    boot_check_read(&f, current_revisions(s));
    return f;
}
