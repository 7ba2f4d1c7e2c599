/* upgrade.c -- `tidelock upgrade`: the level of the formats that the servers store and
 * send.
 *
 * Whoever is asked says what it speaks itself, so `status` also sees who is missing when
 * nobody leads. A change is asked of the leader alone: it is the same one however often it
 * is sent. */
#include <stdio.h>
#include <unistd.h>

#include "cli/ask.h"
#include "cli/clock.h"
#include "cli/commands.h"
#include "cli/json.h"
#include "cli/probe.h"
#include "cli/report.h"
#include "core/base/errors.h"
#include "core/base/level.h"

enum { LOOK_US = 50000 };

static struct servers servers;
static struct probe probes[SERVERS_MAX];

struct upgrade_standing { /* of the cluster */
    uint32_t level;       /* 0: nobody answered */
    uint32_t next;        /* that some of its servers speak; 0 = none */
    size_t missing;       /* those that do not, or cannot be asked */
    uint64_t open_ms;
};

/* Any server may lag: the highest level that one has heard of is in force. */
static struct upgrade_standing look(void)
{
    struct upgrade_standing s = { 0 };

    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node != 0 && probes[i].level > s.level) s.level = probes[i].level;
    }
    for (size_t i = 0; i < servers.count; i++) {
        const struct probe *p = &probes[i];

        if (p->node == 0 || p->level_newest <= s.level) {
            s.missing++;
            continue;
        }
        s.next = s.level + 1;
        if (p->uptime_ms > s.open_ms) s.open_ms = p->uptime_ms;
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
            buf_put_bytes_raw(text, BYTES_LIT(",\"error\":"));
            json_put_string(text, bytes_str(p->why));
        }
        buf_put_u8(text, '}');
    }
    buf_put_bytes_raw(text, BYTES_LIT("]}\n"));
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
    buf_printf(text, "the cluster is at level %u", s->level);
    if (s->next == 0) {
        buf_put_bytes_raw(text, BYTES_LIT(": no upgrade is open\n"));
        return;
    }
    buf_printf(text, "; an upgrade to level %u is open for ", s->next);
    put_duration(text, s->open_ms);
    if (s->missing == 0) {
        buf_put_bytes_raw(text, BYTES_LIT(": end it with `tidelock upgrade finish`\n"));
    } else {
        buf_printf(text, ": %zu of %zu servers are missing\n", s->missing, servers.count);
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
    const int status = report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    return status;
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
        return report_error(o->command, ERR_UNREACHABLE, probes[0].why);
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
    remote_open_one(&remote, leader, o->timeout_ms);
    const int code = ask_send(&a, &remote, NULL, NULL);
    snprintf(message, size, "%.500s", remote.message);
    remote_close(&remote);
    ask_fini(&a);
    return code;
}

/* `up`: to the level above the one in force, else to the one below. A leader that has gone
 * is replaced within a moment, and the next one is asked for the same. */
static int change(const struct options *o, bool up)
{
    const uint64_t until_ms = clock_now_ms() + o->timeout_ms;
    uint32_t wanted = 0, leader = 0;
    char message[600] = "";
    bool again;
    int code;

    do {
        const uint64_t now_ms = clock_now_ms();
        size_t answered;
        const int at = probe_await_leader(
            probes, &servers, now_ms < until_ms ? until_ms - now_ms : 1, &answered);

        if (at < 0) {
            return report_error(o->command, answered == 0 ? ERR_UNREACHABLE : ERR_NO_QUORUM,
                                answered == 0 ? probes[0].why : "no server leads");
        }
        leader = probes[at].node;
        const struct upgrade_standing s = look();
        if (wanted == 0 && up && s.next == 0)
            return print(o); /* there is nothing to finish */
        if (wanted == 0 && !up && s.level <= LEVEL_OLDEST) return print(o);
        if (wanted == 0) wanted = up ? s.level + 1 : s.level - 1;
        code = ask_leader(o, &servers.at[at], wanted, message, sizeof message);
        /* A leader that has just begun has not heard from all that are well. */
        again = code == ERR_UNREACHABLE || code == ERR_STOPPING ||
                (code == ERR_NOT_ALL_READY && s.missing == 0);
        if (again) usleep(LOOK_US);
    } while (again && clock_now_ms() < until_ms);
    if (code == ERR_UNKNOWN_METHOD) {
        code = ERR_NOT_ALL_READY;
        snprintf(message, sizeof message, "server %u runs an older program", leader);
    }
    if (code != 0) return report_error(o->command, code, message);
    (void) probe_all(probes, &servers, 2000);
    return print(o);
}

int command_upgrade_finish(const struct options *o)
{
    const int status = find_servers(o);

    return status == CLI_OK ? change(o, true) : status;
}

int command_upgrade_back(const struct options *o)
{
    const int status = find_servers(o);

    return status == CLI_OK ? change(o, false) : status;
}
