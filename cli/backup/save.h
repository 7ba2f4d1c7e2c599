/* save.h -- takes a backup from a running cluster. */
#ifndef CLI_BACKUP_SAVE_H
#define CLI_BACKUP_SAVE_H

#include "cli/backup/writer.h"

/* From the server that can best spare it, into an open target. Returns 0, with what it is a
 * backup of (core/backup/backup.h) in `head`, or the exit status of what was told. */
int backup_save(const struct options *o, struct backup_output *target, struct buf *head);

#endif
