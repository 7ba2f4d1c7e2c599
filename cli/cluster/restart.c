/* restart.c -- `tidelock restart`: restarts this machine's server once the cluster can
 * tolerate its absence.
 *
 * Upgrades do not restart servers. If this command runs on all machines at once, the
 * servers restart one at a time, using an ephemeral node as a lock. */
#include <netdb.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/cluster/status_checks.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

#define TURN "/tidelock/restart"

enum {
    PROBE_MS = 2000,
    LOOK_MS = 200,
    TURN_MS = 600000, /* as long as others may take, unless --timeout says less */
    BACK_MS = 120000, /* to stop, to start and to catch up */
    NOTE_MS = 10000,  /* a longer wait for the server is announced */
    COMMAND_LOOK_MS = 20,
    SESSION_MS = 150000 /* it is not renewed while the restart command runs */
};

extern char **environ;

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks accounts;

struct restart {
    const struct options *o;
    uint64_t until_ms;
    struct server here; /* as the others know it */
    uint32_t node;
    uint64_t applied; /* what it has to have when it is back */
    struct remote remote;
    char others[SERVERS_MAX * SERVER_TEXT_MAX];
};

/* --- which one --- */

/* An address is ours if a socket can have it. */
static bool is_here(const struct server *s)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_DGRAM };
    struct addrinfo *found = NULL;
    bool here = false;

    if (server_is_path(s)) return true;
    if (getaddrinfo(s->host, NULL, &hints, &found) != 0) return false;
    for (const struct addrinfo *a = found; a != NULL && !here; a = a->ai_next) {
        const int fd = socket(a->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        here = fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) == 0;
        if (fd >= 0) close(fd);
    }
    freeaddrinfo(found);
    return here;
}

static int ask_all(struct restart *r)
{
    if (probe_all(probes, &servers, PROBE_MS) == 0)
        return probe_report_failure(r->o->command, probes, &servers);
    status_checks_collect(&accounts, probes, &servers, PROBE_MS);
    return 0;
}

/* The one that was named, or the only one with an address of this machine. */
static int find(struct restart *r)
{
    uint32_t node = 0;
    size_t count = 0;

    for (size_t i = 0; i < servers.count; i++) {
        const bool is_meant = r->o->words_count > 0 ? i == 0 : is_here(&servers.at[i]);

        if (!is_meant || (count > 0 && probes[i].node == node)) continue;
        node = probes[i].node;
        r->here = servers.at[i];
        count++;
    }
    if (count == 1) return 0;
    return report_usage(r->o->command,
                        "cannot choose a server to restart, because %s; run `tidelock "
                        "restart HOST:PORT`",
                        count == 0 ? "no server of the cluster runs on this machine"
                                   : "several servers run on this machine");
}

/* --- whose turn it is --- */

static void list_others(struct restart *r)
{
    size_t len = 0;

    for (size_t i = 0; i < servers.count; i++) {
        char name[SERVER_TEXT_MAX];

        if (probes[i].node == 0 || probes[i].node == r->node) continue;
        len += (size_t) snprintf(r->others + len, sizeof r->others - len, "%s%s",
                                 len == 0 ? "" : ",", server_text(&servers.at[i], name));
    }
}

static int take_turn(struct restart *r)
{
    struct ask a;
    char host[256] = "";

    (void) gethostname(host, sizeof host - 1);
    ask_init(&a, r->o, METHOD_CREATE, true);
    pack_cstr(&a.params, TURN);
    pack_bin(&a.params, bytes_str(host));
    a.args_count = 2;
    ask_option(&a, "ephemeral");
    pack_bool(&a.options, true);
    ask_option(&a, "parents");
    pack_bool(&a.options, true);
    const int code = ask_send(&a, &r->remote, NULL, NULL);
    ask_fini(&a);
    return code;
}

/* 0 once it has the turn; it may be ERR_NODE_EXISTS until time is up. */
static int await_turn(struct restart *r)
{
    int code = take_turn(r);

    if (code == ERR_NODE_EXISTS) {
        report_note(r->o->command, "waiting for another server to finish restarting");
    }
    while (code == ERR_NODE_EXISTS && clock_now_ms() < r->until_ms &&
           interrupt_came() == 0) {
        usleep(LOOK_MS * 1000);
        code = take_turn(r);
    }
    return code;
}

/* The server before this one may have just come back. */
static bool await_others(struct restart *r)
{
    const uint64_t until_ms = clock_now_ms() + r->o->timeout_ms;

    while (accounts.leader < 0 || status_checks_tolerates(&accounts) < 1) {
        if (clock_now_ms() >= until_ms || interrupt_came() != 0) return false;
        usleep(LOOK_MS * 1000);
        if (probe_all(probes, &servers, PROBE_MS) == 0) return false;
        status_checks_collect(&accounts, probes, &servers, PROBE_MS);
    }
    return true;
}

/* --- restarting --- */

static int run_command(const struct restart *r)
{
    static char *const by_systemd[] = { "systemctl", "restart", "tidelockd.service", NULL };
    char *const *words =
        r->o->rest != NULL && r->o->rest[0] != NULL ? r->o->rest : by_systemd;
    int status = -1;
    pid_t pid;

    const int error = posix_spawnp(&pid, words[0], NULL, NULL, words, environ);
    if (error != 0) {
        report_note(r->o->command, "%s cannot be run: %s", words[0], strerror(error));
        return CLI_FAILED;
    }
    while (waitpid(pid, &status, WNOHANG) == 0) {
        if (interrupt_came() != 0) {
            report_note(r->o->command,
                        "interrupted; the restart command %s is still "
                        "running",
                        words[0]);
            return CLI_FAILED;
        }
        usleep(COMMAND_LOOK_MS * 1000);
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return CLI_OK;
    report_note(r->o->command,
                "the restart command %s failed: the server may not have "
                "been restarted",
                words[0]);
    return CLI_FAILED;
}

static int await_back(struct restart *r, uint64_t began_ms)
{
    const uint64_t until_ms = clock_now_ms() + BACK_MS;
    char name[SERVER_TEXT_MAX];
    struct probe p = { 0 };
    uint64_t note_ms = clock_now_ms() + NOTE_MS;

    server_text(&r->here, name);
    while (clock_now_ms() < until_ms && p.rejection != ERR_TLS_REQUIRED) {
        if (interrupt_came() != 0) return CLI_FAILED;
        const bool answers = probe_ask(&p, &r->here, PROBE_MS) == 0;

        if (answers && p.uptime_ms <= clock_now_ms() - began_ms && p.leader != 0 &&
            p.applied >= r->applied) {
            printf("server %u is back and runs version %s\n", p.node, p.version);
            return CLI_OK;
        }
        if (clock_now_ms() >= note_ms) {
            report_note(r->o->command, "waiting up to %d s for %s to start and catch up",
                        BACK_MS / 1000, name);
            note_ms = UINT64_MAX;
        }
        usleep(LOOK_MS * 1000);
    }
    if (p.rejection != 0) {
        report_note(r->o->command,
                    "cannot check whether %s has caught up: the server is running but "
                    "rejects this client (%s); " PROBE_CREDENTIALS_ADVICE,
                    name, error_name(p.rejection));
        return (int) report_exit_of(p.rejection);
    }
    report_note(r->o->command,
                "%s has not come back; check its log with `journalctl -u tidelockd`", name);
    return CLI_FAILED;
}

static int restart_in_turn(struct restart *r)
{
    if (!await_others(r)) {
        if (interrupt_came() != 0) return CLI_FAILED;
        if (accounts.leader < 0 && probe_find_rejecting_leader(probes, &servers) >= 0)
            return probe_report_no_leader(r->o->command, probes, &servers);
        report_note(r->o->command,
                    "refused: restarting this server would leave the cluster without a "
                    "quorum; check `tidelock status`, or force the restart with "
                    "`systemctl restart tidelockd`");
        return CLI_NO_QUORUM;
    }
    r->applied = probes[accounts.leader].applied;
    const uint64_t began_ms = clock_now_ms();
    const int status = run_command(r);
    return status == CLI_OK ? await_back(r, began_ms) : status;
}

/* A server that rejects this client is running, so it must not be mistaken for one that is
 * down. Returns the index of a server without which the restart cannot be checked, or -1. */
static int find_rejecting(const struct restart *r, int here)
{
    if (probes[here].rejection != 0) return here;
    for (size_t i = 0; r->node != 0 && r->others[0] == '\0' && i < servers.count; i++) {
        if (probes[i].rejection != 0) return (int) i;
    }
    return -1;
}

/* A server that does not run is missed by nobody. */
static int restart(struct restart *r)
{
    const int at = (int) servers_find(&servers, &r->here);

    r->node = probes[at].node;
    list_others(r);
    const int rejecting = find_rejecting(r, at);

    if (rejecting >= 0) {
        const int status =
            probe_report_rejection(r->o->command, probes, &servers, (size_t) rejecting);

        report_note(r->o->command, "the server was not restarted");
        return status;
    }
    if (r->node == 0) {
        const uint64_t began_ms = clock_now_ms();
        const int status = run_command(r);
        return status == CLI_OK ? await_back(r, began_ms) : status;
    }
    if (r->others[0] == '\0') return restart_in_turn(r); /* which refuses */
    struct options by_others = *r->o;
    by_others.servers = r->others;
    int code = remote_open(&r->remote, &by_others, SESSION_MS);
    if (code != 0) return ask_fail(r->o, code, r->remote.message);
    remote_hold(&r->remote); /* a signal during a probe must close this session too */
    code = await_turn(r);
    const int status =
        code == 0 ? restart_in_turn(r) : ask_fail(r->o, code, r->remote.message);
    remote_close(&r->remote);
    return status;
}

int command_restart(const struct options *o)
{
    static struct restart r;
    static char text[4096];
    char why[SERVERS_WHY_MAX];

    r = (struct restart){ .o = o };
    r.until_ms =
        clock_now_ms() + (options_given(o, FLAG_TIMEOUT) ? o->timeout_ms : TURN_MS);
    snprintf(text, sizeof text, "%s%s%s", o->words_count > 0 ? o->words[0] : "",
             o->words_count > 0 ? "," : "", o->servers);
    if (remote_servers(text, &servers, why, sizeof why) != 0) {
        return report_error(o->command, ERR_CONFIG, why);
    }
    int status = ask_all(&r);
    if (status == 0) status = find(&r);
    return status == 0 ? restart(&r) : status;
}
