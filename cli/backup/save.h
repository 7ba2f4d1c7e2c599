/* save.h -- takes a backup from a running cluster. */
#ifndef CLI_BACKUP_SAVE_H
#define CLI_BACKUP_SAVE_H

#include "cli/backup/writer.h"

/* Copies the state from the server that can best spare the load into an open target.
 * Returns 0 and the backup's head (core/backup/backup.h) in `head`, or prints the error
 * and returns the exit status. */
int backup_save(const struct options *o, struct backup_output *target, struct buf *head);

#endif
