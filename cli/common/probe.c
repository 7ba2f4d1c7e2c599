#include "cli/common/probe.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/credentials.h"
#include "cli/common/fields.h"
#include "cli/common/remote.h"
#include "cli/common/report.h"
#include "core/base/errors.h"
#include "core/client/access_file.h"

enum {
    ANSWER_MS = 2000,
    LOOK_US = 50000,
    KEY_MS = 2000, /* a server that does not know the key says so only then */
};

/* --- the answer --- */

static void take_members(struct probe *p, struct items members)
{
    while (p->members_count < NODES_MAX && items_next(&members)) {
        struct probe_member *m = &p->members[p->members_count++];

        m->node = (uint32_t) field_uint(members.item, "id");
        field_copy(m->client, sizeof m->client, members.item, "client");
        field_copy(m->peer, sizeof m->peer, members.item, "peer");
    }
}

static void take_status(void *ctx, const msgpack_object *result)
{
    struct probe *p = ctx;

    p->node = (uint32_t) rpc_uint(rpc_member(result, "node"), 0);
    p->leader = (uint32_t) rpc_uint(rpc_member(result, "leader"), 0);
    p->applied = rpc_uint(rpc_member(result, "applied"), 0);
    p->zxid = rpc_uint(rpc_member(result, "zxid"), 0);
    p->round = rpc_uint(rpc_member(result, "round"), 0);
    p->level = (uint32_t) rpc_uint(rpc_member(result, "level"), 1);
    p->level_newest = (uint32_t) rpc_uint(rpc_member(result, "level_newest"), 1);
    p->level_stored = (uint32_t) rpc_uint(rpc_member(result, "level_stored"), 1);
    p->pid = (uint32_t) rpc_uint(rpc_member(result, "pid"), 0);
    p->uptime_ms = rpc_uint(rpc_member(result, "uptime_ms"), 0);
    field_copy(p->role, sizeof p->role, result, "role");
    field_copy(p->version, sizeof p->version, result, "version");
    field_copy(p->zone, sizeof p->zone, result, "zone");
    p->lead_priority = (uint32_t) rpc_uint(rpc_member(result, "lead_priority"), 0);
    take_members(p, field_items(result, "members"));
    field_copy(p->access, sizeof p->access, result, "access");
    p->exposed = rpc_is_true(rpc_member(result, "exposed"));
    p->tls_ends = rpc_member(result, "tls_days") != NULL;
    p->tls_days = (uint32_t) rpc_uint(rpc_member(result, "tls_days"), 0);
}

/* --- one server --- */

/* What it says of the server need not name it once more. */
static void take_failure(struct probe *p, const char *name, const char *message)
{
    const size_t len = strlen(name);
    const bool named = strncmp(message, name, len) == 0 && message[len] == ':';

    snprintf(p->why, sizeof p->why, "%.319s", named ? message + len + 2 : message);
}

static bool is_rejection(int code)
{
    return code == ERR_NOT_PERMITTED || code == ERR_BAD_KEY || code == ERR_TLS_REQUIRED ||
           code == ERR_BUSY || code == ERR_WRONG_CLUSTER;
}

static int ask_once(struct probe *p, const struct server *server, uint64_t limit_ms)
{
    char name[SERVER_TEXT_MAX];
    struct client_request request = { .method = METHOD_STATUS };
    struct remote remote;

    *p = (struct probe){ 0 };
    if (access_file_path(NULL) != NULL) limit_ms += KEY_MS;
    remote_open_one(&remote, server, (uint32_t) limit_ms);
    const int code = remote_ask(&remote, &request, limit_ms, take_status, p);
    remote_close(&remote);
    if (code == 0) return 0;
    if (is_rejection(code)) p->rejection = code;
    /* The client keeps trying after this rejection, and finally reports only its text. */
    if (strstr(remote.message, error_text(ERR_TLS_REQUIRED)) != NULL)
        p->rejection = ERR_TLS_REQUIRED;
    take_failure(p, server_text(server, name),
                 remote.message[0] != '\0' ? remote.message : error_text(code));
    return ERR_UNREACHABLE;
}

/* A cluster that is moving to TLS has servers without it, and requires it nowhere. */
int probe_ask(struct probe *p, const struct server *server, uint64_t limit_ms)
{
    const bool is_optional = credentials_offer_certificate();
    const int code = ask_once(p, server, limit_ms);

    if (code == 0 || !is_optional || strstr(p->why, "TLS") == NULL) return code;
    credentials_withdraw_certificate();
    return ask_once(p, server, limit_ms);
}

/* --- several --- */

/* A server's own address may be written otherwise in the list: a node that has answered
 * under one address is not asked under another. */
static bool is_known(const struct probe *probes, size_t count, uint32_t node)
{
    for (size_t i = 0; i < count; i++) {
        if (probes[i].node == node) return true;
    }
    return false;
}

static void add_server(struct servers *servers, const char *text)
{
    struct server s;

    if (servers->count == SERVERS_MAX || !server_parse(bytes_str(text), &s)) return;
    if (servers_find(servers, &s) == servers->count) servers->at[servers->count++] = s;
}

static void add_members(const struct probe *p, struct servers *servers)
{
    for (size_t i = 0; i < p->members_count; i++) {
        const char *client = p->members[i].client;
        if (p->members[i].node != p->node) add_server(servers, client);
    }
}

/* A Unix socket needs no credentials, so the operator may not expect to need any. */
static void explain_missing_credentials(struct probe *probes, const struct servers *servers)
{
    bool has_socket = false;

    for (size_t i = 0; i < servers->count; i++)
        has_socket |= probes[i].node != 0 && server_is_path(&servers->at[i]);
    for (size_t i = 0; has_socket && i < servers->count; i++) {
        if (probes[i].rejection != ERR_TLS_REQUIRED) continue;
        snprintf(probes[i].why, sizeof probes[i].why,
                 "this command has no credentials for that server: " PROBE_CREDENTIALS_ADVICE);
    }
}

size_t probe_all(struct probe *probes, struct servers *servers, uint64_t limit_ms)
{
    const size_t given = servers->count;
    size_t answered = 0;

    for (size_t i = 0; i < given; i++) {
        if (probe_ask(&probes[i], &servers->at[i], limit_ms) == 0) answered++;
    }
    for (size_t i = 0; i < given; i++) add_members(&probes[i], servers);
    for (size_t i = given; i < servers->count;) {
        const bool there = probe_ask(&probes[i], &servers->at[i], limit_ms) == 0;

        if (there && is_known(probes, i, probes[i].node)) {
            servers->at[i] = servers->at[--servers->count];
            continue;
        }
        if (there) answered++;
        i++;
    }
    explain_missing_credentials(probes, servers);
    return answered;
}

int probe_report_failure(const char *command, const struct probe *probes,
                         const struct servers *servers)
{
    char name[SERVER_TEXT_MAX], why[sizeof probes->why + 110];
    size_t at = 0;

    for (size_t i = 0; i < servers->count; i++) {
        if (probes[at].rejection == 0 && probes[i].rejection != 0) at = i;
    }
    snprintf(why, sizeof why, "%.100s: %s", server_text(&servers->at[at], name),
             probes[at].why);
    /* report_error() recognizes ERR_TLS_REQUIRED by its text, and adds the next step. */
    const int code = probes[at].rejection;

    return report_error(command,
                        code == 0 || code == ERR_TLS_REQUIRED ? ERR_UNREACHABLE : code, why);
}

int probe_find_rejecting_leader(const struct probe *probes, const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        for (size_t m = 0; m < probes[i].members_count; m++) {
            const struct probe_member *member = &probes[i].members[m];
            struct server leader;

            if (member->node != probes[i].leader ||
                !server_parse(bytes_str(member->client), &leader))
                continue;
            const size_t at = servers_find(servers, &leader);

            if (at < servers->count && probes[at].rejection != 0) return (int) at;
        }
    }
    return -1;
}

int probe_report_rejection(const char *command, const struct probe *probes,
                           const struct servers *servers, size_t at)
{
    char name[SERVER_TEXT_MAX];

    report_note(command, "%s: %s is running, but rejects this client: %s",
                error_name(probes[at].rejection), server_text(&servers->at[at], name),
                probes[at].why);
    return (int) report_exit_of(probes[at].rejection);
}

uint32_t probe_followed_leader(const struct probe *probes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (probes[i].node != 0 && probes[i].leader != 0) return probes[i].leader;
    }
    return 0;
}

int probe_report_no_leader(const char *command, const struct probe *probes,
                           const struct servers *servers)
{
    const int at = probe_find_rejecting_leader(probes, servers);

    if (at >= 0) return probe_report_rejection(command, probes, servers, (size_t) at);
    const unsigned leader = probe_followed_leader(probes, servers->count);

    if (leader == 0) return report_error(command, ERR_NO_QUORUM, "the cluster has no leader");
    report_note(command,
                "the leader, server %u, could not be queried; check its `advertise` address, "
                "the network and this client's credentials",
                leader);
    return CLI_UNREACHABLE;
}

/* An old leader that has not heard of the new one yet has the lower round. */
int probe_find_leader(const struct probe *probes, size_t count)
{
    int leader = -1;

    for (size_t i = 0; i < count; i++) {
        if (probes[i].node == 0 || strcmp(probes[i].role, "leader") != 0) continue;
        if (leader < 0 || probes[i].round > probes[leader].round) leader = (int) i;
    }
    return leader;
}

int probe_await_leader(struct probe *probes, struct servers *servers, uint64_t limit_ms,
                       size_t *answered)
{
    const uint64_t until = clock_now_ms() + limit_ms;
    const size_t given = servers->count;

    for (;;) {
        servers->count = given;
        *answered = probe_all(probes, servers, ANSWER_MS);
        const int leader = probe_find_leader(probes, servers->count);
        if (leader >= 0 || *answered == 0 || clock_now_ms() >= until) return leader;
        const int rejecting = probe_find_rejecting_leader(probes, servers);

        if (rejecting >= 0 && probes[rejecting].rejection == ERR_TLS_REQUIRED) return -1;
        usleep(LOOK_US);
    }
}

/* A candidate is a follower to those who only want to know who leads. */
const char *probe_role(const struct probe *p)
{
    if (p->node == 0) return "down";
    if (strcmp(p->role, "leader") == 0 || strcmp(p->role, "learner") == 0) return p->role;
    return "follower";
}
