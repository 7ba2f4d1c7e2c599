/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_CLUSTER_HELP_H
#define CLI_CLUSTER_HELP_H

/* clang-format off */
#define UPGRADE_STATUS_HELP                                                                 \
    "Until `tidelock upgrade finish`, upgraded servers write only formats that the previous\n" \
    "version can read, so you can reinstall that version. -o json prints\n"                 \
    "{\"level\", \"next\" (null: finished), \"ready\", \"open_ms\", \"servers\"}.\n"

#define UPGRADE_FINISH_HELP                                                                 \
    "Raises the format level to the newest level that all members support. Exits with 5 if a\n" \
    "member is unreachable or runs an older version, and with 0 if there is nothing to do.\n" \
    "Level 3 cannot be rolled back: older versions no longer start on this data. Save a\n"  \
    "backup first.\n"

#define UPGRADE_ROLLBACK_HELP                                                               \
    "Lowers the format level from 2 to 1, which version 0.1.0 can read. Level 1 has no users.\n" \
    "Wait until `tidelock upgrade status` shows that every server stores level 1. Fails at\n" \
    "level 3. If you have not run `tidelock upgrade finish` yet, you do not need this command:\n" \
    "reinstall the previous version, one server at a time.\n"

#define TRANSFER_HELP                                                                       \
    "Transfers leadership to --node N, or by default to any up-to-date server. Requests\n"  \
    "that arrive during the transfer wait for the new leader and are not lost. Prints the\n" \
    "new leader; -o json prints {\"leader\"}. A leader that receives SIGTERM transfers\n"   \
    "leadership automatically."

#define RESTART_HELP                                                                        \
    "For a rolling upgrade, run this command on all machines. The servers restart one at\n" \
    "a time, each after the previous server is back. The command fails if the restart\n"    \
    "would leave the cluster without a quorum. COMMAND defaults to `systemctl restart\n"    \
    "tidelockd`. If several servers run on this machine, select one with HOST:PORT."

#define MEMBER_ADD_HELP                                                                     \
    "Reserves an ID for a server that you will start with --join and --peer PEER. A\n"      \
    "server that joins without a reservation gets the lowest free ID."

#define MEMBER_PROMOTE_HELP                                                                 \
    "The server becomes a voter as soon as it has caught up. Servers that joined without\n" \
    "--learner are promoted automatically."

#define MEMBER_REMOVE_HELP                                                                  \
    "Fails if the remaining voters would have no reachable quorum. A leader transfers\n"    \
    "leadership first, so no request fails. The removed server exits as soon as the\n"      \
    "cluster no longer needs it. Its data directory cannot be reused: to return, it must\n" \
    "join as a new member."

#define MEMBER_REPLACE_HELP                                                                 \
    "First start the new server with --join. This command waits up to --timeout for the\n"  \
    "new server to become a voter, then removes the old server. NEW can be omitted if\n"    \
    "only one server is joining."
/* clang-format on */

#endif
