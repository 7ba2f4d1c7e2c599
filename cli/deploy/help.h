/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_DEPLOY_HELP_H
#define CLI_DEPLOY_HELP_H

/* clang-format off */
#define DEPLOY_NEW_HELP                                                                     \
    "Each HOST is the IP address or DNS name of one server. The command contacts no\n"      \
    "host. It creates the directory CLUSTER with these files:\n"                            \
    "  HOST.bundle   one server's settings, key and certificate, for `deploy install`\n"    \
    "  admin.access  the access file of the first administrator\n"                          \
    "  ca.key        the CA's private key; keep it off the servers\n"                       \
    "  ca.pem        the CA certificate\n"                                                  \
    "  cluster.conf  the settings that `deploy add` gives to later servers\n"               \
    "\n"                                                                                    \
    "The cluster requires TLS and enforces permissions from its first start. It takes\n"    \
    "hourly backups and archives its log. Existing files are never overwritten."

#define DEPLOY_ADD_HELP                                                                     \
    "Writes DIR/HOST.bundle, where DIR is the directory that `deploy new` created. The\n"   \
    "server joins the cluster when you install the bundle. It finds the cluster at the\n"   \
    "addresses in --servers, or else at those in DIR/admin.access."

#define DEPLOY_INSTALL_HELP                                                                 \
    "Run this command as root on the bundle's host. It writes the server's files to\n"      \
    "/etc/tidelock, creates its directories, and enables and starts the systemd units\n"    \
    "tidelockd and tidelock-backup.timer. On the last host of a new cluster, it also\n"     \
    "activates admin.access and takes the first backup.\n"                                  \
    "\n"                                                                                    \
    "The command is safe to interrupt and to repeat. If a file exists with other\n"         \
    "content, it changes nothing and exits with status 5. It waits for the server for\n"    \
    "two minutes, or for --timeout."
/* clang-format on */

#endif
