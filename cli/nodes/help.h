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
    "Copies up to 10,000 nodes in one transaction. Ephemeral nodes are skipped. TO must\n"  \
    "not exist, but its parent must.\n" WRITE_HELP

#define MIRROR_ENABLE_HELP                                                                  \
    "Clients can then open linearizable mirrors of PATH, or of any path below it, and read\n" \
    "them from memory. Each write to the subtree first recalls their leases, which takes\n" \
    "one round trip. A paused or crashed client delays one write by at most the lease.\n"   \
    "PATH need not exist. Run the command again to change the lease."

#define QUOTA_HELP                                                                          \
    "Limits the number of nodes at and below PATH, and the total size of their data. A\n"   \
    "value of 0 means no limit; the quota is removed when no limit remains. Without PATH,\n" \
    "lists all quotas and their usage."

#define GET_HELP                                                                            \
    "Prints the data unchanged, followed by a newline if the output is a terminal.\n"       \
    "-o json prints {\"path\", \"data\" (or \"data_base64\" if it is not UTF-8),\n"         \
    "\"stat\", \"zxid\"}."

#define WATCH_HELP                                                                          \
    "Prints one line per event, \"ZXID KIND PATH\", until interrupted. The node does not\n" \
    "have to exist. Events are neither lost nor duplicated when servers fail. KIND is\n" \
    "created, changed, deleted, children, or one of:\n" \
    "  armed   the first line: all changes after this zxid will be reported\n" \
    "  lagged  changes up to this zxid may be missing; read the data again\n\n" \
    "--recursive also watches all descendants of PATH. --snapshot first prints one line\n" \
    "of kind node for each existing node, with the zxid of its last change, and then a\n" \
    "line of kind ready. The lines up to ready describe the tree at that zxid, and every\n" \
    "later change follows. After a lagged line, the snapshot is printed again. To resume\n" \
    "an earlier run, pass --since with the last zxid whose events were all printed.\n\n" \
    "--value appends the data as JSON. -o json prints one object per line: {\"zxid\",\n" \
    "\"kind\", \"path\"}, plus \"data\" (or \"data_base64\") with --value.\n\n" \
    "--exec runs a command for every event except armed, with TIDELOCK_EVENT_ZXID,\n" \
    "TIDELOCK_EVENT_KIND and TIDELOCK_EVENT_PATH in its environment. Commands run one at\n" \
    "a time: the next event waits for the previous command and its background processes.\n" \
    "Processes that are still running when the watch exits are stopped."

#define TREE_HELP                                                                           \
    "PATH defaults to /. Nodes are read in consistent pages of 1,000; a write between two\n" \
    "pages may or may not appear in the output. -o json prints nested objects: {\"path\"\n" \
    "or \"name\", \"data\", \"children\": [...]}."

#define TXN_HELP                                                                            \
    "Each OP is one quoted argument: create, set, delete, touch, copy, get or stat, with\n" \
    "the same arguments and flags as the command of that name. An OP can also be a\n"       \
    "condition: \"check PATH [--version N]\" or \"absent PATH\". If any operation fails,\n" \
    "none is applied; a failed condition gives exit status 5. Without OP, operations are\n" \
    "read from standard input, one per line; a quoted value may span lines. Prints the\n"   \
    "created paths and the data that was read.\n"                                           \
    "\n"                                                                                    \
    "Example:\n"                                                                            \
    "  tidelock txn 'absent /blue' 'create /green on'\n"                                    \
    "\n" WRITE_HELP
/* clang-format on */

#endif
