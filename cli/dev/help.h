/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_DEV_HELP_H
#define CLI_DEV_HELP_H

/* clang-format off */
#define DEV_ADD_HELP                                                                        \
    "Starts an additional server, which joins the cluster.\n"                               \
    "\n"                                                                                    \
    "With --node N, the stopped server N rejoins as a new member instead. It starts with\n" \
    "an empty data directory; its old data is moved aside."

#define DEV_START_HELP                                                                      \
    "Starts servers on free ports of 127.0.0.1, with their data and logs in --dir. Waits\n" \
    "for a leader, then prints the server list for --servers or $TIDELOCK_SERVERS, and\n"   \
    "the admin page's address on standard error. Flags after -- go to every tidelockd.\n"   \
    "\n"                                                                                    \
    "If --dir already contains a cluster:\n"                                                \
    "  - a stopped cluster restarts with its existing data\n"                               \
    "  - for a running cluster, the command prints the list and exits with status 5"
/* clang-format on */

#endif
