/* status.c -- `tidelock status`: every server that is given, and every member they name. */
#include <stdio.h>

#include "cli/cluster/placement.h"
#include "cli/cluster/status_checks.h"
#include "cli/commands.h"
#include "cli/common/columns.h"
#include "cli/common/json.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "cli/common/probe.h"
#include "core/base/errors.h"
#include "core/health/checks.h"
#include "core/base/escape.h"

/* What was asked: probes[i] is the answer of servers.at[i]. */
static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks accounts;

static const char *role_of(size_t i)
{
    if (probes[i].rejection != 0) return "unknown";
    if (accounts.foreign[i]) return "foreign";
    if (accounts.at[i].obsolete) return "obsolete";
    if (accounts.differs[i]) return "damaged";
    return accounts.cut_off[i] ? "cut off" : probe_role(&probes[i]);
}

/* The id of a server that did not answer, from what the others say; 0 = nobody knows. */
static uint32_t id_of(size_t i)
{
    char name[SERVER_TEXT_MAX];

    if (probes[i].node != 0) return probes[i].node;
    server_text(&servers.at[i], name);
    for (size_t k = 0; k < servers.count; k++) {
        for (size_t m = 0; m < probes[k].members_count; m++) {
            if (strcmp(probes[k].members[m].client, name) == 0) {
                return probes[k].members[m].node;
            }
        }
    }
    return 0;
}

static void put_json_doors(struct buf *text, const struct probe *p)
{
    if (p->access[0] != '\0') buf_printf(text, ",\"access\":\"%s\"", p->access);
    if (p->exposed) buf_printf(text, ",\"exposed\":true");
    if (p->tls_ends) buf_printf(text, ",\"tls_days\":%u", (unsigned) p->tls_days);
}

static void put_json(struct buf *text)
{
    buf_put_bytes_raw(text, BYTES_LIT("{\"servers\":["));
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];
        const uint32_t id = id_of(i);
        char name[SERVER_TEXT_MAX];

        buf_put_bytes_raw(text, bytes_str(i == 0 ? "{\"id\":" : ",{\"id\":"));
        if (id == 0) {
            buf_put_bytes_raw(text, BYTES_LIT("null"));
        } else {
            buf_printf(text, "%u", id);
        }
        buf_printf(text, ",\"role\":\"%s\",\"client\":",
                   p->rejection != 0 ? "unknown" : probe_role(p));
        json_put_string(text, bytes_str(server_text(&servers.at[i], name)));
        if (p->node != 0) {
            buf_printf(text, ",\"applied\":%llu,\"zxid\":%llu,\"version\":",
                       (unsigned long long) p->applied, (unsigned long long) p->zxid);
            json_put_string(text, bytes_str(p->version));
            put_json_doors(text, p);
            placement_put_json(text, bytes_str(p->zone), p->lead_priority);
            if (accounts.facts[i].has_users) buf_put_text(text, ",\"has_users\":true");
        } else {
            buf_put_bytes_raw(text,
                              BYTES_LIT(",\"applied\":null,\"zxid\":null,\"error\":"));
            json_put_string(text, bytes_str(p->why));
        }
        if (accounts.cut_off[i]) buf_put_bytes_raw(text, BYTES_LIT(",\"cut_off\":true"));
        if (accounts.facts[i].disk_full) buf_put_text(text, ",\"disk_full\":true");
        if (accounts.foreign[i]) buf_put_bytes_raw(text, BYTES_LIT(",\"foreign\":true"));
        if (accounts.at[i].obsolete) buf_put_text(text, ",\"obsolete\":true");
        if (accounts.differs[i])
            buf_put_bytes_raw(text, BYTES_LIT(",\"state_differs\":true"));
        buf_put_u8(text, '}');
    }
    buf_put_u8(text, ']');
    if (accounts.leader >= 0)
        buf_printf(text, ",\"leader\":%u,\"tolerates\":%d", probes[accounts.leader].node,
                   status_checks_tolerates(&accounts));
    buf_put_bytes_raw(text, BYTES_LIT("}\n"));
}

/* A socket path can be much longer than an address. */
static int client_column_width(void)
{
    char name[SERVER_TEXT_MAX];
    size_t width = 24;

    for (size_t i = 0; i < servers.count; i++) {
        const size_t len = strlen(server_text(&servers.at[i], name));

        if (len > width) width = len;
    }
    return (int) width;
}

static void put_plain(struct buf *text)
{
    const uint64_t newest = accounts.leader < 0 ? 0 : probes[accounts.leader].applied;
    const int width = client_column_width();
    bool has_placement = false;

    for (size_t i = 0; i < servers.count; i++)
        has_placement |= probes[i].zone[0] != '\0' || probes[i].lead_priority != 0;
    buf_printf(text, "%-3s %-9s %-*s %10s %14s %8s%s\n", "id", "role", width, "client",
               "applied", "zxid", "behind", has_placement ? PLACEMENT_HEADINGS : "");
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];
        char id[12] = "-", name[SERVER_TEXT_MAX];

        if (id_of(i) != 0) snprintf(id, sizeof id, "%u", id_of(i));
        buf_printf(text, "%-3s %-9s %-*s ", id, role_of(i), width,
                   server_text(&servers.at[i], name));
        if (p->node == 0) {
            escape_put(text, bytes_str(p->why));
        } else if (accounts.leader < 0) {
            buf_printf(text, "%10llu %14llu %8s", (unsigned long long) p->applied,
                       (unsigned long long) p->zxid, "-");
        } else {
            buf_printf(
                text, "%10llu %14llu %8llu", (unsigned long long) p->applied,
                (unsigned long long) p->zxid,
                (unsigned long long) (newest > p->applied ? newest - p->applied : 0));
        }
        if (has_placement && p->node != 0)
            placement_put_columns(text, bytes_str(p->zone), p->lead_priority);
        buf_put_u8(text, '\n');
    }
    if (accounts.leader >= 0 && columns_of_terminal() == 0) return;
    buf_put_text(text, "\napplied: log entries applied; zxid: last transaction ID; "
                       "behind: entries behind the leader\n");
}

/* False: the next failure is an outage. Says nothing else, for cron sends what is said. */
static bool bears_a_failure(const char *command)
{
    if (status_checks_tolerates(&accounts) > 0) return true;
    report_note(command, "one more server failure will cause an outage; start the servers "
                         "that are down, free full disks, or add servers");
    return false;
}

static void warn_about_security(const char *command)
{
    const struct cluster_facts cluster = { .servers = accounts.facts,
                                           .count = accounts.count };
    struct findings f = { 0 };

    check_security(&f, &cluster);
    for (size_t i = 0; i < f.count; i++)
        report_note(command, "WARNING: %s; %s", f.at[i].what, f.at[i].to_do);
    findings_fini(&f);
}

static void tell_obsolete(const char *command)
{
    for (size_t i = 0; i < accounts.count; i++) {
        if (!accounts.at[i].obsolete) continue;
        report_note(command, STATUS_OBSOLETE_FINDING "; " STATUS_OBSOLETE_ADVICE,
                    (unsigned) accounts.at[i].node);
    }
}

int command_status(const struct options *o)
{
    struct buf text = { 0 };
    char why[300];
    size_t answered;
    int status;

    if (remote_servers(o->servers, &servers, why, sizeof why) != 0) {
        return report_error(o->command, ERR_CONFIG, why);
    }
    const uint64_t limit_ms = o->timeout_ms < 2000 ? o->timeout_ms : 2000;

    answered = status_checks_survey(&accounts, probes, &servers, limit_ms);
    if (answered == 0) return probe_report_failure(o->command, probes, &servers);
    if (o->json) {
        put_json(&text);
    } else {
        put_plain(&text);
    }
    status = report_print(o->command, &text);
    if (status != CLI_OK) return status;
    warn_about_security(o->command);
    status_checks_print_split(&accounts, &servers, o->command);
    tell_obsolete(o->command);
    if (accounts.leader < 0) return probe_report_no_leader(o->command, probes, &servers);
    status_checks_print(&accounts, o->command);
    const bool bears = !options_given(o, FLAG_CHECK) || bears_a_failure(o->command);
    const bool good = status_checks_are_complete(&accounts) && status_checks_are_consistent(&accounts);
    return good && bears ? CLI_OK : CLI_FAILED;
}
