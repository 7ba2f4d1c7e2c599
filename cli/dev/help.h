/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_DEV_HELP_H
#define CLI_DEV_HELP_H

/* clang-format off */
#define DEV_ADD_HELP                                                                        \
    "Starts an additional server, which joins the cluster.\n"                               \
    "\n"                                                                                    \
    "To add the stopped server N again as a new member, pass --node N. That server starts\n" \
    "with an empty data directory; its old data is moved aside."

#define DEV_START_HELP                                                                      \
    "Starts servers on free ports of 127.0.0.1, with their data and logs in --dir. Waits\n" \
    "for a leader, then prints the server list for --servers or $TIDELOCK_SERVERS. A\n"     \
    "stopped cluster restarts with its existing data. If the cluster is already running,\n" \
    "prints the list and exits with status 5. Flags after -- are passed to every\n"         \
    "tidelockd."
/* clang-format on */

#endif
