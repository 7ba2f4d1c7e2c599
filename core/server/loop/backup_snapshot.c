#include "core/server/loop/backup_snapshot.h"

#include "core/base/errors.h"
#include "core/server/loop/driver_inside.h"

static bool is_closed(const struct driver *d)
{
    return d == NULL || d->replica == NULL;
}

uint64_t backup_snapshot_prepare(struct driver *d)
{
    if (is_closed(d)) return 0;
    const uint64_t slot = machine_slot(replica_machine(d->replica));

    state_flush(d->state, slot);
    return slot;
}

int backup_snapshot_open(struct driver *d, uint64_t slot)
{
    if (is_closed(d)) return ERR_STOPPING;
    if (state_flushed(d->state) < slot) return ERR_PENDING;
    return state_copy_lend(d->state) ? 0 : ERR_BUSY;
}

bool backup_snapshot_is_open(struct driver *d)
{
    return !is_closed(d) && state_copy_is_borrowed(d->state);
}

void backup_snapshot_close(struct driver *d)
{
    if (backup_snapshot_is_open(d)) state_copy_close(d->state);
}

bool backup_snapshot_get(struct driver *d, struct bytes key, struct buf *value)
{
    return state_copy_get(d->state, key, value);
}

bool backup_snapshot_read(struct driver *d, struct bytes after, size_t bytes_aim,
                          struct buf *cells, bool *last)
{
    if (!state_copy_ready(d->state, after, bytes_aim)) return false;
    *last = state_copy_read(d->state, after, bytes_aim, cells);
    return true;
}
