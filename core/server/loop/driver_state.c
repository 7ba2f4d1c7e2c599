/* driver_state.c -- the driver's management of the on-disk state. */
#include "core/server/loop/driver_inside.h"

uint64_t driver_audit_ms(const struct config *c)
{
    enum { HOUR_MS = 3600 * 1000 };

    return c->audit_hours == 0 ? UINT64_MAX : (uint64_t) c->audit_hours * HOUR_MS;
}

bool driver_differs(const struct driver *d)
{
    return state_differs(d->state);
}
