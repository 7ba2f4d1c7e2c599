/* backup_snapshot.h -- lends the state's snapshot (core/state/state.h) to a backup while
 * no peer needs it.
 *
 * A lagging peer has priority. If it takes the snapshot away, backup_snapshot_is_open()
 * returns false. These functions may also be called after the driver has closed. No
 * snapshot is available then. */
#ifndef CORE_SERVER_LOOP_BACKUP_SNAPSHOT_H
#define CORE_SERVER_LOOP_BACKUP_SNAPSHOT_H

#include "core/server/loop/driver.h"

/* Starts flushing everything applied so far. Returns the last applied slot, or 0 if there is no
 * state. */
uint64_t backup_snapshot_prepare(struct driver *d);
/* Opens the snapshot. Returns 0, ERR_PENDING if `slot` is not flushed yet, or ERR_BUSY if a
 * peer or another backup is using the snapshot. */
int backup_snapshot_open(struct driver *d, uint64_t slot);
bool backup_snapshot_is_open(struct driver *d);
void backup_snapshot_close(struct driver *d); /* does nothing if the snapshot is not open */
/* Reads an entry into `value`, which is cleared first. */
bool backup_snapshot_get(struct driver *d, struct bytes key, struct buf *value);
/* Appends the entries that follow `after`, about `bytes_aim` bytes in total. Sets *last if no
 * entries remain. Returns false if a background thread is still reading them; retry in a later
 * loop iteration. */
bool backup_snapshot_read(struct driver *d, struct bytes after, size_t bytes_aim,
                          struct buf *cells, bool *last);

#endif
