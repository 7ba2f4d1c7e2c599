/* last_backup.h -- the node that records the newest scheduled backup.
 *
 * Its data is {"time_ms": N, "bytes": N, "file": NAME, "slot": N, "cluster_id": HEX}.
 * Release 0.2.0 omits the last two. Pure. */
#ifndef CORE_BACKUP_LAST_BACKUP_H
#define CORE_BACKUP_LAST_BACKUP_H

#include "core/kv/kv.h"

#define BACKUP_NOTES "/tidelock/backup"
#define BACKUP_LAST  BACKUP_NOTES "/last"

/* Returns the slot at which that backup was taken, or 0 if it is unknown. */
uint64_t last_backup_slot(struct kv_view *v);

#endif
