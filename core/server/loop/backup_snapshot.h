/* backup_snapshot.h -- lends the state's snapshot (core/state/state.h) to a backup while
 * no peer needs it.
 *
 * A lagging peer has priority and takes the snapshot away, which
 * backup_snapshot_is_open() reports. These functions may also be called after the driver
 * has closed. No snapshot is available then. */
#ifndef CORE_SERVER_LOOP_BACKUP_SNAPSHOT_H
#define CORE_SERVER_LOOP_BACKUP_SNAPSHOT_H

#include "core/server/loop/driver.h"

/* Has all that is applied by now written behind; returns the slot, 0: there is no state. */
uint64_t backup_snapshot_prepare(struct driver *d);
/* 0; ERR_PENDING: that slot is not written behind yet; ERR_BUSY: a peer gets it, or it is
 * lent. */
int backup_snapshot_open(struct driver *d, uint64_t slot);
bool backup_snapshot_is_open(struct driver *d);
void backup_snapshot_close(struct driver *d); /* also when it is not open */
/* A cell's value, cleared first. */
bool backup_snapshot_get(struct driver *d, struct bytes key, struct buf *value);
/* Appends the cells behind `after`, about so many bytes. False: a thread reads them; ask in
 * a later turn. *last: there are no more. */
bool backup_snapshot_read(struct driver *d, struct bytes after, size_t bytes_aim,
                          struct buf *cells, bool *last);

#endif
