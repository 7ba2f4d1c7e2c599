/* bundle.h -- the text file that holds everything that one host needs to run a server.
 *
 * A bundle consists of the settings of tidelockd.conf, followed by the PEM blocks of
 * server.pem. These further settings are for `tidelock deploy install` only:
 *
 *     host           the address or name that the installing machine must have
 *     backups        the directory for scheduled backups
 *     shared         yes: all hosts mount the same backup and archive directories
 *     administrator  the hash of the first administrator's key (first_admin.h) */
#ifndef CLI_DEPLOY_BUNDLE_H
#define CLI_DEPLOY_BUNDLE_H

#include "cli/common/options.h"

#define DEPLOY_ETC         "/etc/tidelock"
#define DEPLOY_CONFIG      DEPLOY_ETC "/tidelockd.conf"
#define DEPLOY_PEM         DEPLOY_ETC "/server.pem"
#define DEPLOY_ACCOUNT     "tidelock"
#define DEPLOY_ACCESS_FILE "admin.access"

enum { HOST_BUNDLE_VALUE_MAX = 8192 };

/* A setting that the bundle lacks is "". */
struct host_bundle {
    struct buf config, pem;
    char host[HOST_BUNDLE_VALUE_MAX], backups[HOST_BUNDLE_VALUE_MAX];
    char shared[HOST_BUNDLE_VALUE_MAX], administrator[HOST_BUNDLE_VALUE_MAX];
    char data[HOST_BUNDLE_VALUE_MAX], archive[HOST_BUNDLE_VALUE_MAX];
    char members[HOST_BUNDLE_VALUE_MAX], tls[HOST_BUNDLE_VALUE_MAX];
};

/* `b` must be zeroed. Prints any error, and returns the exit status. Call
 * host_bundle_fini() in either case. */
int host_bundle_read(const struct options *o, const char *path, struct host_bundle *b);
void host_bundle_fini(struct host_bundle *b);

/* Checks that the systemd units can use `path` without quoting. `name` is the flag or
 * setting. Prints any error, and returns the exit status. */
int host_bundle_check_directory(const struct options *o, const char *name,
                                const char *path);

#endif
