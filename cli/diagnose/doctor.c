/* doctor.c -- `tidelock doctor`: reports impending problems and their remedies.
 *
 * This file checks what only a client can see: which addresses respond, and whether the
 * servers agree. core/health/checks.h checks what the servers report about themselves. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/cluster/status_checks.h"
#include "cli/commands.h"
#include "cli/common/clock.h"
#include "cli/common/credentials.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "cli/diagnose/certificate_check.h"
#include "cli/diagnose/migration_check.h"
#include "cli/diagnose/quota_check.h"
#include "cli/diagnose/trigger_check.h"
#include "core/base/errors.h"
#include "core/client/access_file.h"
#include "core/health/checks.h"
#include "core/base/escape.h"

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks statuses;

/* --- the cluster --- */

static uint32_t followed_leader(void)
{
    return probe_followed_leader(probes, servers.count);
}

static bool has_quorum(void)
{
    return statuses.leader >= 0 && status_checks_tolerates(&statuses) >= 0;
}

/* True if the cluster is still bootstrapping: no responding server has joined it yet. */
static bool is_bootstrapping(void)
{
    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node == 0) continue;
        if (statuses.at[i].node == 0 || statuses.at[i].joined) return false;
    }
    return true;
}

static bool has_obsolete_server(void)
{
    for (size_t i = 0; i < servers.count; i++) {
        if (statuses.at[i].obsolete) return true;
    }
    return false;
}

/* `otherwise` is the advice if the server rejects the client's credentials. */
static const char *rejection_advice(const struct probe *p, const char *otherwise)
{
    if (p->rejection != ERR_BUSY) return otherwise;
    return "close some connections, or run `tidelock doctor` as an administrator";
}

static void check_quorum(struct findings *f)
{
    if (has_quorum()) {
        check_fault_tolerance(f, __builtin_popcount(statuses.at[statuses.leader].voters),
                              status_checks_tolerates(&statuses));
    } else if (statuses.leader >= 0) {
        findings_add(f, FINDING_BAD, "quorum",
                     "start the stopped servers, and check the network between the servers",
                     "server %u is the leader, but no majority responds to it",
                     (unsigned) probes[statuses.leader].node);
    } else if (probe_find_rejecting_leader(probes, &servers) >= 0) {
        const struct probe *leader = &probes[probe_find_rejecting_leader(probes, &servers)];

        findings_add(f, FINDING_WARN, "quorum",
                     rejection_advice(leader, PROBE_CREDENTIALS_ADVICE),
                     "the leader, server %u, rejects this client, so the quorum was not "
                     "checked",
                     (unsigned) followed_leader());
    } else if (has_obsolete_server()) {
        findings_add(f, FINDING_BAD, "quorum",
                     "run `tidelock doctor` on the restored or recovered server, and start "
                     "that server if it is down",
                     "no leader of the rebuilt cluster was found, so its quorum was not "
                     "checked");
    } else if (followed_leader() != 0) {
        findings_add(
            f, FINDING_BAD, "quorum",
            "the leader may have just failed, so run `tidelock doctor` again. If the "
            "problem remains, check the leader's `advertise` address, the network and "
            "this client's credentials",
            "the leader, server %u, could not be queried, so the quorum was not "
            "checked",
            (unsigned) followed_leader());
    } else if (is_bootstrapping()) {
        findings_add(f, FINDING_BAD, "quorum",
                     "start the other servers. If the empty servers still wait, their logs "
                     "have the next step",
                     "the cluster has no leader: the responding servers have no data yet, "
                     "and are waiting for the first contact with all other members");
    } else {
        check_no_leader(f);
    }
}

static void check_own_key(struct findings *f, uint64_t until_ms)
{
    const uint64_t warn_ms = UINT64_C(24) * 3600 * 1000 * CHECK_CERT_WARN_DAYS;

    if (until_ms == 0 || until_ms > clock_utc_ms() + warn_ms) return;
    findings_add(f, FINDING_WARN, "certificate", "get a new key with `tidelock user add`",
                 "this client's access key expires at %s", report_time(until_ms).text);
}

static bool is_upgrade_unfinished(void)
{
    if (statuses.leader < 0) return false;
    const struct probe *leader = &probes[statuses.leader];

    return leader->level < leader->level_newest;
}

static void check_versions(struct findings *f)
{
    const struct probe *first = NULL;

    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        if (p->node == 0) continue;
        if (first == NULL) first = p;
        if (strcmp(p->version, first->version) == 0 &&
            p->level_newest == first->level_newest)
            continue;
        findings_add(f, FINDING_WARN, "version",
                     "finish the upgrade: " MANUAL "operations/upgrading.md",
                     "server %u runs version %s, and server %u runs %s",
                     (unsigned) first->node, first->version, (unsigned) p->node,
                     p->version);
        return;
    }
    if (first == NULL) return;
    if (is_upgrade_unfinished()) {
        findings_add(
            f, FINDING_WARN, "version",
            "when all servers are upgraded and you will not roll back, run `tidelock "
            "upgrade finish`",
            "all reachable servers run version %s, but the upgrade is not finished",
            first->version);
        return;
    }
    findings_add(f, FINDING_OK, "version", NULL, "all reachable servers run version %s",
                 first->version);
}

static bool is_voter(const struct probe *p)
{
    return p->node >= 1 && p->node <= NODES_MAX && !statuses.foreign[p - probes] &&
           (statuses.at[statuses.leader].voters >> (p->node - 1) & 1) != 0;
}

static uint32_t voters_in_zone(const char *zone)
{
    uint32_t ids = 0;

    for (const struct probe *p = probes; p < probes + servers.count; p++) {
        if (is_voter(p) && strcmp(p->zone, zone) == 0) ids |= UINT32_C(1) << (p->node - 1);
    }
    return ids;
}

/* Warns if losing one zone would lose the quorum. There is no warning if the voters are
 * spread evenly over exactly two zones, because no placement would be safer. */
static void check_zones(struct findings *f)
{
    if (!has_quorum()) return;
    const int voters = __builtin_popcount(statuses.at[statuses.leader].voters);
    const char *largest = "";
    uint32_t seen = 0;
    int zones = 0, most = 0;

    for (const struct probe *p = probes; p < probes + servers.count; p++) {
        const uint32_t ids = p->zone[0] == '\0' ? 0 : voters_in_zone(p->zone);

        zones += (ids & ~seen) != 0;
        seen |= ids;
        if (__builtin_popcount(ids) <= most) continue;
        most = __builtin_popcount(ids);
        largest = p->zone;
    }
    if (zones < 2 || voters - most > voters / 2) return;
    const bool avoidable = zones > 2 || most > voters / 2 + 1;

    findings_add(
        f, avoidable ? FINDING_WARN : FINDING_OK, "zones",
        avoidable ? "spread the voters evenly over three zones (" MANUAL
                    "operations/zones.md)"
                  : NULL,
        "%d of %d voting servers are in the zone %s, so losing it causes an outage", most,
        voters, largest);
}

static void check_preferred_leader(struct findings *f)
{
    if (!has_quorum()) return;
    const struct probe *leader = &probes[statuses.leader], *best = leader;
    char to_do[256];

    for (const struct probe *p = probes; p < probes + servers.count; p++) {
        if (is_voter(p) && p->lead_priority > best->lead_priority) best = p;
    }
    if (best == leader) return;
    snprintf(to_do, sizeof to_do,
             "wait for a minute: the server with the highest priority normally takes "
             "over, unless the leader was chosen manually. To switch now, run `tidelock "
             "transfer --node %u`. See " MANUAL "operations/zones.md",
             (unsigned) best->node);
    findings_add(f, FINDING_WARN, "leader", to_do,
                 "server %u is the leader, although server %u has a higher lead-priority",
                 (unsigned) leader->node, (unsigned) best->node);
}

/* --- each address --- */

static bool has_responded(uint32_t node)
{
    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node == node) return true;
    }
    return false;
}

/* True if `address` no longer belongs to a cluster member. An address that does not respond
 * is obsolete only if every member has responded and advertises a different address. */
static bool is_obsolete(size_t i, const char *address)
{
    if (statuses.leader < 0 || statuses.foreign[i]) return false;
    const struct probe *leader = &probes[statuses.leader];

    for (size_t m = 0; m < leader->members_count; m++) {
        const struct probe_member *member = &leader->members[m];

        if (member->node == probes[i].node) return false;
        if (probes[i].node != 0) continue;
        if (!has_responded(member->node) || strcmp(member->client, address) == 0)
            return false;
    }
    return true;
}

static void report_obsolete(struct findings *f, const struct options *o,
                            const char *address)
{
    const char *file = access_file_path(NULL), *env = getenv("TIDELOCK_SERVERS");
    const bool has_env = env != NULL && env[0] != '\0' && !options_given(o, FLAG_ACCESS);
    struct buf to_do = { 0 };

    buf_put_text(&to_do, "if this host has yet to join, as after `tidelock deploy add` or "
                         "`restore`, install its bundle. Otherwise, ");
    if (options_given(o, FLAG_SERVERS))
        buf_put_text(&to_do, "delete this obsolete address from --servers");
    else if (has_env || file == NULL)
        buf_put_text(&to_do, "delete this obsolete address from TIDELOCK_SERVERS");
    else
        buf_printf(&to_do, "delete this obsolete address from the `servers` line of %s",
                   file);
    buf_put_text(&to_do,
                 ". Other clients may also have the obsolete address in their access "
                 "files or settings");
    buf_put_u8(&to_do, '\0');
    findings_add(f, FINDING_WARN, "address", (const char *) to_do.ptr,
                 "%s is not the address of a member of this cluster", address);
    buf_fini(&to_do);
}

/* Warns that an address in the local server's configuration file is not a cluster member.
 * `i` is 0 for the local server's own address. Called only while the local server is
 * down. */
static void report_configured_stranger(struct findings *f, size_t i, const char *address)
{
    if (i > 0) {
        findings_add(
            f, FINDING_WARN, "address",
            "if that server should be a member, run `tidelock doctor` on its machine",
            "%s is in this machine's server configuration, but is not a member of "
            "the cluster",
            address);
        return;
    }
    findings_add(
        f, FINDING_WARN, "address",
        "`journalctl -u tidelockd` shows why it stopped. If you no longer need it, run "
        "`systemctl disable tidelockd`. To add it to the cluster, run `tidelockd set-aside "
        "--config /etc/tidelock/tidelockd.conf` and `systemctl start tidelockd`. If it was "
        "removed, first run `tidelock member add` with its peer address on a running "
        "server",
        "this machine's server, %s, is down and is not a member of the cluster", address);
}

/* True if the member with this address responds to the leader. */
static bool follows_leader(const char *address)
{
    if (statuses.leader < 0) return false;
    const struct probe *leader = &probes[statuses.leader];

    for (size_t m = 0; m < leader->members_count; m++) {
        const struct probe_member *member = &leader->members[m];

        if (strcmp(member->client, address) != 0 || member->node < 1 ||
            member->node > NODES_MAX)
            continue;
        return (statuses.at[statuses.leader].silent >> (member->node - 1) & 1) == 0;
    }
    return false;
}

static void report_silent(struct findings *f, size_t i, const char *address)
{
    const char *to_do = "start the server, or restart it if it hangs";

    if (strstr(probes[i].why, "TLS") != NULL ||
        strstr(probes[i].why, "certificate") != NULL) {
        to_do = "the server is running, but TLS failed; compare its certificate with this "
                "client's CA (" MANUAL "operations/certificates.md)";
    } else if (follows_leader(address)) {
        to_do = "the server is connected to the leader, but this client cannot connect to "
                "it; check the server's `client` and `advertise` addresses, the firewall "
                "and this client's credentials";
    } else if (has_quorum()) {
        to_do =
            "start the server, or restart it if it hangs; if it is permanently lost, "
            "run `tidelock deploy replace` (without `deploy`: `tidelock member remove`)";
    }
    findings_add(f, FINDING_WARN, "connection", to_do, "%s does not respond: %s", address,
                 probes[i].why);
}

static void check_address(struct findings *f, const struct options *o, size_t i)
{
    char address[SERVER_TEXT_MAX];

    server_text(&servers.at[i], address);
    if (statuses.lacks_key[i]) {
        findings_add(f, FINDING_BAD, "connection", STATUS_SPLIT_ADVICE,
                     STATUS_SPLIT_FINDING, address);
    } else if (statuses.at[i].obsolete) {
        findings_add(f, FINDING_BAD, "connection", STATUS_OBSOLETE_ADVICE,
                     STATUS_OBSOLETE_FINDING, (unsigned) probes[i].node);
    } else if (is_obsolete(i, address) && credentials_use_configured_servers()) {
        report_configured_stranger(f, i, address);
    } else if (is_obsolete(i, address)) {
        report_obsolete(f, o, address);
    } else if (probes[i].rejection != 0) {
        findings_add(f, FINDING_WARN, "connection",
                     rejection_advice(
                         &probes[i],
                         "pass an access file that this server accepts (--access FILE), "
                         "or run `tidelock doctor` as root on a server's machine"),
                     "%s is running, but rejects this client and was not checked: %s",
                     address, probes[i].why);
    } else if (probes[i].node == 0) {
        report_silent(f, i, address);
    } else if (statuses.at[i].node == 0) {
        findings_add(f, FINDING_WARN, "connection", "run `tidelock doctor` again",
                     "server %u stopped responding during the check",
                     (unsigned) probes[i].node);
    } else if (statuses.foreign[i]) {
        findings_add(f, FINDING_BAD, "connection",
                     "decide which cluster to keep. Stop the servers of the other "
                     "cluster, and rejoin them with empty data directories. If you ran "
                     "`tidelockd recover`, keep the recovered cluster",
                     "server %u at %s belongs to another cluster",
                     (unsigned) probes[i].node, address);
    } else if (statuses.cut_off[i]) {
        findings_add(f, FINDING_BAD, "connection",
                     "check the network, and the server's `peer` and `members` settings",
                     "server %u cannot exchange messages with the leader",
                     (unsigned) probes[i].node);
    }
}

static void check_limits(struct findings *f, const struct server_status *a)
{
    static const char to_do[] =
        "run `tidelock top` and `tidelock session list` to find the client that reached "
        "the limit. To raise the limit, see " MANUAL "reference/limits.md";

    for (size_t i = 0; i < a->limits_count; i++) {
        const struct server_status_limit *l = &a->limits[i];

        findings_add(f, l->paces ? FINDING_OK : FINDING_WARN, "limit",
                     l->paces ? NULL : to_do,
                     "server %u: the limit on %s was reached %llu s ago%s%s",
                     (unsigned) a->node, l->name, (unsigned long long) (l->ago_ms / 1000),
                     l->user[0] != '\0' ? " by user " : "", l->user);
    }
}

/* True if every member responded, and none reported a problem with its machine. */
static bool are_servers_healthy(void)
{
    struct findings problems = { 0 };

    if (!has_quorum() || !status_checks_are_complete(&statuses)) return false;
    const struct probe *leader = &probes[statuses.leader];
    bool healthy = true;

    for (size_t m = 0; m < leader->members_count; m++)
        healthy &= has_responded(leader->members[m].node);
    for (size_t i = 0; i < servers.count; i++) {
        healthy &= statuses.at[i].node == probes[i].node;
        check_server(&problems, &statuses.facts[i]);
    }
    healthy &= problems.count == 0;
    findings_fini(&problems);
    return healthy;
}

static void check_servers(struct findings *f, const struct options *o)
{
    const struct cluster_facts cluster = { statuses.facts, servers.count, clock_utc_ms() };

    for (size_t i = 0; i < servers.count; i++) {
        check_address(f, o, i);
        check_limits(f, &statuses.at[i]);
    }
    const bool own_is_down = credentials_use_configured_servers() && probes[0].node == 0;

    if (!own_is_down && are_servers_healthy()) {
        findings_add(
            f, FINDING_OK, "connection", NULL,
            "all servers respond; their disks, clocks and connections are healthy");
    }
    check_cluster(f, &cluster);
}

/* --- output --- */

static void put_plain(struct buf *text, const struct findings *f)
{
    for (size_t i = 0; i < f->count; i++) {
        buf_printf(text, "%-5s ", finding_level_name(f->at[i].level));
        escape_put(text, bytes_str(f->at[i].what));
        if (f->at[i].to_do != NULL) {
            buf_put_text(text, "\n      ");
            escape_put(text, bytes_str(f->at[i].to_do));
        }
        buf_put_u8(text, '\n');
    }
}

/* Frees the findings, and returns the exit status. */
static int print(const struct options *o, struct findings *f)
{
    const enum finding_level worst = findings_worst(f);
    struct buf text = { 0 };

    if (o->json) {
        findings_put_json(f, &text);
        buf_put_u8(&text, '\n');
    } else {
        put_plain(&text, f);
    }
    const int status = report_print(o->command, &text);

    findings_fini(f);
    return status == CLI_OK ? (int) worst : status;
}

static int report_no_response(const struct options *o)
{
    struct findings f = { 0 };

    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].rejection == 0) continue;
        const int status = probe_report_failure(o->command, probes, &servers);

        if (probes[i].rejection == ERR_BAD_KEY) {
            report_note(
                o->command,
                "if this cluster is new, install the remaining bundles: admin.access "
                "works only once all hosts run");
        }
        return status;
    }
    findings_add(
        &f, FINDING_BAD, "quorum",
        "check `systemctl status tidelockd` on each machine; if the servers are "
        "running, check the addresses and the network",
        "no server responds: the cluster is down, or unreachable from this machine");
    for (size_t i = 0; i < servers.count; i++) check_address(&f, o, i);
    (void) print(o, &f);
    return probe_report_failure(o->command, probes, &servers);
}

int command_doctor(const struct options *o)
{
    const uint64_t limit_ms = o->timeout_ms < 2000 ? o->timeout_ms : 2000;
    struct findings f = { 0 };
    char why[300];

    if (remote_servers(o->servers, &servers, why, sizeof why) != 0)
        return report_error(o->command, ERR_CONFIG, why);
    if (status_checks_survey(&statuses, probes, &servers, limit_ms) == 0)
        return report_no_response(o);
    check_quorum(&f);
    check_servers(&f, o);
    check_versions(&f);
    check_zones(&f);
    check_preferred_leader(&f);
    if (has_quorum() && statuses.at[statuses.leader].has_quotas)
        quota_check(&f, &servers.at[statuses.leader], limit_ms);
    certificate_check(&f, o);
    if (has_quorum()) check_own_key(&f, statuses.at[statuses.leader].key_until_ms);
    /* Check migrations only if there are any. The check needs `admin` or an `own` rule, and the
     * server records a denial for users who have neither. */
    if (has_quorum() && statuses.at[statuses.leader].has_migrations) migration_check(&f, o);
    if (has_quorum() && statuses.facts[statuses.leader].enforcement == ENFORCEMENT_CLOSED)
        trigger_check(&f, &servers.at[statuses.leader], limit_ms);
    return print(o, &f);
}
