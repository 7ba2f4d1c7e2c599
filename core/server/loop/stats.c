#include "core/server/loop/stats.h"

#include "core/machine/batch.h"
#include "core/server/loop/driver_inside.h"

/* Returns the time of the oldest batch in the log. The value is cached until the log's first
 * slot changes, because reading it may access the disk. */
static int64_t log_since_ms(struct driver *d)
{
    const uint64_t slot = log_slot_first(d->log);
    struct proposal p;
    struct batch b;

    if (slot == d->seen_slot) return d->seen_since_ms;
    d->seen_slot = slot;
    d->seen_since_ms = 0;
    if (slot == 0 || log_read(d->log, slot, &p) != 0) return 0;
    if (batch_decode_head(blob_bytes(p.batch), &b) == 0) d->seen_since_ms = b.time_ms;
    blob_unref(p.batch);
    return d->seen_since_ms;
}

struct driver_stats driver_stats(struct driver *d)
{
    return (struct driver_stats){ .log_bytes = log_bytes(d->log),
                                  .log_slot_first = log_slot_first(d->log),
                                  .log_since_ms = log_since_ms(d),
                                  .disk_full = driver_disk_full(d) };
}

const struct leader_history *driver_leaders(const struct driver *d)
{
    return &d->leaders;
}
