/* upgrade.c -- `tidelock upgrade`: shows and changes the cluster's format level.
 *
 * Each server reports its own levels, so `status` also works without a leader. A request to
 * change the level goes to the leader. The request names the target level, so it is safe to
 * retry. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/probe.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum {
    LOOK_US = 50000,
    /* Each attempt has this timeout, so that a dead leader cannot use up the command's
     * timeout. */
    ATTEMPT_MS = 2000,
};

static struct servers servers;
static struct probe probes[SERVERS_MAX];

struct upgrade_standing {
    uint32_t level; /* The cluster's format level, or 0 if no server responded. */
    /* The format level to upgrade to: the newest that any server supports. 0 if the cluster
     * is already there. */
    uint32_t next;
    size_t missing;   /* servers that do not support `next`, or did not respond */
    uint64_t open_ms; /* the longest uptime of a server that supports `next` */
};

/* Summarizes the probe results. The cluster's level is the highest that any server reports,
 * because the other servers may lag. */
static struct upgrade_standing look(void)
{
    struct upgrade_standing s = { 0 };
    uint32_t newest = 0;

    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        if (p->node != 0 && p->level > s.level) s.level = p->level;
        if (p->node != 0 && p->level_newest > newest) newest = p->level_newest;
    }
    if (newest <= s.level) return s;
    s.next = newest;
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        if (p->node == 0 || p->level_newest < s.next) {
            s.missing++;
        } else if (p->uptime_ms > s.open_ms) {
            s.open_ms = p->uptime_ms;
        }
    }
    return s;
}

/* --- status --- */

static void put_json(struct buf *text, const struct upgrade_standing *s)
{
    char name[SERVER_TEXT_MAX];

    buf_printf(text, "{\"level\":%u,\"next\":", s->level);
    buf_printf(text, s->next != 0 ? "%u" : "null", s->next);
    buf_printf(text, ",\"ready\":%s,\"open_ms\":%llu,\"servers\":[",
               s->next != 0 && s->missing == 0 ? "true" : "false",
               (unsigned long long) s->open_ms);
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        buf_printf(text, "%s{\"id\":%u,\"client\":", i > 0 ? "," : "", p->node);
        json_put_string(text, bytes_str(server_text(&servers.at[i], name)));
        if (p->node != 0) {
            buf_printf(text, ",\"newest\":%u,\"stored\":%u,\"version\":", p->level_newest,
                       p->level_stored);
            json_put_string(text, bytes_str(p->version));
        } else {
            json_put_after(text, ",\"error\":", p->why);
        }
        buf_put_u8(text, '}');
    }
    buf_put_text(text, "]}\n");
}

static void put_duration(struct buf *text, uint64_t ms)
{
    const unsigned long long minutes = ms / 60000;

    if (minutes < 120) {
        buf_printf(text, "%llu min", minutes);
    } else if (minutes < 2 * 24 * 60) {
        buf_printf(text, "%llu h", minutes / 60);
    } else {
        buf_printf(text, "%llu days", minutes / (24 * 60));
    }
}

static void put_summary(struct buf *text, const struct upgrade_standing *s)
{
    buf_printf(text, "the cluster is at format level %u", s->level);
    if (s->next == 0) {
        buf_put_text(text, ": no upgrade is in progress\n");
        return;
    }
    buf_printf(text, "; an upgrade to level %u has been in progress for ", s->next);
    put_duration(text, s->open_ms);
    if (s->missing == 0) {
        buf_put_text(text, ": complete it with `tidelock upgrade finish`\n");
    } else {
        buf_printf(text, ": %zu of %zu servers are not upgraded yet or do not respond\n",
                   s->missing, servers.count);
    }
}

static void put_plain(struct buf *text, const struct upgrade_standing *s)
{
    char name[SERVER_TEXT_MAX];

    put_summary(text, s);
    buf_printf(text, "%-3s %-24s %-8s %-6s %s\n", "id", "client", "version", "speaks",
               "stores");
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        server_text(&servers.at[i], name);
        if (p->node == 0) {
            buf_printf(text, "%-3s %-24s %s\n", "-", name, p->why);
            continue;
        }
        buf_printf(text, "%-3u %-24s %-8s %-6u level %u\n", p->node, name, p->version,
                   p->level_newest, p->level_stored);
    }
}

static int print(const struct options *o)
{
    const struct upgrade_standing s = look();
    struct buf text = { 0 };

    (o->json ? put_json : put_plain)(&text, &s);
    return report_print(o->command, &text);
}

static int find_servers(const struct options *o)
{
    char why[300];
    const int code = remote_servers(o->servers, &servers, why, sizeof why);

    return code == 0 ? CLI_OK : report_error(o->command, code, why);
}

int command_upgrade_status(const struct options *o)
{
    const int status = find_servers(o);

    if (status != CLI_OK) return status;
    if (probe_all(probes, &servers, o->timeout_ms < 2000 ? o->timeout_ms : 2000) == 0) {
        return probe_report_failure(o->command, probes, &servers);
    }
    return print(o);
}

/* --- changes --- */

static int ask_leader(const struct options *o, const struct server *leader, uint32_t level,
                      char *message, size_t size)
{
    struct remote remote;
    struct ask a;

    ask_init(&a, o, METHOD_UPGRADE, false);
    pack_uint(&a.params, level);
    a.args_count = 1;
    if (a.limit_ms > ATTEMPT_MS) a.limit_ms = ATTEMPT_MS;
    remote_open_one(&remote, leader, (uint32_t) a.limit_ms);
    const int code = ask_send(&a, &remote, NULL, NULL);
    snprintf(message, size, "%.500s", remote.message);
    remote_close(&remote);
    ask_fini(&a);
    return code;
}

/* Probes all servers and stores the leader's index in `at`. Returns an exit status. */
static int find_leader(const struct options *o, uint64_t until_ms, int *at)
{
    const uint64_t now_ms = clock_now_ms();
    size_t answered;

    *at = probe_await_leader(probes, &servers, now_ms < until_ms ? until_ms - now_ms : 1,
                             &answered);
    if (*at >= 0) return CLI_OK;
    if (answered == 0) return probe_report_failure(o->command, probes, &servers);
    return probe_report_no_leader(o->command, probes, &servers);
}

static bool all_support(uint32_t level)
{
    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node == 0 || probes[i].level_newest < level) return false;
    }
    return true;
}

/* Requests `level`, and retries across a leader change. Returns an exit status. */
static int request_level(const struct options *o, uint32_t level, uint64_t until_ms)
{
    char message[600];

    for (;;) {
        int at, code = ERR_NOT_ALL_READY;
        const int status = find_leader(o, until_ms, &at);

        if (status != CLI_OK) return status;
        snprintf(message, sizeof message,
                 "server %u runs an older version; upgrade that "
                 "server first",
                 probes[at].node);
        if (probes[at].level_newest >= level)
            code = ask_leader(o, &servers.at[at], level, message, sizeof message);
        if (code == 0) return CLI_OK;
        /* A new leader reports not_all_ready until every member has responded to it. */
        const bool retry = code == ERR_UNREACHABLE || code == ERR_STOPPING ||
                           code == ERR_NO_QUORUM ||
                           (code == ERR_NOT_ALL_READY && all_support(level));

        if (!retry || clock_now_ms() >= until_ms)
            return report_error(o->command, code, message);
        usleep(LOOK_US);
    }
}

static int find_cluster(const struct options *o, uint64_t until_ms)
{
    const int status = find_servers(o);
    int at;

    return status == CLI_OK ? find_leader(o, until_ms, &at) : status;
}

static int print_after_change(const struct options *o)
{
    (void) probe_all(probes, &servers, 2000);
    return print(o);
}

/* Raises the level one step at a time. If an older member blocks a step, the cluster still ends
 * up at the newest level that all members support. */
int command_upgrade_finish(const struct options *o)
{
    const uint64_t until_ms = clock_now_ms() + o->timeout_ms;
    int status = find_cluster(o, until_ms);

    if (status != CLI_OK) return status;
    const struct upgrade_standing s = look();

    if (s.next == 0) return print(o);
    for (uint32_t level = s.level + 1; level <= s.next; level++) {
        status = request_level(o, level, until_ms);
        if (status == CLI_OK) continue;
        if (level > s.level + 1) {
            report_note(
                o->command,
                "the upgrade stopped partway: the format level was only raised to %u",
                level - 1);
        }
        return status;
    }
    return print_after_change(o);
}

int command_upgrade_rollback(const struct options *o)
{
    report_note(
        o->command,
        "bad_params: the format level cannot be rolled back. A version that supports "
        "the level in `tidelock upgrade status` can simply be reinstalled. To run an "
        "older one, restore a backup that it has written");
    return (int) report_exit_of(ERR_BAD_PARAMS);
}
