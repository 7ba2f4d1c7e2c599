/* install.c -- `tidelock deploy install`: makes this host match its bundle.
 *
 * Every step first checks whether it is needed, so repeating the command completes an
 * interrupted one. A new cluster forms only when all its servers run. The command therefore
 * does not wait for initial hosts that are down, and the last host completes the setup. The same
 * holds for a restore. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/interrupt.h"
#include "cli/common/program.h"
#include "cli/common/report.h"
#include "cli/deploy/first_admin.h"
#include "cli/deploy/host_data.h"
#include "cli/deploy/host_files.h"
#include "cli/deploy/host_revision.h"
#include "cli/deploy/members.h"
#include "cli/deploy/settings.h"
#include "core/base/os_file.h"
#include "core/base/text.h"
#include "core/tls/cert_generate.h"

enum {
    WAIT_MS = 600000,
    LEADER_MS = 120000,
    ELECTION_MS =
        3000,        /* a server without a leader for this long is not in a mere election */
    CHECK_MS = 1000, /* between checks of the unit and of the other hosts */
    REPORT_MS = 3000,    /* until the server has looked at its files again (boot_check.h) */
    RETRYING_MS = 10000, /* several of systemd's attempts to start the server */
    SILENT_MS = 10000,   /* a longer wait is announced */
    BUNDLE_BYTES_MAX = 16 << 20,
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

static int read_bundle(const struct options *o, struct host_bundle *b)
{
    const bool is_piped = strcmp(o->words[0], "-") == 0;
    struct buf text = { 0 };
    int status = is_piped ? CLI_OK : text_file_read(o, o->words[0], &text);

    if (is_piped && !os_read_all(STDIN_FILENO, &text, BUNDLE_BYTES_MAX))
        status = file_fail(o, "read", "standard input");
    if (status == CLI_OK)
        status =
            host_bundle_parse(o, is_piped ? "the input" : o->words[0], buf_bytes(&text), b);
    tls_wipe(&text);
    return status == CLI_OK ? check_bundle(o, b) : status;
}

/* Two commands on one machine take turns. The lock lasts until the process exits. */
static int lock_host(const struct options *o)
{
    umask(022); /* the server's account must be able to read the configuration */
    if (mkdir(HOST_ETC, 0755) != 0 && errno != EEXIST)
        return file_fail(o, "create", HOST_ETC);
    const int fd = open(HOST_ETC, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0)
        report_note(o->command, "waiting for another installation on this host to finish");
    return fd >= 0 && flock(fd, LOCK_EX) == 0 ? CLI_OK : file_fail(o, "lock", HOST_ETC);
}

/* --- starting and restarting --- */

static int systemctl_failed(const struct host *h)
{
    report_note(h->o.command, "systemctl could not enable or start the units; " SEE_LOG);
    return CLI_FAILED;
}

static int enable_units(const struct host *h)
{
    if (!h->has_systemd || (PROGRAM_RUN("systemctl", "daemon-reload") == 0 &&
                            PROGRAM_RUN("systemctl", "enable", "--quiet",
                                        "tidelockd.service", "tidelock-backup.timer") == 0))
        return CLI_OK;
    return systemctl_failed(h);
}

static bool runs_replaced_program(const struct probe *p)
{
    char path[32];
    char program[PATH_MAX] = "";

    snprintf(path, sizeof path, "/proc/%u/exe", (unsigned) p->pid);
    return strcmp(p->version, CLI_VERSION) != 0 ||
           (readlink(path, program, sizeof program - 1) > 0 &&
            strstr(program, " (deleted)") != NULL);
}

static bool is_part_of_quorum(const struct host *h)
{
    const uint64_t until_ms = clock_now_ms() + ELECTION_MS;
    struct probe p;

    while (host_probe(h, &p) && p.leader == 0 && clock_now_ms() < until_ms)
        usleep(HOST_POLL_US);
    return p.leader != 0 && p.members_count > 1;
}

static bool has_failed(const struct host *h)
{
    return h->has_systemd &&
           PROGRAM_RUN("systemctl", "is-active", "--quiet", "tidelockd.service") != 0;
}

static int restart_server(const struct host *h)
{
    if (!is_part_of_quorum(h)) {
        return PROGRAM_RUN("systemctl", "restart", "tidelockd.service") == 0
                   ? CLI_OK
                   : systemctl_failed(h);
    }
    const int status = PROGRAM_RUN("/proc/self/exe", "restart", "--servers", h->socket,
                                   options_given(&h->o, FLAG_TIMEOUT) ? "--timeout" : NULL,
                                   h->o.text[FLAG_TIMEOUT]);

    if (status == CLI_OK) return CLI_OK;
    report_note(h->o.command, "%s",
                has_failed(h) ? "the server did not start; " SEE_LOG
                              : "the files are installed, but the restart did not succeed; "
                                "repeat this command when `tidelock status` shows healthy "
                                "servers");
    return status > 0 ? status : CLI_FAILED;
}

/* The operator may have restarted the server since the last change. */
static bool lacks_changes(const struct probe *p)
{
    struct stat s;

    if (stat(HOST_UNFINISHED, &s) != 0) return false;
    const uint64_t changed_ms =
        (uint64_t) s.st_mtim.tv_sec * 1000 + (uint64_t) s.st_mtim.tv_nsec / 1000000;

    return changed_ms + CHECK_MS + p->uptime_ms >= clock_utc_ms();
}

static int start_server(const struct host *h)
{
    struct probe p;
    const bool is_running = host_probe(h, &p);
    const bool is_outdated = is_running && (lacks_changes(&p) || runs_replaced_program(&p));
    int status = CLI_OK;

    if (!h->has_systemd && (!is_running || is_outdated)) {
        report_note(h->o.command,
                    "the files are installed, but systemd is not running. %s `tidelockd "
                    "--config " HOST_CONFIG "` as the account `" DEPLOY_ACCOUNT "`, and "
                    "repeat this command",
                    is_running ? "Restart" : "Start");
        return CLI_FAILED;
    }
    if (is_outdated) status = restart_server(h);
    if (status == CLI_OK && h->has_systemd &&
        PROGRAM_RUN("systemctl",
                    is_running || !file_exists(HOST_UNFINISHED) ? "start" : "restart",
                    "tidelockd.service") != 0)
        status = systemctl_failed(h);
    if (status == CLI_OK && h->has_systemd &&
        PROGRAM_RUN("systemctl", "start", "tidelock-backup.timer") != 0)
        status = systemctl_failed(h);
    if (status == CLI_OK && h->has_systemd &&
        PROGRAM_RUN("systemctl", host_bundle_uploads(&h->bundle) ? "restart" : "stop",
                    "tidelock-upload.service") != 0)
        status = systemctl_failed(h);
    if (status == CLI_OK) (void) unlink(HOST_UNFINISHED);
    return status;
}

/* --- waiting --- */

/* Appends a line for each initial host that is not running. */
static bool find_absent(const struct host *h, struct buf *absent)
{
    char text[SERVER_TEXT_MAX];
    struct server server;
    struct probe p;

    for (struct bytes rest = bytes_str(h->bundle.members);
         host_next_address(&rest, text);) {
        if (server_parse(bytes_str(text), &server) &&
            strcmp(server.host, h->bundle.host) != 0 &&
            !host_probe_other(bytes_str(text), HOST_PEM, &p) && p.rejection == 0)
            buf_printf(absent, "  %s: %s\n", server.host, p.why);
    }
    return absent->len > 0;
}

/* Appends the former members that a restored server waits for, once this host is not among them. The
 * last host thus finds none, even if all are installed at once. */
static bool find_awaited(const struct host *h, struct buf *absent)
{
    char address[SERVER_TEXT_MAX];
    struct buf peers = { 0 };

    host_put_awaited(h->socket, &peers);
    for (struct bytes rest = bytes_str(h->bundle.join);
         peers.len == 0 && !host_has_data(h) && host_next_address(&rest, address);)
        host_put_awaited(address, &peers);
    if (peers.len > 0 && !item_is_among(bytes_str(h->bundle.peer), buf_bytes(&peers))) {
        buf_printf(
            absent,
            "  %.*s: may have writes that the restore lacks\nThe cluster does not serve "
            "until then. If a host is gone for good, repeat `tidelock deploy restore` "
            "with --accept-loss.\n",
            PRINTED(buf_bytes(&peers)));
    }
    buf_fini(&peers);
    return absent->len > 0;
}

static int report_no_leader(const struct host *h)
{
    if (interrupt_came() != 0) return CLI_FAILED;
    report_note(
        h->o.command,
        "the server has not found a leader; check that the hosts can reach each other's "
        "ports 7400 and 7401, " SEE_LOG "%s",
        strcmp(h->bundle.rebuild, "restore") != 0
            ? ""
            : ". A restored server also waits while most of the old hosts are "
              "unreachable: if they are gone, run `tidelock deploy restore --force`");
    return CLI_NO_QUORUM;
}

/* Succeeds when the server has a leader, or waits for hosts that are not installed yet. */
static int await_leader(const struct host *h, struct buf *absent)
{
    const uint64_t until_ms =
        clock_now_ms() + options_number(&h->o, FLAG_TIMEOUT, LEADER_MS);
    uint64_t check_ms = clock_now_ms() + CHECK_MS, note_ms = clock_now_ms() + SILENT_MS;
    struct probe p;

    while (!host_probe(h, &p) || p.leader == 0) {
        if (interrupt_came() != 0 || clock_now_ms() >= until_ms) return report_no_leader(h);
        usleep(HOST_POLL_US);
        if (clock_now_ms() < check_ms) continue;
        if (p.node == 0 && has_failed(h)) {
            report_note(h->o.command, "the server did not start; " SEE_LOG);
            return CLI_FAILED;
        }
        if ((p.node != 0 && find_absent(h, absent)) || find_awaited(h, absent)) break;
        if (clock_now_ms() >= note_ms) {
            report_note(h->o.command,
                        "waiting for a leader; `journalctl -u tidelockd` shows the cause");
            note_ms = UINT64_MAX;
        }
        check_ms = clock_now_ms() + CHECK_MS;
    }
    return CLI_OK;
}

/* While systemd retries a start, the unit is active for moments. */
static bool stays_down(const struct host *h)
{
    const uint64_t until_ms = clock_now_ms() + RETRYING_MS;
    struct probe p;

    while (h->has_systemd && interrupt_came() == 0 && !host_probe(h, &p) &&
           clock_now_ms() < until_ms) {
        if (has_failed(h)) return true;
        usleep(HOST_POLL_US);
    }
    return false;
}

/* Nobody else would start a server that has exited because of its new settings. */
static void revert_settings(const struct host *h)
{
    struct buf absent = { 0 };

    if (!host_files_revert(h) || enable_units(h) != CLI_OK ||
        PROGRAM_RUN("systemctl", "restart", "tidelockd.service") != 0)
        return;
    (void) unlink(HOST_UNFINISHED);
    if (await_leader(h, &absent) == CLI_OK) {
        report_note(
            h->o.command,
            "the server runs with its previous settings again. Correct the new "
            "ones, and run `tidelock deploy update`, before you install any bundle");
    }
    buf_fini(&absent);
}

static int await_vote(const struct host *h)
{
    struct found_member m;
    int status;

    while ((status = members_find(&h->o, h->bundle.peer, &m)) == CLI_OK && m.is_joining) {
        if (host_may_wait(h)) continue;
        report_note(h->o.command,
                    "the server is still copying the data; repeat this command");
        return CLI_UNREACHABLE;
    }
    return status;
}

static void on_status(void *faults, const msgpack_object *result)
{
    *(bool *) faults = field_uint(result, "boot_faults") != 0 ||
                       field_is_true(result, "bundle_outdated") ||
                       field_is_true(result, "upload_failing") ||
                       field_bytes(result, "start_error").len > 0;
}

/* Otherwise `tidelock doctor` could still report what this command has just repaired. */
static void await_report(const struct host *h)
{
    const uint64_t until_ms = clock_now_ms() + REPORT_MS;
    struct server local;
    bool has_faults = server_parse(bytes_str(h->socket), &local);

    while (has_faults &&
           ask_one_server(&local, METHOD_STATUS, REPORT_MS, on_status, &has_faults) == 0 &&
           has_faults && clock_now_ms() < until_ms)
        usleep(HOST_POLL_US);
}

/* --- completing the cluster --- */

/* It shows that this host's job works, and gives a new server's archive a backup to start from. */
static int take_backup(const struct host *h)
{
    if (!h->has_systemd) {
        report_note(h->o.command,
                    "without systemd, schedule `tidelock backup save --dir %s` "
                    "yourself (docs/operations/deploy.md#use-your-own-tools)",
                    h->bundle.backups);
        return CLI_OK;
    }
    if (PROGRAM_RUN("systemctl", "start", "tidelock-backup.service") == 0) return CLI_OK;
    report_note(h->o.command, "the backup failed; read `journalctl -u tidelock-backup`, "
                              "and repeat this command");
    return CLI_FAILED;
}

static int create_administrator(const struct host *h)
{
    struct buf nothing = { 0 };
    struct remote remote;
    const int code = remote_open(&remote, &h->o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(&h->o, code, remote.message);
    return ask_conclude(&h->o, &remote,
                        first_admin_create(&h->o, &remote, h->bundle.administrator),
                        &nothing);
}

static int remove_replaced(const struct host *h)
{
    char peer[SERVER_TEXT_MAX];
    int status = CLI_OK;

    for (struct bytes rest = bytes_str(h->bundle.replaces);
         rest.len > 0 && status == CLI_OK;) {
        const struct bytes next = text_trim(bytes_cut(&rest, ','));

        snprintf(peer, sizeof peer, "%.*s", PRINTED(next));
        status = members_remove(&h->o, peer);
    }
    return status;
}

static int complete_cluster(const struct host *h)
{
    const struct host_bundle *b = &h->bundle;
    int status = b->administrator[0] != '\0' ? create_administrator(h) : CLI_OK;

    if (status == CLI_OK) status = host_revision_publish(h);
    if (status == CLI_OK) status = await_vote(h);
    if (status == CLI_OK) status = remove_replaced(h);
    return status == CLI_OK ? take_backup(h) : status;
}

/* --- the command --- */

static int print_state(const struct host *h, const char *state, const char *sentences,
                       struct bytes details)
{
    struct buf text = { 0 };

    if (h->o.json) {
        buf_printf(&text, "{\"state\":\"%s\"}\n", state);
    } else {
        buf_put_text(&text, sentences);
        buf_put_bytes_raw(&text, details);
    }
    return report_print(h->o.command, &text);
}

/* Root needs no key on the socket, and shows the server's certificate to the other hosts. */
static void use_local_server(struct host *h)
{
    snprintf(h->socket, sizeof h->socket, "unix:%s/admin.sock", h->bundle.data);
    h->has_systemd = file_exists(HOST_SYSTEMD);
    h->until_ms = clock_now_ms() + options_number(&h->o, FLAG_TIMEOUT, WAIT_MS);
    h->o.servers = h->socket;
    unsetenv("TIDELOCK_ACCESS");
    setenv("TIDELOCK_TLS", HOST_PEM, 1);
}

static int run_server(struct host *h)
{
    struct buf absent = { 0 };
    int status = start_server(h);

    if (status == CLI_OK) status = await_leader(h, &absent);
    if (status == CLI_OK) host_files_commit(h);
    else if (stays_down(h)) revert_settings(h);
    if (status == CLI_OK) status = host_revision_record(h);
    h->o.timeout_ms = (uint32_t) options_number(&h->o, FLAG_TIMEOUT, LEADER_MS);
    h->o.given |= FLAG_BIT(TIMEOUT); /* so that requests wait for an election */
    if (status == CLI_OK && absent.len == 0) status = complete_cluster(h);
    if (status == CLI_OK) await_report(h);
    if (status == CLI_OK && absent.len > 0) {
        status =
            print_state(h, "waiting",
                        "The server is running, and waits for the hosts below.\n"
                        "Next, install their bundles. If you have done so, open the ports "
                        "7400 and 7401, and repeat this command.\n",
                        buf_bytes(&absent));
    } else if (status == CLI_OK) {
        status = print_state(
            h, "ready",
            "The server is running, and the cluster is ready. You can delete this "
            "copy of the bundle.\n"
            "Next, run `tidelock doctor` here, or on your own machine with --access "
            "CLUSTER/" DEPLOY_ACCESS_FILE ".\n",
            BYTES_LIT(""));
    }
    buf_fini(&absent);
    return status;
}

static int install(struct host *h)
{
    int status = lock_host(&h->o);

    if (status == CLI_OK) status = host_revision_check(h);
    if (status == CLI_OK) status = host_data_keep_founding(h);
    if (status == CLI_OK) status = host_files_install(h);
    if (status == CLI_OK) status = enable_units(h);
    if (status != CLI_OK) return status;
    if (!options_given(&h->o, FLAG_NO_START)) return run_server(h);
    struct probe p;

    if (!host_probe(h, &p)) (void) unlink(HOST_UNFINISHED);
    return print_state(h, "installed",
                       "The files are installed, and the units are enabled. To start the "
                       "server, repeat this command without --no-start.\n",
                       BYTES_LIT(""));
}

static int erase(struct host *h)
{
    const int status = host_erase(h);

    if (status != CLI_OK) return status;
    return print_state(h, "erased", "This host no longer has a server.\n", BYTES_LIT(""));
}

int command_deploy_install(const struct options *o)
{
    struct host *h = mem_zalloc(sizeof *h);
    int status = read_bundle(o, &h->bundle);

    h->o = *o;
    use_local_server(h);
    if (status == CLI_OK) status = h->bundle.erase[0] != '\0' ? erase(h) : install(h);
    host_bundle_fini(&h->bundle);
    free(h);
    return status;
}
