/* bundle.h -- the text file that describes what one host must run.
 *
 * A bundle consists of settings, followed by the PEM blocks of server.pem. The settings go into
 * tidelockd.conf, except for these, which are for `tidelock deploy install`:
 *
 *     host           the address or name that the installing machine must have
 *     names          further names in the certificate
 *     backups        the directory for scheduled backups
 *     shared         yes: all hosts mount the same backup and archive directories
 *     backup-keep, backup-every, upload, download, list   for the backup job
 *     file           NAME:BASE64, a file for /etc/tidelock/files; may be repeated
 *     administrator  the hash of the first administrator's key (first_admin.h)
 *     replaces       the peer addresses of the members to remove once this server votes
 *     retired-cas    the fingerprints of the CAs that this bundle's CA replaces (host_ca.h)
 *     revision, revisions   of this host, and of all hosts (core/health/revisions.h)
 *     rebuild        restore, recover or join, with the keys rebuild-* (host_data.h)
 *     erase          yes: the host was removed, and the bundle has no certificate */
#ifndef CLI_DEPLOY_BUNDLE_H
#define CLI_DEPLOY_BUNDLE_H

#include "cli/common/options.h"
#include "core/base/host_paths.h"
#include "core/client/protocol/servers.h"

#define DEPLOY_ACCOUNT     "tidelock"
#define DEPLOY_ACCESS_FILE "admin.access"
#define DEPLOY_BACKUPS     "/var/lib/tidelock-backup"
#define DEPLOY_ARCHIVE     "/var/lib/tidelock-archive"

enum { HOST_BUNDLE_VALUE_MAX = 8192 };

/* X(member, key, whether the server needs it too) */
#define HOST_BUNDLE_KEYS(X)                                                                \
    X(host, "host", false)                                                                 \
    X(names, "names", false)                                                               \
    X(backups, "backups", false)                                                           \
    X(shared, "shared", false)                                                             \
    X(keep, "backup-keep", false)                                                          \
    X(every, "backup-every", false)                                                        \
    X(upload, "upload", false)                                                             \
    X(download, "download", false)                                                         \
    X(list, "list", false)                                                                 \
    X(administrator, "administrator", false)                                               \
    X(replaces, "replaces", false)                                                         \
    X(retired_cas, "retired-cas", false)                                                   \
    X(revision, "revision", false)                                                         \
    X(revisions, "revisions", false)                                                       \
    X(erase, "erase", false)                                                               \
    X(rebuild, "rebuild", false)                                                           \
    X(rebuild_id, "rebuild-id", false)                                                     \
    X(rebuild_earlier, "rebuild-earlier", false)                                           \
    X(rebuild_on, "rebuild-on", false)                                                     \
    X(rebuild_hosts, "rebuild-hosts", false)                                               \
    X(rebuild_from, "rebuild-from", false)                                                 \
    X(rebuild_key, "rebuild-key", false)                                                   \
    X(rebuild_flags, "rebuild-flags", false)                                               \
    X(cluster, "cluster", true)                                                            \
    X(data, "data", true)                                                                  \
    X(archive, "archive", true)                                                            \
    X(members, "members", true)                                                            \
    X(join, "join", true)                                                                  \
    X(tls, "tls", true)

/* A setting that the bundle lacks is "". */
struct host_bundle {
    struct buf config, pem;
    struct buf files;           /* each name and content, from buf_put_bytes() */
    char peer[SERVER_TEXT_MAX]; /* by which the cluster knows this server */
#define X(member, key, is_for_server) char member[HOST_BUNDLE_VALUE_MAX];
    HOST_BUNDLE_KEYS(X)
#undef X
};

/* `b` must be zeroed. `name` is for messages. Prints any error, and returns the exit status. Call
 * host_bundle_fini() in either case. */
int host_bundle_parse(const struct options *o, const char *name, struct bytes text,
                      struct host_bundle *b);
void host_bundle_fini(struct host_bundle *b);

/* The period of the backups. 0: the setting is invalid. */
unsigned host_bundle_backup_minutes(const struct host_bundle *b);
bool host_bundle_uploads(const struct host_bundle *b);
bool host_bundle_is_file_name(struct bytes name);

/* Checks that the systemd units can use `path` without quoting. `name` is the flag or
 * setting. Prints any error, and returns the exit status. */
int host_bundle_check_directory(const struct options *o, const char *name,
                                const char *path);

#endif
