/* cert.c -- `tidelock cert new` and `cert issue`: create a CA, and certificate files for the
 * servers of a cluster. They need no running server. */
#include "cli/auth/cert.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/common/report.h"
#include "core/base/os_file.h"
#include "core/tls/cert_generate.h"
#include "core/tls/names.h"

enum { SECRET = 0600, PUBLIC = 0644, FILES = 3 };

struct output {
    const char *name;
    mode_t mode;
    struct buf content;
};

/* Returns 0 or an errno. A failure leaves no new file behind. */
static int write_new(const char *path, const struct output *f)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, f->mode);

    if (fd < 0) return errno;
    const bool whole = os_write_all(fd, buf_bytes(&f->content)) && fsync(fd) == 0;
    int error = whole ? 0 : errno;

    if (close(fd) != 0 && whole) error = errno;
    if (error != 0) (void) unlink(path);
    return error;
}

/* Creates the files in `folder`. Never overwrites a file, because it may hold the only copy of
 * another CA's key. */
static int write_files(const struct options *o, const char *folder,
                       const struct output *files, int count)
{
    char path[FILES][PATH_MAX];

    for (int i = 0; i < count; i++) {
        snprintf(path[i], sizeof path[i], "%s%s%s", folder, folder[0] == '\0' ? "" : "/",
                 files[i].name);
        const int error = write_new(path[i], &files[i]);

        if (error == 0) continue;
        for (int made = 0; made < i; made++) (void) unlink(path[made]);
        if (error == EEXIST) {
            report_note(o->command,
                        "%s already exists and will not be overwritten; move it, or run "
                        "this command in another directory",
                        path[i]);
            return CLI_CONFLICT;
        }
        report_note(o->command, "%s: %s", path[i], strerror(error));
        return CLI_FAILED;
    }
    return CLI_OK;
}

/* Validates a cluster name in the same way as the server's `cluster` setting. */
static bool is_name(const char *cluster)
{
    for (const char *at = cluster; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') return false;
    }
    return *cluster != '\0' && strlen(cluster) <= TLS_CLUSTER_MAX;
}

int cert_make(const struct options *o, const char *folder, const char *cluster,
              const char *hosts)
{
    const struct tls_cert_request order = { .cluster = cluster, .host = hosts };
    struct output files[FILES] = { { CERT_CA_KEY, SECRET, { 0 } },
                                   { CERT_SERVER, SECRET, { 0 } },
                                   { CERT_CA, PUBLIC, { 0 } } };
    struct buf *key = &files[0].content, *server = &files[1].content;
    struct buf *ca = &files[2].content;

    if (!is_name(cluster)) {
        return report_usage(o->command,
                            "a cluster name must be 1 to %d printable characters without "
                            "spaces, not '%s'",
                            TLS_CLUSTER_MAX, cluster);
    }
    tls_make_ca(cluster, key, ca);
    int status = CLI_FAILED;

    if (tls_make_server(&order, buf_bytes(key), buf_bytes(ca), server)) {
        buf_put_bytes_raw(key, buf_bytes(ca));
        buf_put_bytes_raw(server, buf_bytes(ca));
        status = write_files(o, folder, files, FILES);
    }
    for (int i = 0; i < FILES; i++) tls_wipe(&files[i].content);
    return status;
}

/* Validates the host arguments, starting at index `first`, and joins them with commas. Valid
 * hosts are safe to use unescaped in file names and JSON. */
static int take_hosts(const struct options *o, size_t first, struct buf *hosts)
{
    enum { HOST_BYTES_MAX = 250 }; /* with ".pem", it must fit in a file name */

    for (size_t i = first; i < o->words_count; i++) {
        const struct bytes host = bytes_str(o->words[i]);
        const enum tls_name_kind kind = tls_name_kind_of(host);

        if ((kind != TLS_NAME_DNS && kind != TLS_NAME_IP) || host.len > HOST_BYTES_MAX) {
            return report_usage(
                o->command,
                "'%s' is not a DNS name or an IP address; pass each host as "
                "one argument, without a port",
                o->words[i]);
        }
        buf_put_bytes_raw(hosts, host);
        buf_put_u8(hosts, i + 1 < o->words_count ? ',' : '\0');
    }
    return CLI_OK;
}

int command_cert_new(const struct options *o)
{
    static const char told[] = CERT_CA_KEY
        "      CA private key: signs server certificates; keep it off the "
        "servers\n" CERT_SERVER
        "  server certificate and key: copy to every server; only the server's user may "
        "read it\n" CERT_CA "      CA certificate for clients; not secret\n";
    static const char json[] = "{\"ca_key\":\"" CERT_CA_KEY "\",\"server\":\"" CERT_SERVER
                               "\",\"ca\":\"" CERT_CA "\"}\n";
    struct buf hosts = { 0 };
    int status = take_hosts(o, 1, &hosts);

    if (status == CLI_OK) status = cert_make(o, "", o->words[0], (const char *) hosts.ptr);
    buf_fini(&hosts);
    return status != CLI_OK ? status
                            : report_write(o->command, bytes_str(o->json ? json : told));
}

static int issue(const struct options *o, const char *hosts, struct output *file)
{
    char why[TLS_WHY_MAX];

    if (tls_issue_server(CERT_CA_KEY, hosts, &file->content, why)) {
        return write_files(o, "", file, 1);
    }
    report_note(o->command,
                "%s; run this command where `tidelock cert new` wrote its files", why);
    return CLI_FAILED;
}

int command_cert_issue(const struct options *o)
{
    char name[NAME_MAX + 1];
    struct output file = { .name = name, .mode = SECRET };
    struct buf hosts = { 0 }, text = { 0 };
    int status = take_hosts(o, 0, &hosts);

    snprintf(name, sizeof name, "%.250s.pem", o->words[0]);
    if (status == CLI_OK) status = issue(o, (const char *) hosts.ptr, &file);
    buf_printf(&text, o->json ? "{\"server\":\"%s\"}\n" : "%s\n", name);
    if (status == CLI_OK) status = report_write(o->command, buf_bytes(&text));
    tls_wipe(&file.content);
    buf_fini(&hosts);
    buf_fini(&text);
    return status;
}
