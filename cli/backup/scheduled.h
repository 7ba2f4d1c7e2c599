/* scheduled.h -- scheduled backups: `tidelock backup save --dir D --keep RULES`.
 *
 * Every machine may run the command at the same time, and only one takes the backup.
 * That machine holds the ephemeral node BACKUP_TAKER meanwhile. Afterwards, BACKUP_LAST
 * records when the backup was taken and by whom. */
#ifndef CLI_BACKUP_SCHEDULED_H
#define CLI_BACKUP_SCHEDULED_H

#include "cli/common/options.h"

#define BACKUP_NOTES "/tidelock/backup"
#define BACKUP_TAKER BACKUP_NOTES "/taker"
#define BACKUP_LAST  BACKUP_NOTES "/last"

int backup_save_in_folder(const struct options *o);

#endif
