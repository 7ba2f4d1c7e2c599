/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_DEPLOY_HELP_H
#define CLI_DEPLOY_HELP_H

/* clang-format off */
#define DEPLOY_NEW_HELP                                                                     \
    "Each HOST is the IP address or DNS name of one server. The command contacts no\n"      \
    "host. It creates the directory CLUSTER with these files:\n"                            \
    "  HOST.bundle   everything that one host needs, for `deploy install`\n"                \
    "  cluster.conf  the settings of all hosts, including the upload of backups\n"          \
    "  HOST.conf     the settings of one host\n"                                            \
    "  admin.access  the access file of the first administrator\n"                          \
    "  ca.key        the CA's private key; keep it off the servers\n"                       \
    "  ca.pem        the CA certificate\n"                                                  \
    "\n"                                                                                    \
    "The cluster requires TLS and enforces permissions from its first start. It takes\n"    \
    "hourly backups and archives its log. An existing directory is never overwritten."

#define DEPLOY_ADD_HELP                                                                     \
    "DIR is the directory that `deploy new` created. The server joins the cluster when you\n"\
    "install DIR/HOST.bundle. It finds the cluster at the other hosts, or at --servers."

#define DEPLOY_REPLACE_HELP                                                                 \
    "When you install DIR/NEW.bundle, the new server joins, and removes the server on OLD\n"\
    "once it can vote. If OLD still exists, DIR/OLD.bundle then erases it."

#define DEPLOY_REMOVE_HELP                                                                  \
    "Removes the host's server like `tidelock member remove`, with DIR/admin.access. If the\n"\
    "host still exists, install DIR/HOST.bundle there: it disables the units, and deletes\n"\
    "the host's data and keys. Its backups and archive stay, unless you pass --accept-loss\n"\
    "to that installation. Shared directories always stay."

#define DEPLOY_UPDATE_HELP                                                                  \
    "Run this command after you change DIR/cluster.conf, DIR/HOST.conf or a file in\n"      \
    "DIR/files. Then install the bundles, which restarts the servers in turn."

#define DEPLOY_CA_HELP                                                                      \
    "Creates a new CA and new certificates. First make all clients trust DIR/ca.pem, and then\n"\
    "install all bundles at the same time. The command exits with status 5 while\n"   \
    "DIR/admin.access still trusts the CA from before the previous replacement."

#define DEPLOY_RESTORE_HELP                                                                 \
    "The first host restores the newest backup and the archive, from its own directories or\n"\
    "from off site. The other hosts join it. HOST arguments replace the list of hosts.\n"   \
    "Data that a host still has is moved aside, unless its cluster is running. The cluster\n"\
    "serves once all former hosts have returned without newer writes, or with --accept-loss,\n"\
    "--to-time or --to-zxid. The bundles restore only once.\n"                              \
    "\n"                                                                                    \
    "--force lets the server start although it cannot check that the old hosts are down."

#define DEPLOY_RECOVER_HELP                                                                 \
    "Use this command only if a majority of the voters is permanently lost. Writes that\n"  \
    "only the lost servers stored are lost, so it requires --accept-loss. SURVIVOR becomes a\n"\
    "cluster of its own. The other hosts move their data aside and join it, unless they have\n"\
    "newer writes. HOST arguments replace those hosts."

#define DEPLOY_APPLY_HELP                                                                   \
    "Updates the bundles, and runs `deploy install` on each host with `ssh root@HOST`. It\n" \
    "chooses the order, and stops at the first failure. HOST arguments select hosts and their\n"\
    "order; a removed host is erased only if you name it. If this program is in an unpacked\n"\
    "release, the hosts also get that release. The flags are passed to `deploy install`."

#define DEPLOY_INSTALL_HELP                                                                 \
    "Run this command as root on the bundle's host; - reads the bundle from standard input.\n"\
    "It writes the files in /etc/tidelock, enables and starts the systemd units, and takes a\n"\
    "backup. If the settings, the certificate or the program have changed, it restarts the\n"\
    "server like `tidelock restart`.\n"                                                     \
    "\n"                                                                                    \
    "The command is safe to interrupt and to repeat. It exits with status 5 rather than\n"  \
    "discard settings that were edited on the host or writes that a rebuilt cluster lacks,\n"\
    "install an outdated bundle, use another cluster's data, or create an empty cluster\n"  \
    "beside that cluster's backups.\n"\
    "It waits for the server and the other hosts for ten minutes, or for --timeout."

/* clang-format on */

#endif
