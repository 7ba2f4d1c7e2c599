/* no_backups.c -- stubs for backups, which the simulator omits because they do not involve the
 * replica. */
#include "core/server/loop/backup_snapshot.h"

#include "core/base/errors.h"

uint64_t backup_snapshot_prepare(struct driver *d)
{
    (void) d;
    return 0;
}

int backup_snapshot_open(struct driver *d, uint64_t slot)
{
    (void) d;
    (void) slot;
    return ERR_BUSY;
}

bool backup_snapshot_is_open(struct driver *d)
{
    (void) d;
    return false;
}

void backup_snapshot_close(struct driver *d)
{
    (void) d;
}

bool backup_snapshot_get(struct driver *d, struct bytes key, struct buf *value)
{
    (void) d;
    (void) key;
    (void) value;
    return false;
}

bool backup_snapshot_read(struct driver *d, struct bytes after, size_t bytes_aim,
                          struct buf *cells, bool *last)
{
    (void) d;
    (void) after;
    (void) bytes_aim;
    (void) cells;
    (void) last;
    return false;
}
