/* init.c -- `tidelock init`: lets empty servers create their cluster.
 *
 * No server gets the permission before all have shown that they are empty. A permission that is left
 * on a server of an existing cluster could create a second one later. */
#include <unistd.h>

#include "cli/cluster/status_checks.h"
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum { ANSWER_MS = 2000, LOOK_US = 100000, WAIT_MS = 60000 };

enum init_state { INIT_INCOMPLETE, INIT_EMPTY, INIT_JOINED };

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks statuses;

static enum init_state survey(size_t given)
{
    uint32_t responding = 0;
    size_t members = 1;

    servers.count = given;
    (void) status_checks_survey(&statuses, probes, &servers, ANSWER_MS);
    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node == 0 || statuses.at[i].node == 0) continue;
        if (statuses.at[i].joined) return INIT_JOINED;
        responding |= UINT32_C(1) << (probes[i].node % 32);
        if (probes[i].members_count > members) members = probes[i].members_count;
    }
    return (size_t) __builtin_popcount(responding) < members ? INIT_INCOMPLETE : INIT_EMPTY;
}

static bool is_rejected(void)
{
    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].rejection != 0 && probes[i].rejection != ERR_BUSY) return true;
    }
    return false;
}

static int report_incomplete(const struct options *o)
{
    char text[SERVER_TEXT_MAX];

    for (size_t i = 0; i < servers.count; i++) {
        if (probes[i].node == 0)
            report_note(o->command, "%s: %s", server_text(&servers.at[i], text),
                        probes[i].why);
    }
    report_note(o->command, "no cluster was created: %s",
                is_rejected() ? PROBE_CREDENTIALS_ADVICE
                              : "start every server in `members`, and repeat this command");
    return is_rejected() ? CLI_NOT_PERMITTED : CLI_UNREACHABLE;
}

static int permit(const struct options *o, const struct server *server)
{
    struct client_request request = { .method = METHOD_CLUSTER_INIT };
    struct buf nothing = { 0 };
    struct remote remote;

    remote_open_one(&remote, server, o->timeout_ms);
    const int code = remote_ask(&remote, &request, o->timeout_ms, NULL, NULL);

    return ask_conclude(o, &remote, code == ERR_MEMBER_EXISTS ? 0 : code, &nothing);
}

/* A server may be listed under two addresses. */
static int permit_all(const struct options *o)
{
    uint32_t done = 0;
    int status = CLI_OK;

    for (size_t i = 0; i < servers.count && status == CLI_OK; i++) {
        const uint32_t bit = UINT32_C(1) << (probes[i].node % 32);

        if (probes[i].node != 0 && (done & bit) == 0) status = permit(o, &servers.at[i]);
        done |= bit;
    }
    return status;
}

static int await_leader(const struct options *o, size_t given, uint64_t until_ms)
{
    while (survey(given) != INIT_JOINED || statuses.leader < 0) {
        if (clock_now_ms() >= until_ms)
            return report_error(o->command, ERR_NO_QUORUM,
                                "the servers have not elected a leader: see their logs");
        usleep(LOOK_US);
    }
    return CLI_OK;
}

static int print_result(const struct options *o, bool is_new)
{
    struct buf text = { 0 };

    if (o->json) buf_printf(&text, "{\"created\":%s}\n", is_new ? "true" : "false");
    else if (is_new) buf_put_text(&text, "the cluster was created\n");
    else buf_put_text(&text, "the cluster already exists; nothing was changed\n");
    return report_print(o->command, &text);
}

int command_init(const struct options *o)
{
    const uint64_t limit_ms = options_number(o, FLAG_TIMEOUT, WAIT_MS);
    const uint64_t until_ms = clock_now_ms() + limit_ms;
    enum init_state state;
    char why[300];

    if (remote_servers(o->servers, &servers, why, sizeof why) != 0)
        return report_error(o->command, ERR_CONFIG, why);
    const size_t given = servers.count;

    while ((state = survey(given)) == INIT_INCOMPLETE) {
        if (is_rejected() || clock_now_ms() >= until_ms) return report_incomplete(o);
        usleep(LOOK_US);
    }
    if (state == INIT_JOINED) return print_result(o, false);
    int status = permit_all(o);

    if (status == CLI_OK) status = await_leader(o, given, clock_now_ms() + limit_ms);
    return status == CLI_OK ? print_result(o, true) : status;
}
