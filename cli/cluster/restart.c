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

#include "cli/cluster/restart_config.h"
#include "cli/cluster/status_checks.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/interrupt.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

#define TURN "/tidelock/restart"

enum {
    PROBE_MS = 2000,
    LOOK_MS = 200,
    /* How long to wait for other servers' restarts, unless --timeout is given. */
    TURN_MS = 600000,
    BACK_MS = 120000, /* Likewise for the server to start and catch up. */
    /* A message is printed if the wait for the server takes longer than this. */
    NOTE_MS = 10000,
    UNIT_LOOK_MS = 1000, /* between checks that the new server has not exited */
    COMMAND_LOOK_MS = 20,
    STAGGER_MS = 2000, /* delay per server ID when the disks are full */
    /* The session timeout. It is long because nothing renews the session during the restart. */
    SESSION_MS = 150000
};

extern char **environ;

static struct servers servers;
static struct probe probes[SERVERS_MAX];
static struct status_checks accounts;

struct restart {
    const struct options *o;
    uint64_t until_ms;
    struct server here; /* this server's advertised address */
    uint32_t node;
    uint64_t applied; /* the server must catch up to this position */
    struct remote remote;
    char others[SERVERS_MAX * SERVER_TEXT_MAX];
};

/* --- finding this machine's server --- */

/* An address is local if a socket can bind to it. */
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
    if (probe_all(probes, &servers, PROBE_MS) > 0) return 0;
    return probe_report_failure(r->o->command, probes, &servers);
}

/* Selects the server that the user named, or else the only server with a local address. */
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

/* --- the restart lock --- */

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
    ask_option_true(&a, "ephemeral");
    ask_option_true(&a, "parents");
    return ask_send_once(&a, &r->remote, NULL, NULL);
}

/* Returns 0 with the lock held, or ERR_NODE_EXISTS if another client holds it until the
 * timeout. */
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

/* Staggers restarts by sleeping for a time that grows with the server ID. This is the
 * fallback when the restart lock cannot be created because the disks are full. */
static void wait_without_turn(const struct restart *r)
{
    const uint64_t until_ms = clock_now_ms() + (uint64_t) (r->node - 1) * STAGGER_MS;

    report_note(r->o->command,
                "the disks are full, so the servers cannot take turns: restart "
                "only one server at a time");
    while (clock_now_ms() < until_ms && interrupt_came() == 0) usleep(LOOK_MS * 1000);
}

/* Waits for the other servers, because one that has just restarted may still be catching up. */
static bool await_others(struct restart *r)
{
    const uint64_t until_ms = clock_now_ms() + r->o->timeout_ms;

    for (;; usleep(LOOK_MS * 1000)) {
        const size_t responded = probe_all(probes, &servers, PROBE_MS);

        status_checks_collect(&accounts, probes, &servers, PROBE_MS);
        if (responded == 0 || interrupt_came() != 0) return false;
        if (status_checks_can_spare(&accounts, r->node)) return true;
        if (clock_now_ms() >= until_ms) return false;
    }
}

/* --- restarting --- */

static bool has_own_command(const struct restart *r)
{
    return r->o->rest != NULL && r->o->rest[0] != NULL;
}

static int run_command(const struct restart *r)
{
    static char *const by_systemd[] = { "systemctl", "restart", "tidelockd.service", NULL };
    char *const *words = has_own_command(r) ? r->o->rest : by_systemd;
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

static bool has_exited(const struct restart *r, uint64_t *look_ms)
{
    if (has_own_command(r) || clock_now_ms() < *look_ms) return false;
    *look_ms = clock_now_ms() + UNIT_LOOK_MS;
    return PROGRAM_RUN("systemctl", "is-active", "--quiet", "tidelockd.service") != 0;
}

static int await_back(struct restart *r, uint64_t began_ms)
{
    const uint64_t wait_ms = options_given(r->o, FLAG_TIMEOUT) ? r->o->timeout_ms : BACK_MS;
    const uint64_t until_ms = clock_now_ms() + wait_ms;
    uint64_t look_ms = clock_now_ms() + UNIT_LOOK_MS;
    char name[SERVER_TEXT_MAX];
    struct probe p = { 0 };
    uint64_t note_ms = clock_now_ms() + NOTE_MS;

    server_text(&r->here, name);
    while (clock_now_ms() < until_ms && p.rejection != ERR_TLS_REQUIRED) {
        if (interrupt_came() != 0) return CLI_FAILED;
        const bool answers = probe_ask(&p, &r->here, PROBE_MS) == 0;

        if (answers && p.uptime_ms <= clock_now_ms() - began_ms && p.leader != 0 &&
            p.applied >= r->applied) {
            printf(r->o->json ? "{\"server\":%u,\"version\":\"%s\"}\n"
                              : "server %u is back and runs version %s\n",
                   p.node, p.version);
            return CLI_OK;
        }
        if (!answers && has_exited(r, &look_ms)) break;
        if (clock_now_ms() >= note_ms) {
            report_note(r->o->command, "waiting up to %d s for %s to start and catch up",
                        (int) (wait_ms / 1000), name);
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

static int restart_now(struct restart *r)
{
    const uint64_t began_ms = clock_now_ms();
    const int status = run_command(r);

    return status == CLI_OK ? await_back(r, began_ms) : status;
}

static int restart_in_turn(struct restart *r)
{
    if (!await_others(r)) {
        if (interrupt_came() != 0) return CLI_FAILED;
        if (accounts.leader < 0 && probe_followed_leader(probes, servers.count) != 0)
            return probe_report_no_leader(r->o->command, probes, &servers);
        report_note(r->o->command,
                    "refused: restarting this server would leave the cluster without a "
                    "quorum; check `tidelock status`, or force the restart with "
                    "`systemctl restart tidelockd`");
        return CLI_NO_QUORUM;
    }
    r->applied = probes[accounts.leader].applied;
    return restart_now(r);
}

/* Returns the index of a server that rejected this client, or -1. Such a server is running,
 * and must not be treated as down. Checks the server to restart (`here`) first. Checks the
 * other servers only if `here` alone accepted this client. */
static int find_rejecting(const struct restart *r, int here)
{
    if (probes[here].rejection != 0) return here;
    for (size_t i = 0; r->node != 0 && r->others[0] == '\0' && i < servers.count; i++) {
        if (probes[i].rejection != 0) return (int) i;
    }
    return -1;
}

/* A server that is already down can be restarted without checking the quorum. */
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
    if (is_here(&r->here) &&
        !restart_config_is_usable(probes[at].pid, !has_own_command(r))) {
        report_note(r->o->command,
                    "the server was not restarted: correct its configuration");
        return CLI_USAGE;
    }
    if (r->node == 0) return restart_now(r);
    /* No other server responds, so skip the restart lock and rely on the quorum check. */
    if (r->others[0] == '\0') return restart_in_turn(r);
    struct options by_others = *r->o;
    by_others.servers = r->others;
    int code = remote_open(&r->remote, &by_others, SESSION_MS);
    if (code != 0) return ask_fail(r->o, code, r->remote.message);
    /* Make sure that this session is closed even if a signal interrupts a probe. */
    remote_hold(&r->remote);
    code = await_turn(r);
    if (code == ERR_DISK_FULL) {
        wait_without_turn(r);
        code = 0;
    }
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
