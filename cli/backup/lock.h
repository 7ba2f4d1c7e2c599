/* lock.h -- the lock that lets only one machine take a scheduled backup.
 *
 * The holder owns the ephemeral node BACKUP_TAKER, and updates BACKUP_LAST before it
 * releases that node. The other machines wait. If BACKUP_LAST is unchanged afterwards,
 * the holder has failed and one of them takes the backup. */
#ifndef CLI_BACKUP_LOCK_H
#define CLI_BACKUP_LOCK_H

#include "cli/common/remote.h"
#include "core/backup/last_backup.h"

#define BACKUP_TAKER BACKUP_NOTES "/taker"

struct backup_lock {
    const struct options *o;
    struct remote remote; /* with the session that holds the lock */
};

/* Returns 0, and sets *saved if another client has completed a backup meanwhile. On
 * failure, prints the error and returns the exit status. Call backup_lock_end() after a
 * result of 0 with *saved false. */
int backup_lock_take(struct backup_lock *t, const struct options *o, bool *saved);
/* Releases the lock. If `text` is not NULL, records the completed backup with that text. */
void backup_lock_end(struct backup_lock *t, const char *text);

#endif
