/* prepare.c -- `tidelock deploy new` and `deploy add`: write the bundles of a cluster.
 *
 * Files are written under a temporary name and then renamed, so an interrupted command
 * leaves either all of them or none. */
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "cli/auth/access_file.h"
#include "cli/auth/cert.h"
#include "cli/auth/text_file.h"
#include "cli/commands.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/first_admin.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/client/access_file.h"
#include "core/tls/cert_generate.h"
#include "core/tls/names.h"

#define COMMON_FILE "cluster.conf"

enum { CLIENT_PORT = 7400, PEER_PORT = 7401, ADMIN_PORT = 7402, HOST_BYTES_MAX = 200 };

struct file_path {
    char text[PATH_MAX];
};

static struct file_path path_of(const char *folder, const char *name, const char *suffix)
{
    struct file_path p;

    snprintf(p.text, sizeof p.text, "%.3000s/%.250s%.20s", folder, name, suffix);
    return p;
}

/* --- hosts --- */

static size_t ip_address_of(const char *host, uint8_t address[16])
{
    return tls_name_address(bytes_str(host), address);
}

/* The last label of a DNS name is not a number, so 10.0.0.300 is a mistyped address. */
static bool is_host(const char *host)
{
    const enum tls_name_kind kind = tls_name_kind_of(bytes_str(host));
    const char *dot = strrchr(host, '.'), *last = dot == NULL ? host : dot + 1;

    if (strlen(host) > HOST_BYTES_MAX || host[0] == '*' || host[0] == '[') return false;
    return kind == TLS_NAME_IP ||
           (kind == TLS_NAME_DNS && last[strspn(last, "0123456789")] != '\0');
}

static bool is_local_only(const char *host)
{
    static const uint8_t zeros[16];
    uint8_t address[16];
    const size_t len = ip_address_of(host, address);

    if (len == 4) return address[0] == 0 || address[0] == 127;
    return len == 16 ? memcmp(address, zeros, 15) == 0 : strcasecmp(host, "localhost") == 0;
}

/* The hosts are the words after the first. */
static int check_host(const struct options *o, size_t at)
{
    const char *host = o->words[at];

    if (!is_host(host)) {
        return report_usage(
            o->command,
            "'%s' is not a DNS name or an IP address; pass each host as one "
            "argument, without a port or brackets",
            host);
    }
    if (is_local_only(host)) {
        return report_usage(o->command,
                            "other machines cannot connect to %s; for a cluster on this "
                            "machine, run `tidelock dev start --secure`",
                            host);
    }
    for (size_t i = 1; i < at; i++) {
        if (strcasecmp(o->words[i], host) == 0)
            return report_usage(o->command, "the host %s is listed twice", host);
    }
    return CLI_OK;
}

static void put_address(struct buf *text, const char *host, int port)
{
    buf_printf(text, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, port);
}

static void put_address_line(struct buf *text, const char *key, const char *host, int port)
{
    buf_printf(text, "%s = ", key);
    put_address(text, host, port);
    buf_put_u8(text, '\n');
}

/* Many machines resolve their own name to a loopback address, so a server that is known by
 * name listens on all interfaces. */
static void put_addresses(struct buf *text, const char *host)
{
    uint8_t address[16];
    const bool is_name = ip_address_of(host, address) == 0;
    const char *listen = is_name ? "0.0.0.0" : host;

    put_address_line(text, "client", listen, CLIENT_PORT);
    put_address_line(text, "peer", listen, PEER_PORT);
    put_address_line(text, "admin", listen, ADMIN_PORT);
    if (!is_name) return;
    put_address_line(text, "advertise", host, CLIENT_PORT);
    put_address_line(text, "advertise-peer", host, PEER_PORT);
}

/* --- one bundle --- */

/* `membership` has the settings with which the server finds its cluster. */
static int write_bundle(const struct options *o, const char *folder, const char *host,
                        struct bytes membership)
{
    char why[TLS_WHY_MAX];
    struct buf text = { 0 }, common = { 0 };
    int status = text_file_read(o, path_of(folder, COMMON_FILE, "").text, &common);

    buf_printf(&text,
               "# Tidelock bundle. Keep it secret: it gives full access to the cluster.\n"
               "host = %s\n",
               host);
    put_addresses(&text, host);
    buf_put_bytes_raw(&text, membership);
    buf_put_bytes_raw(&text, buf_bytes(&common));
    buf_put_u8(&text, '\n');
    if (status == CLI_OK &&
        !tls_issue_server(path_of(folder, CERT_CA_KEY, "").text, host, &text, why)) {
        status = report_error(o->command, ERR_CONFIG, why);
    }
    if (status == CLI_OK)
        status =
            text_file_create(o, path_of(folder, host, ".bundle").text, buf_bytes(&text));
    tls_wipe(&text);
    buf_fini(&common);
    return status;
}

/* Signals wait until the process exits, so that no temporary file with a key remains. */
static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
}

/* --- the output --- */

static void put_json(struct buf *text, const struct options *o)
{
    json_put_after(text, "{\"access\":", path_of(o->words[0], DEPLOY_ACCESS_FILE, "").text);
    buf_put_text(text, ",\"bundles\":[");
    for (size_t i = 1; i < o->words_count; i++) {
        if (i > 1) buf_put_u8(text, ',');
        json_put_string(text, bytes_str(path_of(o->words[0], o->words[i], ".bundle").text));
    }
    buf_put_text(text, "]}\n");
}

static void put_prometheus(struct buf *text, const struct options *o)
{
    buf_put_text(text, "Prometheus settings:\n"
                       "  scrape_configs:\n"
                       "    - job_name: tidelock\n"
                       "      scrape_interval: 15s\n"
                       "      static_configs: [{ targets: [");
    for (size_t i = 1; i < o->words_count; i++) {
        buf_put_text(text, i > 1 ? ", \"" : "\"");
        put_address(text, o->words[i], ADMIN_PORT);
        buf_put_u8(text, '"');
    }
    buf_put_text(text, "] }]\n"
                       "  rule_files: [alerts.yml]   # from share/tidelock/monitoring\n");
}

static void put_steps(struct buf *text, const struct options *o)
{
    const char *folder = o->words[0];

    for (size_t i = 1; i < o->words_count; i++)
        buf_printf(text, "%s/%s.bundle\n", folder, o->words[i]);
    buf_printf(text,
               "\nKeep the directory %s secret, and keep a copy: you need it to add and "
               "replace hosts.\n\n",
               folder);
    put_prometheus(text, o);
    buf_printf(
        text,
        "\nNext, copy each bundle to its host, and run there as root:\n"
        "  install.sh HOST.bundle                # from the unpacked release\n"
        "  tidelock deploy install HOST.bundle   # or this, if Tidelock is installed\n"
        "Then check the cluster:\n"
        "  tidelock doctor --access %s/" DEPLOY_ACCESS_FILE "\n",
        folder);
}

static int print_steps(const struct options *o)
{
    struct buf text = { 0 };

    (o->json ? put_json : put_steps)(&text, o);
    return report_print(o->command, &text);
}

/* --- deploy new --- */

static int check_arguments(const struct options *o)
{
    const char *shared = options_text(o, FLAG_SHARED_DIR, NULL);
    int status =
        shared == NULL ? CLI_OK : host_bundle_check_directory(o, "--shared", shared);

    if (!access_name_fits(bytes_str(o->words[0]))) {
        return report_usage(o->command,
                            "the first argument is the cluster's name: 1 to %d letters, "
                            "digits, _ and -, not '%s'",
                            ACCESS_NAME_MAX, o->words[0]);
    }
    for (size_t i = 1; i < o->words_count && status == CLI_OK; i++)
        status = check_host(o, i);
    return status;
}

static void put_common(struct buf *text, const struct options *o)
{
    const char *shared = options_text(o, FLAG_SHARED_DIR, NULL);

    buf_put_text(text, "# Settings of all servers. The initial hosts were:");
    for (size_t i = 1; i < o->words_count; i++) buf_printf(text, " %s", o->words[i]);
    buf_printf(text,
               "\ncluster = %s\ndata = /var/lib/tidelock\ntls = " DEPLOY_PEM
               "\naccess = closed\nadmin-ui = all\n",
               o->words[0]);
    if (shared == NULL) {
        buf_put_text(text, "archive = /var/lib/tidelock-archive\n"
                           "backups = /var/lib/tidelock-backup\n");
    } else {
        buf_printf(text, "archive = %s/archive\nbackups = %s/backups\nshared = yes\n",
                   shared, shared);
    }
}

static int write_access(const struct options *o, const char *folder, struct bytes key)
{
    static struct servers servers;
    struct buf ca = { 0 }, text = { 0 };
    int status = text_file_read(o, path_of(folder, CERT_CA, "").text, &ca);

    servers.count = o->words_count - 1;
    for (size_t i = 0; i < servers.count; i++) {
        snprintf(servers.at[i].host, sizeof servers.at[i].host, "%s", o->words[i + 1]);
        strcpy(servers.at[i].port, SERVER_PORT_DEFAULT);
    }
    user_access_put(&text, &(struct user_access){ .name = BYTES_LIT(FIRST_ADMIN_NAME),
                                                  .cluster = bytes_str(o->words[0]),
                                                  .key = key,
                                                  .ca = buf_bytes(&ca),
                                                  .servers = &servers });
    if (status == CLI_OK) {
        status = text_file_create(o, path_of(folder, DEPLOY_ACCESS_FILE, "").text,
                                  buf_bytes(&text));
    }
    tls_wipe(&text);
    buf_fini(&ca);
    return status;
}

static int write_initial_bundle(const struct options *o, const char *folder, size_t id,
                                const char *hash)
{
    struct buf text = { 0 };

    buf_printf(&text, "id = %zu\nmembers = ", id);
    for (size_t i = 1; i < o->words_count; i++) {
        buf_printf(&text, "%s%zu=", i > 1 ? ", " : "", i);
        put_address(&text, o->words[i], PEER_PORT);
    }
    buf_printf(&text, "\nbootstrap = auto\nadministrator = %s\n", hash);
    const int status = write_bundle(o, folder, o->words[id], buf_bytes(&text));

    buf_fini(&text);
    return status;
}

static int fill(const struct options *o, const char *folder, struct bytes common)
{
    char hash[FIRST_ADMIN_HASH_SIZE];
    struct buf key = { 0 };
    int status = cert_make(o, folder, o->words[0], NULL);

    (void) unlink(path_of(folder, CERT_SERVER, "").text); /* each host gets its own */
    first_admin_draw(&key, hash);
    if (status == CLI_OK) status = write_access(o, folder, buf_bytes(&key));
    if (status == CLI_OK)
        status = text_file_create(o, path_of(folder, COMMON_FILE, "").text, common);
    for (size_t id = 1; id < o->words_count && status == CLI_OK; id++)
        status = write_initial_bundle(o, folder, id, hash);
    tls_wipe(&key);
    return status;
}

static int report_cannot_create(const struct options *o)
{
    report_note(o->command, "cannot create the directory %s: %s", o->words[0],
                strerror(errno));
    return CLI_FAILED;
}

static int create_folder(const struct options *o, struct bytes common)
{
    char temporary[PATH_MAX];

    block_signals();
    snprintf(temporary, sizeof temporary, "./.%s.XXXXXX", o->words[0]);
    if (mkdtemp(temporary) == NULL) return report_cannot_create(o);
    int status = fill(o, temporary, common);

    if (status == CLI_OK && (rename(temporary, o->words[0]) != 0 || !os_sync_folder(".")))
        status = report_cannot_create(o);
    if (status != CLI_OK) os_remove_tree(temporary);
    return status;
}

/* Succeeds only if the same command created the directory, and its files are still there. */
static int check_existing(const struct options *o, struct bytes common)
{
    const char *folder = o->words[0];
    bool is_same = text_file_has(path_of(folder, COMMON_FILE, "").text, common) &&
                   access(path_of(folder, DEPLOY_ACCESS_FILE, "").text, F_OK) == 0;

    for (size_t i = 1; i < o->words_count && is_same; i++)
        is_same = access(path_of(folder, o->words[i], ".bundle").text, F_OK) == 0;
    if (is_same) {
        report_note(o->command, "%s is already prepared; nothing was changed", folder);
        return CLI_OK;
    }
    report_note(o->command,
                "%s already exists and will not be overwritten; to add a host to that "
                "cluster, run `tidelock deploy add %s HOST`, or else move it away",
                folder, folder);
    return CLI_CONFLICT;
}

int command_deploy_new(const struct options *o)
{
    struct buf common = { 0 };
    int status = check_arguments(o);

    if (status != CLI_OK) return status;
    put_common(&common, o);
    status = (access(o->words[0], F_OK) == 0 ? check_existing
                                             : create_folder)(o, buf_bytes(&common));
    buf_fini(&common);
    if (status == CLI_OK && o->words_count - 1 < 3)
        report_note(o->command, "a cluster needs three servers to tolerate a failure");
    return status == CLI_OK ? print_steps(o) : status;
}

/* --- deploy add --- */

static int find_servers(const struct options *o, struct servers *servers)
{
    char why[ACCESS_FILE_WHY_MAX + SERVERS_WHY_MAX] = "the access file lists no servers";
    struct access_file file;

    if (options_given(o, FLAG_SERVERS)) {
        return servers_parse_why(o->servers, servers, why) == 0
                   ? CLI_OK
                   : report_usage(o->command, "--servers: %s", why);
    }
    if (access_file_read(&file, path_of(o->words[0], DEPLOY_ACCESS_FILE, "").text, why))
        *servers = file.access.servers;
    access_file_wipe(&file);
    if (servers->count > 0) return CLI_OK;
    return report_usage(o->command, "%s; pass the cluster's addresses with --servers", why);
}

static int write_joining_bundle(const struct options *o)
{
    static struct servers servers;
    char address[SERVER_TEXT_MAX];
    struct buf text = { 0 };
    int status = find_servers(o, &servers);

    if (status != CLI_OK) return status;
    for (size_t i = 0; i < servers.count; i++)
        buf_printf(&text, "%s%s",
                   i > 0 ? ", " : "join = ", server_text(&servers.at[i], address));
    buf_put_u8(&text, '\n');
    block_signals();
    status = write_bundle(o, o->words[0], o->words[1], buf_bytes(&text));
    buf_fini(&text);
    return status;
}

int command_deploy_add(const struct options *o)
{
    const struct file_path bundle = path_of(o->words[0], o->words[1], ".bundle");
    int status = check_host(o, 1);

    if (status != CLI_OK) return status;
    if (access(path_of(o->words[0], COMMON_FILE, "").text, F_OK) != 0) {
        return report_usage(o->command,
                            "%s/" COMMON_FILE ": %s; pass the directory that `tidelock "
                            "deploy new` created",
                            o->words[0], strerror(errno));
    }
    if (access(bundle.text, F_OK) == 0) {
        report_note(o->command,
                    "%s already exists and was not changed; delete it to get a "
                    "new one",
                    bundle.text);
    } else {
        status = write_joining_bundle(o);
    }
    return status == CLI_OK ? print_steps(o) : status;
}
