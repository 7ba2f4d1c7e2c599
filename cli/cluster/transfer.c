/* transfer.c -- `tidelock transfer`: another server leads.
 *
 * Only the leader can hand over, and it may change while we look: whoever turns out not to
 * lead is left for the one that does, until the wanted server leads or time is up. */
#include <stdio.h>
#include <unistd.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/probe.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

/* A leader waits only one election timeout for its successor, which one slow disk sync can
 * exceed. Writes wait meanwhile, so there are few attempts, with pauses between them. */
enum { ATTEMPTS_MAX = 3, PAUSE_MS = 500 };

struct transferring {
    bool none_answered;
    const struct options *o;
    uint64_t until_ms;
    uint32_t wanted; /* 0 = any other than `asked` */
    uint32_t asked;  /* the first leader that was asked; 0 = none yet */
    uint32_t leader; /* who leads in the end; 0 = not there yet */
    char message[512];
};

static struct servers servers;
static struct probe probes[SERVERS_MAX];

static uint64_t time_left(const struct transferring *t)
{
    const uint64_t now = clock_now_ms();

    return now < t->until_ms ? t->until_ms - now : 0;
}

static void take_leader(void *ctx, const msgpack_object *result)
{
    struct transferring *t = ctx;

    t->leader = (uint32_t)rpc_uint(rpc_member(result, "leader"), 0);
}

/* Asks this one server only. */
static int ask_leader(struct transferring *t, const struct server *server)
{
    struct remote remote;
    struct ask a;

    ask_init(&a, t->o, METHOD_TRANSFER, false);
    a.limit_ms = time_left(t) + 1;
    if (t->wanted != 0) ask_option_uint(&a, "node", t->wanted);
    remote_open_one(&remote, server, t->o->timeout_ms);
    const int code = ask_send(&a, &remote, take_leader, t);
    remote_close(&remote);
    snprintf(t->message, sizeof t->message, "%.500s", remote.message);
    ask_fini(&a);
    if (code != 0 || t->wanted == 0 || t->leader == t->wanted) return code;
    /* The response names whichever server won the election. */
    snprintf(t->message, sizeof t->message,
             "timeout: server %u took over instead of server %u: check `tidelock status`, and retry",
             t->leader, t->wanted);
    return ERR_TIMEOUT;
}

static int find_leader(struct transferring *t, size_t *at)
{
    size_t answered;
    const int leader = probe_await_leader(probes, &servers, time_left(t), &answered);

    if (leader >= 0) {
        *at = (size_t)leader;
        return 0;
    }
    snprintf(t->message, sizeof t->message, "the cluster has no leader");
    if (answered > 0) return ERR_NO_QUORUM;
    t->none_answered = true;
    return ERR_UNREACHABLE;
}

/* 0: see t->leader. */
static int transfer_once(struct transferring *t)
{
    size_t at = 0;
    const int code = find_leader(t, &at);

    if (code != 0) return code;
    const uint32_t leader = probes[at].node;
    if (t->wanted != 0 ? leader == t->wanted : t->asked != 0 && leader != t->asked) {
        t->leader = leader;
        return 0;
    }
    if (t->asked == 0) t->asked = leader;
    return ask_leader(t, &servers.at[at]);
}

static int transfer_run(struct transferring *t)
{
    unsigned timeouts = 0;

    for (;;) {
        const uint64_t began_ms = clock_now_ms();
        const int code = transfer_once(t);
        const bool has_time = time_left(t) > 2 * (clock_now_ms() - began_ms + PAUSE_MS);

        if (code == ERR_TIMEOUT && ++timeouts < ATTEMPTS_MAX && has_time) {
            usleep(PAUSE_MS * 1000);
        } else if (code != ERR_NOT_LEADER || time_left(t) == 0) {
            return code;
        }
    }
}

static int print_leader(const struct options *o, uint32_t leader)
{
    struct buf text = { 0 };

    buf_printf(&text, o->json ? "{\"leader\":%u}\n" : "server %u leads\n", leader);
    return report_print(o->command, &text);
}

int command_transfer(const struct options *o)
{
    struct transferring t = { .o = o,
                          .until_ms = clock_now_ms() + o->timeout_ms,
                          .wanted = (uint32_t)options_number(o, FLAG_NEXT_LEADER, 0) };
    int code = remote_servers(o->servers, &servers, t.message, sizeof t.message);
    if (code == 0) code = transfer_run(&t);
    if (t.none_answered) return probe_report_failure(o->command, probes, &servers);
    if (code == ERR_NO_QUORUM && probe_find_rejecting_leader(probes, &servers) >= 0)
        return probe_report_no_leader(o->command, probes, &servers);
    return code == 0 ? print_leader(o, t.leader)
                     : report_error(o->command, code, t.message);
}
