/* lock.h -- the lock that lets only one machine take a scheduled backup. See
 * scheduled.h. */
#ifndef CLI_BACKUP_LOCK_H
#define CLI_BACKUP_LOCK_H

#include "cli/common/remote.h"

struct backup_lock {
    const struct options *o;
    struct remote remote; /* with the session that holds the lock */
};

/* Returns 0, and sets *taken if another client has the lock and there is nothing to do.
 * On failure, prints the error and returns the exit status. Call backup_lock_end() after
 * a result of 0 with *taken false. */
int backup_lock_take(struct backup_lock *t, const struct options *o, bool *taken);
/* Releases the lock. If `text` is not NULL, records the completed backup with that text. */
void backup_lock_end(struct backup_lock *t, const char *text);

#endif
