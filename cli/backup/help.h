/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BACKUP_HELP_H
#define CLI_BACKUP_HELP_H

/* clang-format off */
#define BACKUP_SAVE_HELP                                                                    \
    "Saves a consistent snapshot of all data while the cluster keeps running. The data\n"   \
    "is read from a follower, and includes every write that was acknowledged before the\n"  \
    "backup started. To restore a backup, use `tidelockd restore`.\n"                       \
    "\n"                                                                                    \
    "FILE is created only when the backup is complete. Pass - to write to standard output.\n" \
    "If FILE already exists, the complete backup replaces it.\n"                            \
    "\n"                                                                                    \
    "If the cluster has no quorum, pass --any to save the connected server's data, which\n" \
    "may be stale.\n"                                                                       \
    "\n"                                                                                    \
    "For scheduled backups, pass --dir. You can use the same schedule on all machines:\n"   \
    "one machine saves the backup, and another takes over if it fails. --keep deletes\n"    \
    "only this cluster's backups.\n"                                                        \
    "\n"                                                                                    \
    "This command requires the `backup` permission on the path /."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads the whole backup, counts its nodes, bytes and quotas, and compares the\n"        \
    "results with the totals that are recorded in the backup. If the backup is truncated\n" \
    "or corrupt, prints the position of the damage and exits with status 1."

#define BACKUP_DIFF_HELP                                                                    \
    "Compares backups A and B, and prints one line for each node that differs:\n"           \
    "  - PATH  the node is only in A\n"                                                     \
    "  + PATH  the node is only in B\n"                                                     \
    "  ~ PATH  the node has different data, or was recreated\n"                             \
    "\n"                                                                                    \
    "To compare only one subtree, pass its PATH. The exit status is 0 whether or not the\n" \
    "backups differ."
/* clang-format on */

#endif
