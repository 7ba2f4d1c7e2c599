/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BACKUP_HELP_H
#define CLI_BACKUP_HELP_H

/* clang-format off */
#define BACKUP_SAVE_HELP                                                                    \
    "Saves a consistent snapshot of all data while the cluster keeps running. The data\n"   \
    "is read from a follower, and includes every write that was acknowledged before the\n"  \
    "backup started. FILE is created only when the backup is complete. Pass - as FILE to\n" \
    "write to standard output. If the cluster has no quorum, pass --any to save the\n"      \
    "connected server's data, which may be stale. To restore a backup, use\n"               \
    "`tidelockd restore`.\n"                                                                \
    "\n"                                                                                    \
    "With --dir, you can schedule this command on all machines at the same time; only\n"    \
    "one of them saves the backup. The other machines wait, and one of them takes over\n"   \
    "if that backup fails. --keep never deletes the backups of other clusters.\n"           \
    "\n"                                                                                    \
    "This command requires the `backup` permission on the path /."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads the whole backup, counts its nodes, bytes and quotas, and compares the\n"        \
    "results with the totals that are recorded in the backup. If the backup is truncated\n" \
    "or corrupt, prints the position of the damage and exits with status 1."

#define BACKUP_DIFF_HELP                                                                    \
    "Prints \"- PATH\" for nodes that are only in backup A, \"+ PATH\" for nodes that\n"    \
    "are only in backup B, and \"~ PATH\" for nodes that have different data or were\n"     \
    "recreated. The exit status is 0 whether or not the backups differ. With PATH,\n"       \
    "compares only that subtree."
/* clang-format on */

#endif
