#include "cli/deploy/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/file.h>
#include <unistd.h>

#include "cli/auth/access_file.h"
#include "cli/common/report.h"
#include "cli/deploy/bundle.h"
#include "cli/deploy/bundle_writer.h"
#include "cli/deploy/settings.h"
#include "core/base/os_file.h"
#include "core/base/text.h"
#include "core/client/access_file.h"
#include "core/tls/cert_generate.h"
#include "core/tls/names.h"

/* --- host names --- */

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

int host_name_check(const struct options *o, const char *host)
{
    if (!is_host(host) || strcasecmp(host, "cluster") == 0) {
        return report_usage(
            o->command,
            "'%s' is not a DNS name or an IP address; pass each host as one "
            "argument, without a port or brackets",
            host);
    }
    if (!is_local_only(host)) return CLI_OK;
    return report_usage(o->command,
                        "other machines cannot connect to %s; for a cluster on this "
                        "machine, run `tidelock dev start --secure`",
                        host);
}

bool host_is_same(const char *a, const char *b)
{
    uint8_t x[16], y[16];
    const size_t len = ip_address_of(a, x);

    return len == 0 ? strcasecmp(a, b) == 0
                    : ip_address_of(b, y) == len && memcmp(x, y, len) == 0;
}

int host_list_check(const struct options *o, size_t at)
{
    for (size_t i = 1; i < at; i++) {
        if (host_is_same(o->words[i], o->words[at]))
            return report_usage(o->command, "the host %s is listed twice", o->words[at]);
    }
    return host_name_check(o, o->words[at]);
}

void host_put_address(struct buf *text, const char *host, int port)
{
    buf_printf(text, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, port);
}

static void put_address_line(struct buf *text, const char *key, const char *host, int port)
{
    buf_printf(text, "%s = ", key);
    host_put_address(text, host, port);
    buf_put_u8(text, '\n');
}

/* Many machines resolve their own name to a loopback address, so a server that is known by
 * name listens on all interfaces. */
void host_put_defaults(struct buf *text, const char *host)
{
    uint8_t address[16];
    const bool is_name = ip_address_of(host, address) == 0;
    const char *listen = is_name ? "0.0.0.0" : host;

    buf_printf(text, "host = %s\n", host);
    put_address_line(text, "client", listen, CLIENT_PORT);
    put_address_line(text, "peer", listen, PEER_PORT);
    put_address_line(text, "admin", listen, ADMIN_PORT);
    if (!is_name) return;
    put_address_line(text, "advertise", host, CLIENT_PORT);
    put_address_line(text, "advertise-peer", host, PEER_PORT);
}

/* The bundle of a removed host has the addresses that its file had. */
static void address_of(const struct deploy_dir *d, const char *host, const char *advertised,
                       const char *listening, int port, char out[SERVER_TEXT_MAX])
{
    const struct file_path own = path_of(d->path, host, ".conf");
    struct buf text = { 0 };
    struct server s;

    host_put_defaults(&text, host);
    (void) file_read_if_exists(d->o, path_of(d->path, DIRECTORY_COMMON, "").text, &text);
    buf_put_u8(&text, '\n');
    (void) file_read_if_exists(
        d->o, file_exists(own.text) ? own.text : path_of(d->path, host, ".bundle").text,
        &text);
    const bool is_set = settings_address(buf_bytes(&text), advertised, listening, port, &s);

    if (!is_set) snprintf(s.port, sizeof s.port, "%d", port);
    if (!is_set || is_local_only(s.host)) snprintf(s.host, sizeof s.host, "%s", host);
    server_text(&s, out);
    tls_wipe(&text);
}

void directory_client_of(const struct deploy_dir *d, const char *host,
                         char out[SERVER_TEXT_MAX])
{
    address_of(d, host, "advertise", "client", CLIENT_PORT, out);
}

void directory_peer_of(const struct deploy_dir *d, const char *host,
                       char out[SERVER_TEXT_MAX])
{
    address_of(d, host, "advertise-peer", "peer", PEER_PORT, out);
}

void directory_put_peers(struct buf *peers, const struct deploy_dir *d)
{
    char peer[SERVER_TEXT_MAX];

    for (size_t i = 0; i < d->count; i++) {
        directory_peer_of(d, d->hosts[i], peer);
        buf_printf(peers, "%s,", peer);
    }
}

bool directory_put_setting(struct buf *value, const struct deploy_dir *d, const char *host,
                           const char *key)
{
    struct buf own = { 0 };

    (void) file_read_if_exists(d->o, path_of(d->path, host, ".conf").text, &own);
    const struct bytes found = settings_find(buf_bytes(&own), key);

    buf_put_bytes_raw(value, found);
    buf_fini(&own);
    return found.len > 0;
}

/* --- the list of hosts --- */

typedef int (*host_fn)(struct deploy_dir *d, const char *host);

/* Calls `fn` for each file HOST`suffix`, in alphabetical order. */
static int each_file(struct deploy_dir *d, const char *suffix, host_fn fn)
{
    struct dirent **files;
    const int count = scandir(d->path, &files, NULL, alphasort);
    int status = count < 0 ? file_fail(d->o, "read", d->path) : CLI_OK;

    for (int i = 0; i < count; i++) {
        char *name = files[i]->d_name, *dot = strrchr(name, '.');

        if (status == CLI_OK && dot != NULL && strcmp(dot, suffix) == 0) {
            *dot = '\0';
            if (is_host(name) && strcmp(name, "cluster") != 0) status = fn(d, name);
        }
        free(files[i]);
    }
    if (count >= 0) free(files);
    return status;
}

static int take_host(struct deploy_dir *d, const char *host)
{
    struct buf text = { 0 };
    const int status =
        file_read_if_exists(d->o, path_of(d->path, host, ".conf").text, &text);
    const bool is_ours = bytes_begin_with(buf_bytes(&text), BYTES_LIT(HOST_CONF_HEADING)) ||
                         file_exists(path_of(d->path, host, ".bundle").text);

    buf_fini(&text);
    if (status != CLI_OK || !is_ours) return status; /* such as a copy of rclone.conf */
    if (d->count == DIRECTORY_HOSTS_MAX)
        return report_usage(d->o->command, "%s has too many hosts", d->path);
    snprintf(d->hosts[d->count++], sizeof d->hosts[0], "%.200s", host);
    return CLI_OK;
}

static int read_hosts(struct deploy_dir *d)
{
    d->count = 0;
    return each_file(d, ".conf", take_host);
}

const char *directory_find(const struct deploy_dir *d, const char *host)
{
    for (size_t i = 0; i < d->count; i++) {
        if (host_is_same(d->hosts[i], host)) return d->hosts[i];
    }
    return NULL;
}

/* Appends the lines that the host's file lacks. */
static int store_host(const struct deploy_dir *d, const char *host, struct bytes settings)
{
    const struct file_path path = path_of(d->path, host, ".conf");
    struct buf text = { 0 };
    int status = file_read_if_exists(d->o, path.text, &text);

    if (text.len == 0) buf_put_text(&text, HOST_CONF_HEADING);
    for (struct settings each = settings_of(settings); settings_next(&each);) {
        if (settings_contain(buf_bytes(&text), &each.at)) continue;
        buf_printf(&text, "%s%.*s\n", text.ptr[text.len - 1] == '\n' ? "" : "\n",
                   PRINTED(each.line));
    }
    if (status == CLI_OK) status = file_store(d->o, path.text, buf_bytes(&text));
    buf_fini(&text);
    return status;
}

/* --- directories of release 0.4.0 --- */

/* Its manual let operators edit a bundle. */
static void put_edits(struct buf *own, const char *host, struct bytes bundle,
                      struct bytes common)
{
    struct buf usual = { 0 };

    host_put_defaults(&usual, host);
    buf_put_text(&usual, "admin-ui = all\n");
    for (struct settings each = settings_of(bundle); settings_next(&each);) {
        if (!word_is_among(
                each.at.key,
                "join cluster tls access shared file retired-cas revision revisions") &&
            strncmp(each.at.key, "rebuild", strlen("rebuild")) != 0 &&
            !settings_contain(common, &each.at) &&
            !settings_contain(buf_bytes(&usual), &each.at))
            buf_printf(own, "%.*s\n", PRINTED(each.line));
    }
    if (settings_find(bundle, "host").ptr == NULL) buf_put_text(own, "host =\n");
    buf_fini(&usual);
}

static int adopt_bundle(struct deploy_dir *d, const char *host)
{
    struct buf bundle = { 0 }, common = { 0 }, own = { 0 };

    if (file_exists(path_of(d->path, host, ".conf").text)) return CLI_OK;
    int status = file_read_if_exists(d->o, path_of(d->path, host, ".bundle").text, &bundle);

    if (status == CLI_OK)
        status =
            file_read_if_exists(d->o, path_of(d->path, DIRECTORY_COMMON, "").text, &common);
    put_edits(&own, host, buf_bytes(&bundle), buf_bytes(&common));
    if (status == CLI_OK && settings_find(buf_bytes(&bundle), "erase").ptr == NULL)
        status = store_host(d, host, buf_bytes(&own));
    tls_wipe(&bundle);
    buf_fini(&common);
    buf_fini(&own);
    return status;
}

/* Its procedure for replacing the CA deleted the bundles. */
static int adopt_access_file(const struct deploy_dir *d)
{
    char why[ACCESS_FILE_WHY_MAX];
    struct access_file file;
    int status = CLI_OK;

    if (access_file_read(&file, path_of(d->path, DEPLOY_ACCESS_FILE, "").text, why)) {
        for (size_t i = 0; i < file.access.servers.count && status == CLI_OK; i++) {
            const char *host = file.access.servers.at[i].host;

            if (is_host(host)) status = store_host(d, host, BYTES_LIT(""));
        }
    }
    access_file_wipe(&file);
    return status;
}

int directory_open(struct deploy_dir *d, const struct options *o, const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    d->o = o;
    d->path = path;
    if (fd < 0 || !file_exists(path_of(path, DIRECTORY_COMMON, "").text)) {
        return report_usage(o->command,
                            "%s/" DIRECTORY_COMMON
                            ": %s; pass the directory that `tidelock "
                            "deploy new` created",
                            path, strerror(errno));
    }
    (void) flock(fd, LOCK_EX); /* some network file systems have no locks */
    int status = read_hosts(d);

    if (status == CLI_OK) status = each_file(d, ".bundle", adopt_bundle);
    if (status == CLI_OK && d->count == 0) status = adopt_access_file(d);
    return status == CLI_OK ? read_hosts(d) : status;
}

/* --- changes --- */

static void put_servers_line(struct buf *text, struct bytes old, const char *address,
                             bool adds)
{
    struct servers servers = { 0 };
    struct server changed, s;

    if (!server_parse(bytes_str(address), &changed)) return;
    while (old.len > 0 && servers.count < SERVERS_MAX - 1) {
        if (server_parse(text_trim(bytes_cut(&old, ',')), &s) &&
            (adds || strcasecmp(s.host, changed.host) != 0))
            servers.at[servers.count++] = s;
    }
    if (adds && servers_find(&servers, &changed) == servers.count)
        servers.at[servers.count++] = changed;
    user_access_put_servers(text, &servers);
}

static int change_access_file(const struct deploy_dir *d, const char *host, bool adds)
{
    const struct file_path path = path_of(d->path, DEPLOY_ACCESS_FILE, "");
    char address[SERVER_TEXT_MAX];
    struct buf old = { 0 }, text = { 0 };
    struct pem_part part;
    struct setting s;
    int status = file_read_if_exists(d->o, path.text, &old);
    struct pem_reader reader = { .rest = buf_bytes(&old) };

    directory_client_of(d, host, address);
    while (pem_next(&reader, &part)) {
        if (part.label.ptr == NULL && setting_read(part.text, &s) == NULL &&
            strcmp(s.key, "servers") == 0)
            put_servers_line(&text, s.value, address, adds);
        else buf_put_bytes_raw(&text, part.source);
    }
    if (status == CLI_OK && old.len > 0 && reader.mistake == NULL)
        status = file_store(d->o, path.text, buf_bytes(&text));
    tls_wipe(&old);
    tls_wipe(&text);
    return status;
}

static int update_eraser(struct deploy_dir *d, const char *host)
{
    return bundle_update_eraser(d, host);
}

static int finish_change(struct deploy_dir *d)
{
    const int status = read_hosts(d);

    return status == CLI_OK ? each_file(d, ".bundle", update_eraser) : status;
}

int directory_add(struct deploy_dir *d, const char *host, struct bytes settings)
{
    const char *known = directory_find(d, host);
    int status = store_host(d, known != NULL ? known : host, settings);

    if (status == CLI_OK)
        status = change_access_file(d, known != NULL ? known : host, true);
    return status == CLI_OK ? finish_change(d) : status;
}

int directory_remove(struct deploy_dir *d, const char *host)
{
    const struct file_path path = path_of(d->path, host, ".conf");
    int status = bundle_write_eraser(d, host);

    if (status == CLI_OK) status = change_access_file(d, host, false);
    if (status == CLI_OK && (unlink(path.text) != 0 || !os_sync_folder(d->path)))
        status = file_fail(d->o, "delete", path.text);
    return status == CLI_OK ? finish_change(d) : status;
}

static int drop_settings(const struct options *o, const char *path, const char *keys)
{
    struct buf old = { 0 }, text = { 0 };
    struct setting s;
    int status = file_read_if_exists(o, path, &old);

    for (struct bytes rest = buf_bytes(&old); rest.len > 0;) {
        const struct bytes line = text_line(&rest);

        if (setting_read(line, &s) != NULL || !word_is_among(s.key, keys))
            buf_printf(&text, "%.*s\n", PRINTED(line));
    }
    if (status == CLI_OK) status = file_store(o, path, buf_bytes(&text));
    buf_fini(&old);
    buf_fini(&text);
    return status;
}

int directory_drop_settings(const struct deploy_dir *d, const char *keys)
{
    int status = CLI_OK;

    for (size_t i = 0; i < d->count && status == CLI_OK; i++)
        status = drop_settings(d->o, path_of(d->path, d->hosts[i], ".conf").text, keys);
    return status;
}
