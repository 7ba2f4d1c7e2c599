/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BACKUP_HELP_H
#define CLI_BACKUP_HELP_H

/* clang-format off */
#define BACKUP_SAVE_HELP                                                                    \
    "Saves a consistent snapshot of all data while the cluster keeps running. The data\n"   \
    "is read from a follower, and includes every write that was acknowledged before the\n"  \
    "backup started. To restore a subtree, use `tidelock backup restore`. To restore a\n"   \
    "whole cluster, use `tidelockd restore`.\n"                                             \
    "\n"                                                                                    \
    "FILE is created only when the backup is complete. Pass - to write to standard output.\n" \
    "If FILE already exists, the complete backup replaces it.\n"                            \
    "\n"                                                                                    \
    "If the cluster has no quorum, pass --any to save the connected server's data, which\n" \
    "may be stale.\n"                                                                       \
    "\n"                                                                                    \
    "For scheduled backups, pass --dir. You can use the same schedule on all machines:\n"   \
    "one machine saves the backup, and another takes over if it fails. --keep deletes\n"    \
    "only this cluster's backups. The command of --upload gets the backup on standard\n"    \
    "input, its path in $TIDELOCK_BACKUP and its file name in $TIDELOCK_BACKUP_NAME.\n"     \
    "\n"                                                                                    \
    "This command requires the `backup` permission on the path /."

#define BACKUP_LIST_HELP                                                                    \
    "Lists the backups in DIR. With --archive, it also reads the whole archive, and lists\n" \
    "its time ranges:\n"                                                                    \
    "  restorable  any time or zxid in the range can be restored\n"                         \
    "  gap         the archive lacks these changes\n"                                       \
    "  no backup   the changes are archived, but no backup in DIR leads to them\n"          \
    "\n"                                                                                    \
    "If DIR is this host's backup directory, it also lists the uploaded backups.\n"         \
    "\n"                                                                                    \
    "The exit status is 1 if a file is truncated or unreadable. To check all of a backup,\n" \
    "use `tidelock backup verify`."

#define BACKUP_RESTORE_HELP                                                                 \
    "Prints how the subtree at PATH differs from the backup, asks for confirmation, and\n"  \
    "then creates the missing nodes and replaces changed data. Newer nodes are kept unless\n" \
    "you pass --mirror. Sessions, locks and ephemeral nodes are not affected.\n"            \
    "\n"                                                                                    \
    "With --archive and --to-time or --to-zxid, it restores a later state than that of the\n" \
    "backup. Given a directory, it uses the newest backup before that target. It waits up\n" \
    "to 90 s for recent changes to reach the archive. Temporary files go to $TMPDIR\n"      \
    "(default /var/tmp).\n"                                                                 \
    "\n"                                                                                    \
    "A deleted ID sequence needs --archive or --skip-ids, so that it repeats no number.\n"  \
    "\n"                                                                                    \
    "A node that another client changes meanwhile is skipped, and the exit status is 5.\n"  \
    "After that, or after an interruption, run the command again."

#define USER_RESTORE_HELP                                                                   \
    "Prints the rules that the user had, asks for confirmation, and then restores them. The\n"\
    "backup is chosen as in `tidelock backup restore`.\n"                                   \
    "\n"                                                                                    \
    "A key that the cluster no longer has stays revoked, unless --keys names it. Its access\n"\
    "file then works again. Newer keys are kept, and expired keys never return."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads the whole backup, counts its nodes, bytes and quotas, and compares the\n"        \
    "results with the totals that are recorded in the backup. If the backup is truncated\n" \
    "or corrupt, prints the position of the damage and exits with status 1. A file that\n"  \
    "the host's backup directory lacks is first downloaded, with its archive."

#define BACKUP_REHEARSE_HELP                                                                \
    "Run this command as root on a host that uploads its backups. It downloads the newest\n" \
    "uploaded backup and its archive into $TMPDIR (default /var/tmp), restores them there,\n" \
    "and deletes the result. It starts no server. The scheduled job does the same daily."

#define BACKUP_UPLOAD_HELP                                                                  \
    "The unit tidelock-upload.service runs this command on a host that uploads its backups."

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
