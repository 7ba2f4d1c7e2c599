/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_IMPORT_EXPORT_HELP_H
#define CLI_IMPORT_EXPORT_HELP_H

/* clang-format off */
#define ZOOKEEPER_HELP                                                                      \
    "The first argument lists the ZooKeeper servers, such as zk1:2181,zk2:2181. If it ends\n" \
    "with a path prefix (a chroot), PATH is relative to that prefix. For example,\n"        \
    "`zk1:2181/kafka /brokers` copies /kafka/brokers, which keeps that full path at the\n"  \
    "destination. Ephemeral nodes are skipped.\n"                                           \
    "\n"                                                                                    \
    "If the copy would undo newer changes at the destination, it writes nothing and exits\n" \
    "with status 5, unless you pass --overwrite.\n"                                         \
    "\n"                                                                                    \
    "To log in to ZooKeeper, set one of these environment variables to NAME:PASSWORD:\n"    \
    "  TIDELOCK_ZOOKEEPER_AUTH  digest authentication\n"                                    \
    "  TIDELOCK_ZOOKEEPER_SASL  SASL\n"                                                     \
    "If possible, log in as ZooKeeper's super user, which can access every node.\n"         \
    "See docs/operations/migrate-from-zookeeper.md."

#define IMPORT_ZOOKEEPER_HELP                                                               \
    "Copies each node's data, ACL, versions, timestamps and sequence counter. The exit\n"   \
    "status is 5 if the subtree changed during the copy. Run the command again to copy\n"   \
    "later changes, or pass --mirror --follow to copy them as they happen. --verify only\n" \
    "compares the two trees, and exits with status 5 if they differ.\n"                     \
    "\n"                                                                                    \
    "ZooKeeper does not reveal containers and TTL nodes, so they become persistent unless\n" \
    "you name them: --containers '/locks/**' --ttl-nodes '/leases/*=60s'. A pattern is\n"   \
    "a full path, in which * matches one name and a final ** all descendants.\n"            \
    "\n"                    \
    ZOOKEEPER_HELP

#define EXPORT_ZOOKEEPER_HELP                                                               \
    "Copies each node's data, ACL and sequence counter as of one moment. The cluster can\n" \
    "stay in use during the copy. To copy later changes, run the command again.\n"          \
    "\n"                                                                                    \
    "Version numbers and timestamps cannot be set in ZooKeeper. The command warns if they\n" \
    "differ from the originals.\n"                                                          \
    "\n"                                                                                    \
    "--verify copies nothing. It compares data, ACLs and sequence counters, and exits\n"    \
    "with status 5 if they differ.\n"                                                       \
    "\n" \
    ZOOKEEPER_HELP

#define EXPORT_JSON_HELP                                                                    \
    "Prints a JSON object for `tidelock import json`, with these fields:\n"                 \
    "  path       the root of the exported subtree\n"                                       \
    "  zxid       the transaction after which the subtree had this state\n"                 \
    "  nodes      one node per line, with \"path\" and \"data\" (or \"data_base64\"),\n"    \
    "             and \"acl\" if the node has a ZooKeeper ACL\n"                            \
    "  sequences  the counters that number sequential nodes; a counter is omitted if the\n" \
    "             import can derive it from the node names\n"                               \
    "\n"                                                                                    \
    "Ephemeral nodes are skipped, and an export of / skips /tidelock. The command fails\n"  \
    "if the user may not read a node or its ACL."

#define IMPORT_JSON_HELP                                                                    \
    "Creates missing nodes and replaces data that differs. Deletes nothing unless you\n"    \
    "pass --mirror, which deletes the nodes that are not in the file. With PATH, the\n"     \
    "subtree is imported at PATH instead of at its original path.\n"                        \
    "\n"                                                                                    \
    "A sequence of the `id` recipe is never lowered or deleted. If an exported sequence\n"  \
    "is missing or lower at its original path, the import needs --skip-ids.\n"              \
    "\n"                                                                                    \
    "An import of up to 500 changes is one transaction. A larger import takes several\n"    \
    "transactions; if it is interrupted, run the command again.\n"                          \
    "\n"                                                                                    \
    "If another client changes a node during the import, that node is not overwritten,\n"   \
    "and the exit status is 5."
/* clang-format on */

#endif
