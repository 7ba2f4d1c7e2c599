/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_NODES_HELP_H
#define CLI_NODES_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define DELETE_HELP                                                                         \
    "With --recursive, up to 10,000 nodes are deleted in one transaction. A larger\n"       \
    "subtree is deleted in steps, leaves first; if the command is interrupted, run it\n"    \
    "again.\n" WRITE_HELP

#define COPY_HELP                                                                           \
    "Copies up to 10,000 nodes and 3 MiB in one transaction. Ephemeral nodes are\n"         \
    "skipped. The destination TO must not exist yet, but its parent must.\n" WRITE_HELP

#define MIRROR_ENABLE_HELP                                                                  \
    "A linearizable mirror is a copy of a subtree in a client's memory that never\n"        \
    "returns stale data. This command lets clients open such mirrors of PATH, or of any\n"  \
    "path below it. PATH need not exist.\n"                                                 \
    "\n"                                                                                    \
    "Writes to the subtree become slower by one round trip, because the clients must\n"     \
    "stop reading from their copies first. If a client is paused or has crashed, one\n"     \
    "write waits for up to the time of --lease. To change --lease, run the command again."

#define QUOTA_HELP                                                                          \
    "Limits the number of nodes (--nodes) and the total data size (--bytes) of the subtree\n" \
    "at PATH. An omitted limit stays as it is, and 0 means no limit. To remove the quota,\n" \
    "set both limits to 0.\n" \
    "\n"                                                                                    \
    "Without PATH, the command lists all quotas and their usage."

#define GET_HELP                                                                            \
    "Prints the data unchanged, followed by a newline if the output is a terminal.\n"       \
    "-o json prints an object with the fields \"path\", \"data\", \"stat\" and \"zxid\". Data\n" \
    "that is not UTF-8 is in \"data_base64\" instead of \"data\"."

#define WATCH_HELP                                                                          \
    "Prints one line per event, \"ZXID KIND PATH\", until interrupted. ZXID is the ID of\n" \
    "the transaction. The node does not have to exist. Events are neither lost nor\n"       \
    "duplicated when servers fail. KIND is one of:\n"                                       \
    "  armed     the watch has started; all later changes will be reported\n"               \
    "  created   the node was created\n"                                                    \
    "  changed   the node's data changed\n"                                                 \
    "  deleted   the node was deleted\n"                                                    \
    "  children  a child was created or deleted\n"                                          \
    "  lagged    earlier changes may be missing; read the data again\n"                     \
    "\n"                                                                                    \
    "--recursive also watches all descendants of PATH.\n"                                   \
    "\n"                                                                                    \
    "--since resumes an earlier watch. Pass the last ZXID whose events were all printed.\n" \
    "\n"                                                                                    \
    "--snapshot prints the existing nodes before the events, and again after `lagged`.\n"   \
    "It adds two kinds of line:\n"                                                          \
    "  node      an existing node; ZXID is its last change\n"                               \
    "  ready     the end of the snapshot; ZXID is when the snapshot was taken\n"            \
    "\n"                                                                                    \
    "--value appends the data as JSON. -o json prints one object per line: {\"zxid\",\n"    \
    "\"kind\", \"path\"}, plus \"data\" (or \"data_base64\") with --value.\n"               \
    "\n"                                                                                    \
    "--exec runs a command for every event except `armed`, with TIDELOCK_EVENT_ZXID,\n"     \
    "TIDELOCK_EVENT_KIND and TIDELOCK_EVENT_PATH in its environment. Commands run one at\n" \
    "a time, and may leave daemons running. A failed command is reported on standard\n"     \
    "error. With --once, its status is also the exit status."

#define TREE_HELP                                                                           \
    "PATH defaults to /. Nodes are read 1,000 at a time, so the output of a larger tree\n"  \
    "may miss writes that happen while the command runs.\n"                                 \
    "\n"                                                                                    \
    "-o json prints nested objects with the fields \"data\" and \"children\". The top object\n" \
    "also has \"path\", and each descendant has \"name\"."

#define TXN_HELP                                                                            \
    "Each OP is one quoted argument, in one of these forms:\n"                              \
    "  check PATH [--version N]   requires that the node exists (with version N)\n"         \
    "  absent PATH                requires that the node does not exist\n"                  \
    "  COMMAND ...                create, set, put, delete, touch, copy, get or stat,\n"    \
    "                             with that command's usual arguments and flags\n"          \
    "\n"                                                                                    \
    "If any operation fails, none is applied. If `check` or `absent` fails, the exit\n"     \
    "status is 5. On success, prints the created paths and the data that was read.\n"       \
    "\n"                                                                                    \
    "Without OP, operations are read from standard input, one per line. A quoted value\n"   \
    "may span lines.\n"                                                                     \
    "\n"                                                                                    \
    "Example:\n"                                                                            \
    "  tidelock txn 'absent /blue' 'create /green on'\n"                                    \
    "\n"                                                                                    \
    "Put a value that contains quotes, such as JSON, in single quotes, or use --file.\n"    \
    "\n" WRITE_HELP
/* clang-format on */

#endif
