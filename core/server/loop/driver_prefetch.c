/* driver_prefetch.c -- prefetches the entries that the event loop will read, while the
 * cache is cold. */
#include "core/server/loop/cells.h"
#include "core/server/loop/driver_inside.h"

bool driver_is_cold(struct driver *d)
{
    return state_is_cold(d->state);
}

bool driver_read_ahead(struct driver *d, const struct will_read *w,
                       struct state_ahead *ahead)
{
    cells_of_request(d->state, w, &ahead->cells);
    if (ahead->cells.len == 0 && ahead->read == NULL) return false;
    state_ahead(d->state, ahead);
    return true;
}

void driver_ahead(struct driver *d, struct state_ahead *ahead)
{
    state_ahead(d->state, ahead);
}
