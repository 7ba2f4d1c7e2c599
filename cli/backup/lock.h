/* lock.h -- the lock that lets only one machine take a scheduled backup. See
 * scheduled.h. */
#ifndef CLI_BACKUP_LOCK_H
#define CLI_BACKUP_LOCK_H

#include "cli/common/remote.h"

struct backup_lock {
    const struct options *o;
    struct remote remote; /* with the session that has the turn */
};

/* Returns 0; *taken: somebody else has it, and nothing is to be done. Else the exit status
 * of what was told. backup_lock_end() is due after 0 with *taken false. */
int backup_lock_take(struct backup_lock *t, const struct options *o, bool *taken);
/* Notes that it was done, with `text`, if that is not NULL. */
void backup_lock_end(struct backup_lock *t, const char *text);

#endif
