/* lock.h -- the lock that lets only one machine take a scheduled backup.
 *
 * The holder owns the ephemeral node BACKUP_TAKER, and updates BACKUP_LAST before it
 * releases that node. The other machines wait. If BACKUP_LAST is unchanged afterwards,
 * the holder has failed and one of them takes the backup.
 *
 * A cluster with full disks cannot grant the lock. The backup is then taken without the
 * lock. */
#ifndef CLI_BACKUP_LOCK_H
#define CLI_BACKUP_LOCK_H

#include "cli/common/remote.h"
#include "core/backup/last_backup.h"

#define BACKUP_TAKER BACKUP_NOTES "/taker"

struct backup_lock {
    const struct options *o;
    struct remote remote; /* This connection's session holds the lock. */
    bool held;            /* If this is false, `remote` is closed. */
};

/* Waits for the lock. Sets *saved if another client completed a backup during the wait.
 * Otherwise the caller takes the backup and then calls backup_lock_end(). Returns 0, or prints
 * the error and returns the exit status. After an error, do not call backup_lock_end(). */
int backup_lock_take(struct backup_lock *t, const struct options *o, bool *saved);
/* Whether the cluster's latest backup was uploaded. False without the lock. */
bool backup_lock_expects_upload(struct backup_lock *t);
/* The time of the latest backup under this cluster ID. 0 if there is none, or without the lock. */
int64_t backup_lock_last_time_s(struct backup_lock *t, uint64_t founding);
/* Records the backup as completed and releases the lock. `text` contains the JSON members of
 * the record. If `text` is NULL, a failure is recorded instead. */
void backup_lock_end(struct backup_lock *t, const char *text);

/* The latest successful rehearsal; zeros if there is none, or a later one has failed. */
struct rehearsal {
    uint64_t time_ms, commands; /* UTC; a hash of the off-site commands */
};
struct rehearsal backup_lock_rehearsal(struct backup_lock *t);

#endif
