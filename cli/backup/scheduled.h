/* scheduled.h -- backups on a schedule: `tidelock backup save --dir D --keep RULES`.
 *
 * Every machine may run it at the same time: one of them takes the backup. It holds
 * TAKER, an ephemeral node, meanwhile; LAST tells afterwards when that was, and who did it.
 */
#ifndef CLI_BACKUP_SCHEDULED_H
#define CLI_BACKUP_SCHEDULED_H

#include "cli/common/options.h"

#define BACKUP_NOTES "/tidelock/backup"
#define BACKUP_TAKER BACKUP_NOTES "/taker"
#define BACKUP_LAST  BACKUP_NOTES "/last"

int backup_save_in_folder(const struct options *o);

#endif
