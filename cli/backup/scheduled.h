/* scheduled.h -- scheduled backups: `tidelock backup save --dir D --keep RULES`.
 *
 * Every machine may run the command at the same time, and only one takes the backup
 * (lock.h). Retention deletes a file only if its name and its header both show that it is
 * a backup of the same cluster. */
#ifndef CLI_BACKUP_SCHEDULED_H
#define CLI_BACKUP_SCHEDULED_H

#include "cli/common/options.h"

int backup_save_in_folder(const struct options *o);

#endif
