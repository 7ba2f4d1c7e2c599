/* doctor.c -- `tidelock doctor`: reports impending problems and their remedies. */
#include <stdio.h>

#include "cli/cluster/status_checks.h"
#include "cli/commands.h"
#include "cli/cluster/security_warnings.h"
#include "cli/common/json.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum { BAD = 2, SLOW_DISK_US = 20000, CLOCK_S = 5 };

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks accounts;

struct findings {
    struct buf text;
    bool json;
    int worst; /* 0, CLI_FAILED, BAD: the exit status */
};

/* One line, and below it what to do. `to_do` NULL: all is well. */
static void find(struct findings *f, int severity, const char *what, const char *to_do)
{
    static const char *const words[] = { "ok", "warn", "bad" };

    if (severity > f->worst) f->worst = severity;
    if (!f->json) {
        buf_printf(&f->text, "%-5s %s\n", words[severity], what);
        if (to_do != NULL) buf_printf(&f->text, "      %s\n", to_do);
        return;
    }
    buf_printf(&f->text, "%s{\"level\":\"%s\",\"what\":", f->text.len > 1 ? "," : "",
               words[severity]);
    json_put_string(&f->text, bytes_str(what));
    buf_printf(&f->text, ",\"to_do\":");
    if (to_do != NULL) {
        json_put_string(&f->text, bytes_str(to_do));
    } else {
        buf_printf(&f->text, "null");
    }
    buf_printf(&f->text, "}");
}

/* --- the cluster --- */

static void look_at_margin(struct findings *f)
{
    char what[128];

    if (accounts.leader < 0) {
        find(f, BAD, "the cluster has no leader: writes and linearizable reads are blocked",
             "start the servers that are down, until a majority of the voters is running");
        return;
    }
    const int tolerates = status_checks_tolerates(&accounts);
    const int voters = __builtin_popcount(accounts.at[accounts.leader].voters);
    if (tolerates > 0) {
        snprintf(what, sizeof what, "%d of %d voting servers can fail without an outage",
                 tolerates, voters);
        find(f, 0, what, NULL);
    } else if (voters < 3) {
        snprintf(what, sizeof what, "a cluster of %d cannot tolerate a server failure",
                 voters);
        find(f, 1, what,
             "grow the cluster to three or five servers with tidelockd --join "
             "(docs/operations/membership.md)");
    } else {
        find(f, BAD, "one more server failure will cause an outage",
             "start the servers that are down; `tidelock status` lists them");
    }
}

static void look_at_versions(struct findings *f)
{
    const struct probe *first = NULL;
    char what[128];

    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];
        if (p->node == 0) continue;
        if (first == NULL) first = p;
        if (strcmp(p->version, first->version) == 0 &&
            p->level_newest == first->level_newest)
            continue;
        snprintf(what, sizeof what, "server %u runs version %s, and server %u runs %s",
                 (unsigned) first->node, first->version, (unsigned) p->node, p->version);
        find(f, 1, what, "finish the upgrade: docs/operations/upgrading.md");
        return;
    }
    if (first == NULL) return;
    snprintf(what, sizeof what, "all reachable servers run version %s", first->version);
    find(f, 0, what, NULL);
}

/* --- each server --- */

/* Whether there was nothing to find. */
static bool look_at_disk(struct findings *f, const struct server_status *a)
{
    char what[160];

    if (a->differs) {
        snprintf(what, sizeof what, "the on-disk state of server %u is corrupt",
                 (unsigned) a->node);
        find(f, BAD, what,
             "check that disk; the server repairs itself with a snapshot from "
             "another server");
    }
    if (a->disk_full) {
        snprintf(what, sizeof what, "the disk of server %u is full", (unsigned) a->node);
        find(f, BAD, what,
             "free disk space on that server, or delete nodes (deletes still work)");
    }
    if (a->disk_us > SLOW_DISK_US) {
        snprintf(what, sizeof what, "the disk of server %u takes %u ms per write",
                 (unsigned) a->node, (unsigned) (a->disk_us / 1000));
        find(f, 1, what,
             "every write waits for a majority of the disks; check whether "
             "other processes use this disk");
    }
    return !a->differs && !a->disk_full && a->disk_us <= SLOW_DISK_US;
}

static bool look_at_quarantine(struct findings *f, const struct server_status *a)
{
    char what[160];

    if (!a->quarantines) return true;
    snprintf(what, sizeof what,
             "server %u rejects a request that crashed a server in the last 10 minutes",
             (unsigned) a->node);
    find(f, 1, what,
         "search the logs for 'quarantined', stop the sender and report the bug");
    return false;
}

static bool look_at_clock(struct findings *f, const struct server_status *a)
{
    char what[128];

    if (a->clock_off_s < CLOCK_S && a->clock_off_s > -CLOCK_S) return true;
    snprintf(what, sizeof what,
             "the clock of server %u differs from the other servers' clocks by %lld s",
             (unsigned) a->node, (long long) a->clock_off_s);
    find(f, 1, what, "set the clock and enable NTP");
    return false;
}

static bool look_at_limits(struct findings *f, const struct server_status *a)
{
    static const char to_do[] =
        "find the client with `tidelock top` and `tidelock session list`, "
        "or raise the limit: docs/reference/limits.md";
    char what[256];
    bool good = true;

    for (size_t i = 0; i < a->limits_count; i++) {
        const struct server_status_limit *l = &a->limits[i];

        snprintf(what, sizeof what, "server %u: the limit on %s was reached %llu s ago%s%s",
                 (unsigned) a->node, l->name, (unsigned long long) (l->ago_ms / 1000),
                 l->user[0] != '\0' ? " by user " : "", l->user);
        find(f, l->paces ? 0 : 1, what, l->paces ? NULL : to_do);
        good &= l->paces;
    }
    return good;
}

static bool look_at_connection(struct findings *f, size_t i)
{
    char name[SERVER_TEXT_MAX], what[SERVER_TEXT_MAX + 300];

    server_text(&servers.at[i], name);
    if (probes[i].node == 0) {
        snprintf(what, sizeof what, "%s does not respond: %s", name, probes[i].why);
        find(f, 1, what, "start the server, or remove it with `tidelock member remove`");
    } else if (accounts.foreign[i]) {
        snprintf(what, sizeof what, "server %u at %s belongs to another cluster",
                 (unsigned) probes[i].node, name);
        find(f, BAD, what,
             "stop the servers of the obsolete cluster and rejoin them with "
             "empty data directories");
    } else if (accounts.cut_off[i]) {
        snprintf(what, sizeof what, "server %u cannot exchange messages with the leader",
                 (unsigned) probes[i].node);
        find(f, BAD, what,
             "check the network, and the server's `peer` and `members` settings");
    } else {
        return true;
    }
    return false;
}

static void look_at_servers(struct findings *f)
{
    bool good = true;

    for (size_t i = 0; i < servers.count; i++) {
        good &= look_at_connection(f, i);
        if (probes[i].node == 0) continue;
        good &= look_at_disk(f, &accounts.at[i]);
        good &= look_at_quarantine(f, &accounts.at[i]);
        good &= look_at_clock(f, &accounts.at[i]);
        good &= look_at_limits(f, &accounts.at[i]);
    }
    if (good)
        find(f, 0, "all servers respond; their disks, clocks and connections are healthy",
             NULL);
}

static void look_at_doors(struct findings *f)
{
    struct server_security d;

    for (size_t i = 0; i < servers.count; i++) {
        if (security_warning_open(&probes[i], &d))
            find(f, d.bad ? BAD : 1, d.what, d.to_do);
        if (security_warning_expiry(&probes[i], &d))
            find(f, d.bad ? BAD : 1, d.what, d.to_do);
    }
}

int command_doctor(const struct options *o)
{
    const uint64_t limit_ms = o->timeout_ms < 2000 ? o->timeout_ms : 2000;
    struct findings f = { .json = o->json };
    char why[300];

    if (remote_servers(o->servers, &servers, why, sizeof why) != 0)
        return report_error(o->command, ERR_CONFIG, why);
    if (probe_all(probes, &servers, limit_ms) == 0)
        return report_error(o->command, ERR_UNREACHABLE, probes[0].why);
    status_checks_collect(&accounts, probes, &servers, limit_ms);
    if (f.json) buf_put_u8(&f.text, '[');
    look_at_margin(&f);
    look_at_servers(&f);
    look_at_versions(&f);
    look_at_doors(&f);
    if (f.json) buf_put_bytes_raw(&f.text, BYTES_LIT("]\n"));
    const int status = report_write(o->command, buf_bytes(&f.text));
    buf_fini(&f.text);
    return status == CLI_OK ? f.worst : status;
}
