/* service_clock.h -- what time it is between two batches, as one replica can tell it.
 *
 * A batch tells the time (machine.h), and nobody writes one only for that. So each replica
 * counts what has passed since the newest one that it applied, while somebody leads:
 * queries see time go on, and a new leader takes up the service's clock where the one
 * before it left, not where it wrote last. What a restarted server did not see is lost to
 * it: while a node is about to expire, the leader writes the time down now and then
 * (expiring.c).
 *
 * It is never ahead of what the leader would say, but for the moment in which a dead one
 * is not missed yet. */
#ifndef CORE_MACHINE_SERVICE_CLOCK_H
#define CORE_MACHINE_SERVICE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/limits.h"

struct service_clock {
    uint64_t told_ms;   /* by the newest batch */
    uint64_t passed_ms; /* since, with a leader */
    uint64_t at_ms;     /* monotonic: of the newest step */
    int64_t wall_ms;
};

/* A batch was applied. It may tell the same time as the one before it, when its leader knew
 * of nothing that had passed: time goes on from there all the same. */
static inline void service_clock_tell(struct service_clock *c)
{
    c->told_ms = UINT64_MAX;
}

/* With each tick. `told_ms` is the clock of the newest batch applied; `led`: somebody
 * leads. A process that stood still does not know what it missed. */
static inline void service_clock_step(struct service_clock *c, uint64_t told_ms,
                                      uint64_t now_ms, int64_t wall_ms, bool led)
{
    const uint64_t passed_ms = now_ms > c->at_ms ? now_ms - c->at_ms : 0;

    if (told_ms != c->told_ms || c->at_ms == 0) c->passed_ms = 0;
    else if (led && passed_ms <= STALL_MS) c->passed_ms += passed_ms;
    c->told_ms = told_ms;
    c->at_ms = now_ms;
    c->wall_ms = wall_ms;
}

/* The service's clock now; `told_ms` as above. */
static inline uint64_t service_clock_ms(const struct service_clock *c, uint64_t told_ms)
{
    return told_ms == c->told_ms ? told_ms + c->passed_ms : told_ms;
}

#endif
