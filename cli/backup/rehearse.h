/* rehearse.h -- proves that the off-site copy can be restored.
 *
 * The newest uploaded backup and its archive are downloaded and restored in a scratch directory.
 * No file of the host is read or changed, and no server is started. */
#ifndef CLI_BACKUP_REHEARSE_H
#define CLI_BACKUP_REHEARSE_H

#include "cli/backup/offsite.h"

/* `host` has the settings, and gets the listing. Prints any error, and returns the exit status. */
int backup_rehearse(struct offsite *host, const struct offsite_run *t);

#endif
