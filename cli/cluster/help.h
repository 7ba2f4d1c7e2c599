/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_CLUSTER_HELP_H
#define CLI_CLUSTER_HELP_H

/* clang-format off */
#define UPGRADE_STATUS_HELP                                                                 \
    "The format level determines which data formats the cluster writes. Until you run\n"    \
    "`tidelock upgrade finish`, upgraded servers keep writing the old formats, so you\n"    \
    "can still reinstall the previous version.\n"                                           \
    "\n"                                                                                    \
    "-o json prints an object with the fields \"level\", \"next\", \"ready\",\n"            \
    "\"open_ms\" and \"servers\". \"next\" is null if no upgrade is in progress.\n"

#define UPGRADE_FINISH_HELP                                                                 \
    "Raises the cluster's data format level to the newest level that all members\n"         \
    "support. Save a backup first: the level cannot be lowered again, and versions of\n"    \
    "tidelockd that do not support it cannot start on the data.\n"                          \
    "\n"                                                                                    \
    "The command fails with exit status 5 if a member is unreachable or runs an older\n"    \
    "version. If the level is already the newest, it does nothing and succeeds.\n"

#define UPGRADE_ROLLBACK_HELP                                                               \
    "If you have not run `tidelock upgrade finish` yet, you do not need this command.\n"    \
    "Just reinstall the previous version, one server at a time. The format level\n"         \
    "cannot be lowered, so the command always fails and says what to do instead.\n"

#define INIT_HELP                                                                           \
    "Run this command once, after you have started every server in `members`. It waits\n"   \
    "for them for a minute, or for --timeout. If a server already belongs to a cluster,\n"  \
    "it changes nothing. -o json prints {\"created\"}. Keep it out of start scripts: after\n" \
    "a loss of the data, it would create an empty cluster."

#define TRANSFER_HELP                                                                       \
    "Transfers leadership to the server given with --node, or by default to any\n"          \
    "up-to-date server. Requests that arrive during the transfer wait for the new leader\n" \
    "and are not lost. Prints the new leader; -o json prints {\"leader\"}. A leader that\n" \
    "receives SIGTERM transfers leadership automatically."

#define RESTART_HELP                                                                        \
    "For a rolling upgrade, run this command on all machines. The servers restart one at\n" \
    "a time, each after the previous server is back. The command fails if the restart\n"    \
    "would leave the cluster without a quorum, or if the configuration is invalid.\n"       \
    "\n"                                                                                    \
    "  HOST:PORT  the server to restart, if several run on this machine\n"                  \
    "  COMMAND    how to restart the server (default: systemctl restart tidelockd)"

#define MEMBER_ADD_HELP                                                                     \
    "Reserves a member ID for a new server. PEER is the address at which the other\n"       \
    "servers will reach the new server. After this command, start the new server with\n"    \
    "--join and --peer PEER.\n"                                                             \
    "\n"                                                                                    \
    "A reservation is required only for the address of a removed server. Without one, a\n"  \
    "joining server gets the lowest free ID."

#define MEMBER_PROMOTE_HELP                                                                 \
    "The server becomes a voter as soon as it has caught up with the leader. Servers\n"     \
    "that joined without --learner are promoted automatically."

#define MEMBER_REMOVE_HELP                                                                  \
    "Without --force, the command does not remove a healthy voter while another is down, or\n"\
    "if fewer than three would remain. It never leaves the cluster without a quorum. If the\n"\
    "server is the leader, it transfers leadership first, so no request fails. The removed\n"\
    "server exits. Its data directory cannot be reused, and no server can join from its peer\n"\
    "address until you run `tidelock member add PEER`."

#define MEMBER_REPLACE_HELP                                                                 \
    "First start the new server with --join. This command waits up to --timeout for the\n"  \
    "new server to become a voter, then removes the old server. OLD and NEW are member\n"   \
    "IDs. NEW can be omitted if only one server is joining."
/* clang-format on */

#endif
