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
    "Copies up to 10,000 nodes in one transaction. Ephemeral nodes are skipped. The\n"      \
    "destination TO must not exist yet, but its parent node must exist.\n" WRITE_HELP

#define MIRROR_ENABLE_HELP                                                                  \
    "A linearizable mirror is a copy of a subtree in a client's memory that never\n"        \
    "returns stale data. This command lets clients open such mirrors of PATH, or of any\n"  \
    "path below it. PATH need not exist.\n"                                                 \
    "\n"                                                                                    \
    "Writes to the subtree become slower: each write first waits until the clients have\n"  \
    "stopped reading from their copies, which takes one round trip. A paused or crashed\n"  \
    "client delays one write by at most the time given with --lease. To change that\n"      \
    "time, run the command again."

#define QUOTA_HELP                                                                          \
    "Limits the number of nodes at and below PATH, and the total size of their data. A\n"   \
    "value of 0 means no limit; if both limits are 0, the quota is removed. Without\n"      \
    "PATH, lists all quotas and their usage."

#define GET_HELP                                                                            \
    "Prints the data unchanged, followed by a newline if the output is a terminal.\n"       \
    "-o json prints {\"path\", \"data\" (or \"data_base64\" if it is not UTF-8),\n"         \
    "\"stat\", \"zxid\"}."

#define WATCH_HELP                                                                          \
    "Prints one line per event, \"ZXID KIND PATH\", until interrupted. ZXID is the ID of\n" \
    "the transaction. The node does not have to exist. Events are neither lost nor\n"       \
    "duplicated when servers fail. KIND is created, changed, deleted, children, or one\n"   \
    "of:\n"                                                                                 \
    "  armed   the first line: all changes after this zxid will be reported\n"              \
    "  lagged  changes up to this zxid may be missing; read the data again\n"               \
    "\n"                                                                                    \
    "--recursive also watches all descendants of PATH. To resume an earlier run, pass\n"    \
    "--since with the last zxid whose events were all printed.\n"                           \
    "\n"                                                                                    \
    "--snapshot first prints the existing nodes. Each node gets a `node` line with the\n"   \
    "zxid of its last change. A `ready` line ends the snapshot and gives the zxid at\n"     \
    "which it was taken. All later changes follow as events. After a `lagged` line, the\n"  \
    "snapshot is printed again.\n"                                                          \
    "\n"                                                                                    \
    "--value appends the data as JSON. -o json prints one object per line: {\"zxid\",\n"    \
    "\"kind\", \"path\"}, plus \"data\" (or \"data_base64\") with --value.\n"               \
    "\n"                                                                                    \
    "--exec runs a command for every event except `armed`, with TIDELOCK_EVENT_ZXID,\n"     \
    "TIDELOCK_EVENT_KIND and TIDELOCK_EVENT_PATH in its environment. Commands run one at\n" \
    "a time: the next event waits for the previous command and its background processes.\n" \
    "Processes that are still running when the watch exits are stopped."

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
    "  COMMAND ...                create, set, delete, touch, copy, get or stat, with\n"    \
    "                             that command's usual arguments and flags\n"               \
    "\n"                                                                                    \
    "If any operation fails, none is applied. If `check` or `absent` fails, the exit\n"     \
    "status is 5. On success, prints the created paths and the data that was read.\n"       \
    "\n"                                                                                    \
    "Without OP, operations are read from standard input, one per line. A quoted value\n"   \
    "may span lines.\n"                                                                     \
    "\n"                                                                                    \
    "Example:\n"                                                                            \
    "  tidelock txn 'absent /blue' 'create /green on'\n"                                    \
    "\n" WRITE_HELP
/* clang-format on */

#endif
