/* install.c -- `tidelock deploy install`: installs a bundle and starts its server.
 *
 * Every step first checks whether it is needed, so repeating the command completes an
 * interrupted one. A new cluster forms only when all its servers run. The command therefore
 * does not wait for hosts that are down, and the last host completes the setup. */
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/probe.h"
#include "cli/common/report.h"
#include "cli/deploy/first_admin.h"
#include "cli/deploy/host_files.h"
#include "cli/deploy/program.h"
#include "core/backup/last_backup.h"
#include "core/base/errors.h"
#include "core/base/text.h"

#define SEE_LOG "read `journalctl -u tidelockd`, and repeat this command"

enum {
    WAIT_MS = 120000,
    PROBE_MS = 3000,
    CHECK_MS = 1000, /* between checks of the unit and of the other hosts */
    POLL_US = 100000,
};

struct start {
    struct options o; /* with the local server's socket */
    struct host_bundle bundle;
    char socket[HOST_BUNDLE_VALUE_MAX + 32];
    bool has_systemd, was_running;
    struct buf absent; /* a line for each host that is not running */
};

/* --- the host --- */

static bool can_bind(const struct addrinfo *a)
{
    const int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const bool bound = fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) == 0;

    if (fd >= 0) close(fd);
    return bound;
}

static int check_host(const struct options *o, const char *host)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *all;
    bool is_local = false;

    if (host[0] == '\0') return CLI_OK;
    const int error = getaddrinfo(host, NULL, &hints, &all);

    if (error != 0) {
        report_note(o->command, "cannot resolve the bundle's host %s: %s", host,
                    gai_strerror(error));
        return CLI_FAILED;
    }
    for (const struct addrinfo *a = all; a != NULL; a = a->ai_next) is_local |= can_bind(a);
    freeaddrinfo(all);
    if (is_local) return CLI_OK;
    return report_usage(o->command,
                        "this bundle is for %s, which is not an address of this machine; "
                        "install this machine's bundle (for NAT, see "
                        "docs/operations/deploy.md#network)",
                        host);
}

static int check_bundle(const struct options *o, const struct host_bundle *b)
{
    if (b->administrator[0] != '\0' && !first_admin_hash_is_valid(b->administrator)) {
        return report_usage(o->command,
                            "the `administrator` line of %s is damaged; copy the "
                            "bundle again",
                            o->words[0]);
    }
    if (geteuid() != 0) {
        report_note(o->command, "this command installs a system service; run it as root");
        return CLI_NOT_PERMITTED;
    }
    return check_host(o, b->host);
}

/* --- starting --- */

static bool probe_local(const struct start *s, struct probe *p)
{
    struct server local;

    *p = (struct probe){ 0 };
    return server_parse(bytes_str(s->socket), &local) &&
           probe_ask(p, &local, PROBE_MS) == 0;
}

static int start_units(struct start *s)
{
    struct probe p;

    s->has_systemd = access("/run/systemd/system", F_OK) == 0;
    s->was_running = probe_local(s, &p);
    if (!s->has_systemd) {
        if (s->was_running) return CLI_OK;
        report_note(s->o.command,
                    "the files are installed, but systemd is not running. Start `tidelockd "
                    "--config " DEPLOY_CONFIG "` as the account `" DEPLOY_ACCOUNT "`, and "
                    "repeat this command");
        return CLI_FAILED;
    }
    if (PROGRAM_RUN("systemctl", "daemon-reload") == 0 &&
        PROGRAM_RUN("systemctl", "enable", "--now", "--quiet", "tidelockd.service",
                    "tidelock-backup.timer") == 0) {
        return CLI_OK;
    }
    report_note(s->o.command, "systemctl could not start the units; " SEE_LOG);
    return CLI_FAILED;
}

static void note_if_absent(struct start *s, struct bytes member)
{
    struct server server;
    struct probe p;

    (void) bytes_cut(&member, '=');
    if (!server_parse(text_trim(member), &server)) return;
    if (strcmp(server.host, s->bundle.host) == 0) return;
    strcpy(server.port, SERVER_PORT_DEFAULT);
    if (probe_ask(&p, &server, PROBE_MS) != 0 && p.rejection == 0)
        buf_printf(&s->absent, "  %s: %s\n", server.host, p.why);
}

static bool find_absent(struct start *s)
{
    struct bytes members = bytes_str(s->bundle.members);

    while (members.len > 0) note_if_absent(s, bytes_cut(&members, ','));
    return s->absent.len > 0;
}

static bool has_failed(const struct start *s)
{
    return s->has_systemd &&
           PROGRAM_RUN("systemctl", "is-active", "--quiet", "tidelockd.service") != 0;
}

/* Succeeds when the server has a leader, or when other hosts are not running yet. Those hosts
 * are listed in s->absent. */
static int await_leader(struct start *s)
{
    const uint64_t until_ms = clock_now_ms() + s->o.timeout_ms;
    uint64_t check_ms = clock_now_ms() + CHECK_MS;
    struct probe p;

    while (!probe_local(s, &p) || p.leader == 0) {
        if (interrupt_came() != 0) return CLI_FAILED;
        if (clock_now_ms() >= until_ms) {
            report_note(s->o.command,
                        "the server has not found a leader; check that the "
                        "hosts can reach each other's ports 7400 and 7401, " SEE_LOG);
            return CLI_NO_QUORUM;
        }
        usleep(POLL_US);
        if (clock_now_ms() < check_ms) continue;
        if (p.node == 0 && has_failed(s)) {
            report_note(s->o.command, "the server did not start; " SEE_LOG);
            return CLI_FAILED;
        }
        if (p.node != 0 && find_absent(s)) break;
        check_ms = clock_now_ms() + CHECK_MS;
    }
    return CLI_OK;
}

/* --- completing the cluster --- */

static int find_backup(const struct start *s, struct remote *remote, bool *has_backup)
{
    const int code =
        ask_about(&s->o, remote, METHOD_STAT, bytes_str(BACKUP_LAST), NULL, NULL);

    *has_backup = code == 0;
    return code == ERR_NO_NODE ? 0 : code;
}

static int take_backup(const struct start *s)
{
    if (!s->has_systemd) {
        report_note(s->o.command,
                    "without systemd, schedule `tidelock backup save --dir %s` "
                    "yourself (docs/operations/backup-restore.md)",
                    s->bundle.backups);
        return CLI_OK;
    }
    if (PROGRAM_RUN("systemctl", "start", "tidelock-backup.service") == 0) return CLI_OK;
    report_note(s->o.command, "the backup failed; read `journalctl -u tidelock-backup`, "
                              "and repeat this command");
    return CLI_FAILED;
}

static int complete_cluster(const struct start *s)
{
    const char *hash = s->bundle.administrator;
    struct remote remote;
    bool has_backup = false;
    int code = remote_open(&remote, &s->o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(&s->o, code, remote.message);
    if (hash[0] != '\0') code = first_admin_create(&s->o, &remote, hash);
    if (code == 0) code = find_backup(s, &remote, &has_backup);
    const int status = code == 0 ? CLI_OK : ask_fail(&s->o, code, remote.message);

    remote_close(&remote);
    /* The archive of a server that has just joined does not reach back to earlier backups. */
    return status != CLI_OK || (has_backup && s->was_running) ? status : take_backup(s);
}

/* --- the command --- */

static int print_state(const struct start *s, const char *state, const char *sentences)
{
    struct buf text = { 0 };

    if (s->o.json) {
        buf_printf(&text, "{\"state\":\"%s\"}\n", state);
    } else {
        buf_put_text(&text, sentences);
        buf_put_bytes_raw(&text, buf_bytes(&s->absent));
    }
    return report_print(s->o.command, &text);
}

/* Root needs no key on the socket, and shows the server's certificate to the other hosts. */
static void use_local_server(struct start *s)
{
    snprintf(s->socket, sizeof s->socket, "unix:%s/admin.sock", s->bundle.data);
    s->o.servers = s->socket;
    s->o.timeout_ms = (uint32_t) options_number(&s->o, FLAG_TIMEOUT, WAIT_MS);
    s->o.given |= FLAG_BIT(TIMEOUT); /* so that requests wait for an election */
    unsetenv("TIDELOCK_ACCESS");
    setenv("TIDELOCK_TLS", DEPLOY_PEM, 1);
}

static int start(struct start *s)
{
    use_local_server(s);
    int status = start_units(s);

    if (status == CLI_OK) status = await_leader(s);
    if (status != CLI_OK) return status;
    if (s->absent.len > 0) {
        return print_state(
            s, "waiting",
            "The server is running, and waits for the hosts below.\n"
            "Next, install their bundles. If you have done so, open the ports "
            "7400 and 7401, and repeat this command.\n");
    }
    status = complete_cluster(s);
    if (status != CLI_OK) return status;
    return print_state(
        s, "ready",
        "The server is running, and the cluster is ready. You can delete this "
        "copy of the bundle.\n"
        "Next, run `tidelock doctor` here, or on your own machine with --access "
        "CLUSTER/" DEPLOY_ACCESS_FILE ".\n");
}

int command_deploy_install(const struct options *o)
{
    struct start *s = mem_zalloc(sizeof *s);
    int status = host_bundle_read(o, o->words[0], &s->bundle);

    s->o = *o;
    if (status == CLI_OK) status = check_bundle(o, &s->bundle);
    if (status == CLI_OK) status = host_files_install(o, &s->bundle);
    if (status == CLI_OK && options_given(o, FLAG_NO_START)) {
        status = print_state(s, "installed",
                             "The files are installed. To start the server, repeat this "
                             "command without --no-start.\n");
    } else if (status == CLI_OK) {
        status = start(s);
    }
    host_bundle_fini(&s->bundle);
    buf_fini(&s->absent);
    free(s);
    return status;
}
