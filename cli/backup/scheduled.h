/* scheduled.h -- scheduled backups: `tidelock backup save --dir D --keep RULES`.
 *
 * Every machine may run the command at the same time, and only one takes the backup
 * (lock.h). It then uploads the file (offsite.h), and deletes old files (prune.h). */
#ifndef CLI_BACKUP_SCHEDULED_H
#define CLI_BACKUP_SCHEDULED_H

#include "cli/common/options.h"

int backup_save_in_folder(const struct options *o);

#endif
