#include "core/health/backup_check.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 60 * MINUTE_MS,
    RUN_MS =
        10 * MINUTE_MS, /* a run may take this long, or one period, before it is missed */
};

#define SEE_JOURNAL "check `journalctl -u tidelock-backup` on each machine"

/* The newest record that any server has. NULL: the servers are too old to report backups. */
static const struct server_facts *newest_record(const struct cluster_facts *c)
{
    const struct server_facts *best = NULL;

    for (const struct server_facts *s = c->servers; s < c->servers + c->count; s++) {
        if (!s->reports_backups) continue;
        if (best == NULL || s->backup_time_ms > best->backup_time_ms ||
            (s->backup_time_ms == best->backup_time_ms &&
             (s->backup_failures > best->backup_failures ||
              s->backup_period_s > best->backup_period_s))) {
            best = s;
        }
    }
    return best;
}

static uint64_t missed_runs(uint64_t age_ms, uint64_t period_ms)
{
    const uint64_t run_ms = period_ms < RUN_MS ? period_ms : RUN_MS;

    return period_ms == 0 || age_ms < run_ms ? 0 : (age_ms - run_ms) / period_ms;
}

static void report_age(struct findings *f, const struct server_facts *s, uint64_t age_ms)
{
    const uint64_t missed = missed_runs(age_ms, (uint64_t) s->backup_period_s * 1000);
    const bool hours = age_ms >= 2 * HOUR_MS;
    const bool old = s->backup_period_s != 0
                         ? missed >= 2
                         : age_ms > (uint64_t) CHECK_BACKUP_AGE_HOURS * HOUR_MS;
    const bool warns = old || s->backup_failures > 0;
    char since[64] = "";

    if (s->backup_failures > 0) {
        snprintf(since, sizeof since, ", and %" PRIu32 " later run%s failed",
                 s->backup_failures, s->backup_failures > 1 ? "s" : "");
    } else if (missed >= 2) {
        snprintf(since, sizeof since, ", so %" PRIu64 " runs were missed", missed);
    }
    findings_add(f, warns ? FINDING_WARN : FINDING_OK, "backup", warns ? SEE_JOURNAL : NULL,
                 "the latest scheduled backup is %" PRIu64 " %s old%s",
                 age_ms / (hours ? HOUR_MS : MINUTE_MS), hours ? "h" : "min", since);
}

void check_backups(struct findings *f, const struct cluster_facts *c)
{
    const struct server_facts *s = newest_record(c);

    if (s == NULL) return;
    if (s->rehearsal_failed) {
        findings_add(
            f, FINDING_WARN, "rehearsal",
            "run `tidelock backup rehearse` on a host to see why. After the repair, "
            "run `systemctl start tidelock-backup` there",
            "the off-site copy could not be downloaded and restored");
    }
    if (s->backup_time_ms == 0 && s->backup_failures > 0) {
        findings_add(f, FINDING_WARN, "backup", SEE_JOURNAL,
                     "no scheduled backup has ever succeeded, and the latest run failed");
    } else if (s->backup_time_ms == 0) {
        findings_add(
            f, FINDING_WARN, "backup",
            "enable tidelock-backup.timer, or run `tidelock backup save --dir DIR` "
            "regularly (" MANUAL "operations/backup-restore.md)",
            "no scheduled backup has ever succeeded");
    } else if (s->backup_time_ms > c->now_ms + HOUR_MS) {
        findings_add(
            f, FINDING_WARN, "backup",
            "check the clock of the machine that takes backups, and then take a new backup",
            "the latest scheduled backup is dated in the future, so its age is unknown");
    } else {
        report_age(f, s, c->now_ms > s->backup_time_ms ? c->now_ms - s->backup_time_ms : 0);
    }
}
