/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BACKUP_HELP_H
#define CLI_BACKUP_HELP_H

/* clang-format off */
#define BACKUP_SAVE_HELP                                                                    \
    "Saves a consistent snapshot of the whole state while the cluster keeps running. The\n" \
    "backup contains every write that was acknowledged before it started, and is read\n"    \
    "from a follower. FILE appears only when it is complete; pass - to write to standard\n" \
    "output. Without a quorum, only --any works: it saves the connected server's state,\n"  \
    "which may be stale. To restore a backup, use `tidelockd restore`.\n"                   \
    "\n"                                                                                    \
    "With --dir, you can schedule this command on all machines at the same time; only one\n" \
    "of them saves the backup. The others wait for it, and take over if it fails. --keep\n" \
    "deletes only backups with this cluster's ID. Requires the permission `backup` on /."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads the whole backup and checks its recorded node, byte and quota counts against\n"  \
    "its contents. If the backup is truncated or corrupt, prints the position of the\n"     \
    "damage and exits with status 1."

#define BACKUP_DIFF_HELP                                                                    \
    "Prints \"- PATH\" for nodes that are only in A, \"+ PATH\" for nodes that are only\n"  \
    "in B, and \"~ PATH\" for nodes that have different data or were recreated. The\n"      \
    "exit status is 0 whether or not the backups differ. With PATH, compares only that\n"   \
    "subtree."
/* clang-format on */

#endif
