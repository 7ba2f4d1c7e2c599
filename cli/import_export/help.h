/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_IMPORT_EXPORT_HELP_H
#define CLI_IMPORT_EXPORT_HELP_H

/* clang-format off */
#define ZOOKEEPER_HELP                                                                      \
    "The first argument lists the ZooKeeper servers, such as zk1:2181,zk2:2181. It may\n"   \
    "end with a path prefix (a chroot), such as zk1:2181/kafka. PATH is then relative to\n" \
    "that prefix: the PATH /brokers copies /kafka/brokers. Each node has the same full\n"   \
    "path in ZooKeeper and in Tidelock. Ephemeral nodes are skipped.\n"                     \
    "\n"                                                                                    \
    "To log in to ZooKeeper, set an environment variable to NAME:PASSWORD. Use\n"           \
    "TIDELOCK_ZOOKEEPER_AUTH for digest authentication, or TIDELOCK_ZOOKEEPER_SASL for\n"   \
    "SASL. If possible, log in as ZooKeeper's super user, which can access every node.\n"   \
    "See docs/operations/migrate-from-zookeeper.md."

#define IMPORT_ZOOKEEPER_HELP                                                               \
    "Copies each node's data, ACL, versions, timestamps and sequence counter. The\n"        \
    "ZooKeeper ensemble can stay in use during the copy. Run the command again to copy\n"   \
    "later changes, or pass --mirror --follow to copy them as they happen. --verify only\n" \
    "compares the two trees, and exits with status 5 if they differ.\n"                     \
    "\n"                    \
    ZOOKEEPER_HELP

#define EXPORT_ZOOKEEPER_HELP                                                               \
    "Copies each node's data, ACL and sequence counter. The Tidelock cluster can stay in\n" \
    "use during the copy. ZooKeeper does not allow setting version numbers or\n"            \
    "timestamps, so the command warns if they differ from the originals. Run the command\n" \
    "again to copy later changes. --verify compares data, ACLs and sequence counters,\n"    \
    "and exits with status 5 if they differ.\n"                                             \
    "\n" \
    ZOOKEEPER_HELP

#define EXPORT_JSON_HELP                                                                    \
    "Prints {\"path\", \"zxid\", \"nodes\": [{\"path\", \"data\" (or \"data_base64\")}]}\n" \
    "with one node per line, for `tidelock import json`. Ephemeral nodes are skipped,\n"    \
    "and an export of / skips /tidelock. Nodes are read 1,000 at a time, and the command\n" \
    "warns if the tree changed between two reads.\n"                                        \
    "\n"                                                                                    \
    "Each node has a counter that numbers its sequential children. The import normally\n"   \
    "derives that counter from the children's names. Counters that cannot be derived\n"     \
    "are exported in the field \"sequences\"."

#define IMPORT_JSON_HELP                                                                    \
    "Creates missing nodes and replaces data that differs. Deletes nothing unless you\n"    \
    "pass --mirror, which deletes the nodes that are not in the file. With PATH, the\n"     \
    "subtree is imported at PATH instead of at its original path.\n"                        \
    "\n"                                                                                    \
    "An import of up to 500 changes is one transaction. A larger import takes several\n"    \
    "transactions; if it is interrupted, run the command again.\n"                          \
    "\n"                                                                                    \
    "If another client changes a node during the import, that node is not overwritten,\n"   \
    "and the exit status is 5."
/* clang-format on */

#endif
