/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_IMPORT_EXPORT_HELP_H
#define CLI_IMPORT_EXPORT_HELP_H

/* clang-format off */
#define MOVE_HELP                                                                           \
    "Both clusters can stay in use during the copy; run the command again to copy later\n"  \
    "changes. Ephemeral nodes are skipped. ACLs are copied. To authenticate to ZooKeeper,\n" \
    "set TIDELOCK_ZOOKEEPER_AUTH to NAME:PASSWORD, preferably of its super user. See\n"     \
    "docs/clients/zookeeper.md."

#define EXPORT_JSON_HELP                                                                    \
    "Prints {\"path\", \"zxid\", \"nodes\": [{\"path\", \"data\" (or \"data_base64\")}]}\n" \
    "with one node per line, for `tidelock import json`. Ephemeral nodes are skipped, and\n" \
    "an export of / skips /tidelock. Nodes are read in consistent pages of 1,000; the\n"    \
    "command warns if the tree changed between pages. \"sequences\" lists the sequence\n" \
    "counters that the exported children alone do not reproduce."

#define IMPORT_JSON_HELP                                                                    \
    "By default, creates missing nodes and replaces data that differs, but deletes\n"       \
    "nothing. --mirror also deletes nodes that are not in the file. PATH replaces the\n"    \
    "path that was exported. Up to 500 changes are applied in one transaction, and larger\n" \
    "imports in steps; if the command is interrupted, run it again. A node that another\n"  \
    "client changes during the import is not overwritten, and the exit status is 5."
/* clang-format on */

#endif
