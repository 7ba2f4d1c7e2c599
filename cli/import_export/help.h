/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_IMPORT_EXPORT_HELP_H
#define CLI_IMPORT_EXPORT_HELP_H

/* clang-format off */
#define ZOOKEEPER_HELP                                                                      \
    "The first argument is a ZooKeeper connect string. If it ends with a chroot, PATH is\n" \
    "relative to that chroot. Copied nodes keep their full paths, including the chroot.\n" \
    "Ephemeral nodes are skipped. To log in, set TIDELOCK_ZOOKEEPER_AUTH (digest) or\n" \
    "TIDELOCK_ZOOKEEPER_SASL to NAME:PASSWORD. Use ZooKeeper's super user if you can.\n" \
    "See docs/operations/migrate-from-zookeeper.md."

#define IMPORT_ZOOKEEPER_HELP                                                               \
    "Copies data, ACLs, versions, times and sequence counters while the ensemble is in use.\n" \
    "Run the command again to copy later changes, or pass --mirror --follow to copy them\n" \
    "as they happen. --verify exits with 5 if the two trees differ.\n\n"                    \
    ZOOKEEPER_HELP

#define EXPORT_ZOOKEEPER_HELP                                                               \
    "Copies data, ACLs and sequence counters while the cluster is in use, and warns about\n" \
    "versions and times that ZooKeeper cannot set. Run it again to copy later changes.\n" \
    "--verify compares data, ACLs and sequence counters, and exits with 5 if they differ.\n\n" \
    ZOOKEEPER_HELP

#define EXPORT_JSON_HELP                                                                    \
    "Prints {\"path\", \"zxid\", \"nodes\": [{\"path\", \"data\" (or \"data_base64\")}]}\n" \
    "with one node per line, for `tidelock import json`. Ephemeral nodes are skipped, and\n" \
    "an export of / skips /tidelock. Nodes are read in consistent pages of 1,000; the\n" \
    "command warns if the tree changed between pages. The field \"sequences\" lists the\n" \
    "sequence counters that cannot be derived from the names of the exported nodes."

#define IMPORT_JSON_HELP                                                                    \
    "By default, creates missing nodes and replaces data that differs, but deletes\n"       \
    "nothing. --mirror also deletes nodes that are not in the file. PATH replaces the\n"    \
    "path that was exported. Up to 500 changes are applied in one transaction, and larger\n" \
    "imports in steps; if the command is interrupted, run it again. A node that another\n"  \
    "client changes during the import is not overwritten, and the exit status is 5."
/* clang-format on */

#endif
