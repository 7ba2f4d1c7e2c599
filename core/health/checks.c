#include "core/health/checks.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/health/backup_check.h"

enum { MINUTE_MS = 60 * 1000 };

/* --- quorum --- */

int quorum_tolerates(uint32_t voters, uint32_t responding, uint32_t helping)
{
    const int majority = __builtin_popcount(voters) / 2 + 1;
    const int spare = __builtin_popcount(helping & voters) - majority;

    return spare < 0 && __builtin_popcount(responding & voters) >= majority ? 0 : spare;
}

void check_fault_tolerance(struct findings *f, int voters, int tolerates)
{
    if (tolerates > 0) {
        findings_add(f, FINDING_OK, "quorum", NULL,
                     "%d of %d voting servers can fail without an outage", tolerates,
                     voters);
    } else if (voters < 3) {
        findings_add(
            f, FINDING_WARN, "quorum",
            "grow the cluster to three or five servers with `tidelock deploy add` "
            "(" MANUAL "operations/membership.md)",
            "a cluster with only %d voting server%s cannot tolerate a server failure",
            voters, voters == 1 ? "" : "s");
    } else {
        findings_add(f, FINDING_BAD, "quorum",
                     "run `tidelock status`, restart each server that is not "
                     "responding, and free space on each full disk. Until those servers "
                     "are healthy, do not stop any other server",
                     "one more server failure will cause an outage");
    }
}

void check_no_leader(struct findings *f)
{
    findings_add(f, FINDING_BAD, "quorum",
                 "make sure that a majority of the voting servers are running and can "
                 "reach each other. If a majority is permanently lost, see " MANUAL
                 "operations/disaster-recovery.md",
                 "the cluster has no leader: writes and linearizable reads are blocked");
}

/* --- security --- */

static void report_unenforced(struct findings *f, const struct cluster_facts *c,
                              enum enforcement mode)
{
    const bool open = mode == ENFORCEMENT_OPEN;
    struct buf ids = { 0 };
    unsigned count = 0;

    for (size_t i = 0; i < c->count; i++) {
        if (c->servers[i].node == 0 || c->servers[i].enforcement != mode) continue;
        buf_printf(&ids, "%s%" PRIu32, count++ > 0 ? ", " : "", c->servers[i].node);
    }
    if (count == 0) return;
    findings_add(f, open ? FINDING_BAD : FINDING_WARN, "access",
                 open ? "on every server, configure `tls` and set `access = closed`. "
                        "Then restart the servers one at a time "
                        "(" MANUAL "operations/security.md)"
                      : "run `tidelock user refused` to see which requests would be "
                        "denied, and add the missing permission rules. Then set `access "
                        "= closed` on every server, and restart the servers one at a "
                        "time",
                 "permissions are not enforced on server%s %.*s (access = %s): any "
                 "client can read and write all data, even though you have defined users "
                 "and permission rules",
                 count > 1 ? "s" : "", (int) ids.len, (const char *) ids.ptr,
                 open ? "open" : "permissive");
    buf_fini(&ids);
}

/* Users are replicated, so one server that has them is enough. The others may lag, or run
 * a release that does not report them. */
void check_enforcement(struct findings *f, const struct cluster_facts *c)
{
    bool has_users = false;

    for (size_t i = 0; i < c->count; i++) has_users |= c->servers[i].has_users;
    if (!has_users) return;
    report_unenforced(f, c, ENFORCEMENT_OPEN);
    report_unenforced(f, c, ENFORCEMENT_PERMISSIVE);
}

static void check_exposure(struct findings *f, const struct server_facts *s)
{
    if (!s->exposed) return;
    findings_add(f, FINDING_WARN, "exposure",
                 "enable TLS and authentication (" MANUAL
                 "operations/security.md), or listen on "
                 "a loopback address only",
                 "server %" PRIu32 " does not require authentication: any client that can "
                 "connect can read and write all data",
                 s->node);
}

static void check_certificate(struct findings *f, const struct server_facts *s)
{
    static const char to_do[] =
        "replace the certificate files that the server's `tls` setting names; the server "
        "reloads the files within seconds";

    if (!s->tls_expires || s->tls_days > CHECK_CERT_WARN_DAYS) return;
    if (s->tls_days == 0) {
        findings_add(f, FINDING_BAD, "certificate", to_do,
                     "the certificate of server %" PRIu32 " expires within a day, or has "
                     "expired",
                     s->node);
        return;
    }
    findings_add(f, s->tls_days <= CHECK_CERT_BAD_DAYS ? FINDING_BAD : FINDING_WARN,
                 "certificate", to_do,
                 "the certificate of server %" PRIu32 " expires in %" PRIu32 " day%s",
                 s->node, s->tls_days, s->tls_days > 1 ? "s" : "");
}

void check_security(struct findings *f, const struct cluster_facts *c)
{
    check_enforcement(f, c);
    for (size_t i = 0; i < c->count; i++) {
        check_exposure(f, &c->servers[i]);
        check_certificate(f, &c->servers[i]);
    }
}

/* --- one server --- */

static void check_disk(struct findings *f, const struct server_facts *s)
{
    if (s->state_corrupt) {
        findings_add(f, FINDING_BAD, "state",
                     "check the server's disk for faults. In a single-server cluster, "
                     "restore a backup. In a larger cluster, the server repairs itself "
                     "with a snapshot from another server",
                     "the on-disk state of server %" PRIu32 " is corrupt", s->node);
    }
    if (s->disk_full) {
        findings_add(f, FINDING_BAD, "disk",
                     "free some disk space on the server, or delete nodes from the tree "
                     "(deleting works until the reserve is used up)",
                     "the disk of server %" PRIu32 " is full", s->node);
    } else if (s->disk_low) {
        findings_add(f, FINDING_WARN, "disk",
                     "free some disk space on the server, or enlarge the disk",
                     "the disk of server %" PRIu32 " is nearly full", s->node);
    }
    if (s->disk_us > CHECK_SLOW_DISK_US) {
        findings_add(f, FINDING_WARN, "disk_latency",
                     "a slow disk delays writes; check whether other processes use this "
                     "disk",
                     "the disk of server %" PRIu32 " takes %" PRIu32 " ms per write",
                     s->node, s->disk_us / 1000);
    }
}

static void check_background_work(struct findings *f, const struct server_facts *s)
{
    if (s->background_suspended) {
        findings_add(f, FINDING_WARN, "background_work",
                     "when the repair is done, restart the server without "
                     "`suspend-background-work`",
                     "server %" PRIu32
                     " has suspended its background work: while it leads, "
                     "no session or node expires, and no timer runs",
                     s->node);
    }
    if (s->background_skipped > 0) {
        findings_add(f, FINDING_BAD, "background_work",
                     "search that server's log for 'skipped an item', delete the data that "
                     "it names, and report a Tidelock bug",
                     "server %" PRIu32 " skips %" PRIu32 " expiries, timers or migrations "
                     "that it cannot process",
                     s->node, s->background_skipped);
    }
}

static void check_boot(struct findings *f, const struct server_facts *s)
{
    static const struct {
        enum boot_fault fault;
        const char *what, *to_do;
    } all[] = {
        { BOOT_SERVER_DISABLED, "does not start when its host boots",
          "run `systemctl enable tidelockd` on that host" },
        { BOOT_TIMER_DISABLED, "takes no backups after its host boots",
          "run `systemctl enable --now tidelock-backup.timer` on that host" },
        { BOOT_CONFIG_CHANGED,
          "runs with other settings than those in its configuration file",
          "run `tidelock restart` on that host, or undo the change" },
        { BOOT_INSTALL_UNFINISHED, "has an unfinished installation",
          "install that host's bundle again" },
        { BOOT_MOUNT_MISSING,
          "has its data on a disk that is not mounted when its host boots",
          "add the disk to /etc/fstab on that host" },
    };

    if (s->start_error[0] != '\0') {
        findings_add(f, FINDING_BAD, "boot",
                     "correct the file, and do not restart the server until `tidelockd "
                     "--check-config` succeeds on that host",
                     "server %" PRIu32 " could not start again: %s", s->node,
                     s->start_error);
    }
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if ((s->boot_faults & all[i].fault) == 0) continue;
        findings_add(f, FINDING_WARN, "boot", all[i].to_do, "server %" PRIu32 " %s",
                     s->node, all[i].what);
    }
}

void check_server(struct findings *f, const struct server_facts *s)
{
    check_boot(f, s);
    check_disk(f, s);
    check_background_work(f, s);
    if (s->bundle_outdated) {
        findings_add(f, FINDING_WARN, "bundle",
                     "run `tidelock deploy apply`, or install that host's current bundle",
                     "server %" PRIu32
                     " has an outdated bundle, and lacks a change to its settings",
                     s->node);
    }
    if (s->keys_suspended) {
        findings_add(f, FINDING_BAD, "access",
                     "check `tidelock user list` for keys that had been revoked, and then "
                     "run `tidelock delete /tidelock/suspended-keys`",
                     "server %" PRIu32
                     " rejects the access keys from before a restore or recovery",
                     s->node);
    }
    if (s->quarantined > 0) {
        findings_add(
            f, FINDING_WARN, "quarantine",
            "report it as a Tidelock bug, and stop the client that sent the "
            "request. To find that client, search the server logs for 'quarantined'",
            "server %" PRIu32 " has quarantined (blocked) a request, because that request "
            "crashed a server, or stalled it, in the last 10 minutes",
            s->node);
    }
    if (s->clock_offset_s >= CHECK_CLOCK_OFFSET_S ||
        s->clock_offset_s <= -CHECK_CLOCK_OFFSET_S) {
        findings_add(f, FINDING_WARN, "clock", "correct the server's clock, and enable NTP",
                     "the clock of server %" PRIu32 " differs from the other servers' "
                     "clocks by %" PRId64 " s",
                     s->node, s->clock_offset_s);
    }
}

/* --- backups and timers --- */

static void check_archive(struct findings *f, const struct server_facts *s)
{
    if (s->archive_error[0] != '\0') {
        findings_add(f, FINDING_WARN, "archive",
                     "check that the archive directory is mounted, has free space and is "
                     "writable by the server. Under systemd, the unit must list the "
                     "directory in ReadWritePaths",
                     "server %" PRIu32 " cannot write its archive: %s", s->node,
                     s->archive_error);
    } else if (s->archive_delay_ms / 1000 > CHECK_ARCHIVE_DELAY_S) {
        findings_add(f, FINDING_WARN, "archive",
                     "check whether the disk or network mount that holds the archive "
                     "directory is slow or hung",
                     "the archive of server %" PRIu32 " is %" PRIu64
                     " min behind the latest changes",
                     s->node, s->archive_delay_ms / MINUTE_MS);
    }
    if (s->upload_failing) {
        findings_add(f, FINDING_WARN, "upload",
                     "read `journalctl -u tidelock-upload` on its host, and check that the "
                     "unit runs",
                     "the archive of server %" PRIu32 " is not being uploaded, so the "
                     "off-site copy may lack recent writes",
                     s->node);
    }
    if (s->archive_gap) {
        findings_add(f, FINDING_WARN, "archive",
                     "take a new backup: systemctl start tidelock-backup",
                     "the archive of server %" PRIu32 " has a gap: some changes are "
                     "missing, so a point-in-time restore cannot reach any later time",
                     s->node);
    }
}

static void check_timers(struct findings *f, const struct server_facts *s)
{
    uint32_t named = s->timer_names[0] != '\0';
    char more[40] = "";

    if (s->timers_failing == 0) return;
    for (const char *c = s->timer_names; *c != '\0'; c++) named += *c == ',';
    if (named > 0 && named < s->timers_failing)
        snprintf(more, sizeof more, ", and %" PRIu32 " more", s->timers_failing - named);
    findings_add(f, FINDING_WARN, "timers",
                 "run `tidelock recipe log RECIPE` to see why the timer fails. The log "
                 "is lost when a server stops, so if it is empty, wait for the timer to "
                 "fail again (" MANUAL "recipes/triggers.md#failing-timers)",
                 "%" PRIu32 " timer%s failing%s%s%s", s->timers_failing,
                 s->timers_failing > 1 ? "s are" : " is", named > 0 ? ": " : "",
                 s->timer_names, more);
}

void check_cluster(struct findings *f, const struct cluster_facts *c)
{
    check_security(f, c);
    for (size_t i = 0; i < c->count; i++) {
        check_server(f, &c->servers[i]);
        check_archive(f, &c->servers[i]);
        check_timers(f, &c->servers[i]);
    }
    check_backups(f, c);
}
