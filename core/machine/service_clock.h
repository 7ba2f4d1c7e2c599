/* service_clock.h -- a replica's estimate of the service time, the cluster's replicated
 * clock (machine.h).
 *
 * The replicated clock advances only when a batch is written. Between batches, each replica
 * adds the time that has passed locally while there was a leader. The time thus advances
 * for queries too, and a new leader does not lose the time since the last write.
 *
 * A restart loses the locally added time. To limit that loss, the leader logs its time
 * periodically while any node is waiting to expire (expiring.c). The estimate is never
 * ahead of the leader's clock, except between a leader's failure and its detection. */
#ifndef CORE_MACHINE_SERVICE_CLOCK_H
#define CORE_MACHINE_SERVICE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/base/limits.h"

struct service_clock {
    uint64_t told_ms; /* the time in the newest batch */
    /* The time since that batch, counted only while there is a leader. */
    uint64_t passed_ms;
    uint64_t at_ms; /* the monotonic time of the latest service_clock_step() */
    int64_t wall_ms;
};

/* Call when a batch is applied. The estimate restarts from the batch's time, even if that
 * time equals the time of the previous batch. */
static inline void service_clock_tell(struct service_clock *c)
{
    c->told_ms = UINT64_MAX;
}

/* Call on each tick. `told_ms` is the time in the newest applied batch, and `led` is true
 * while there is a leader. A gap of more than STALL_MS is not counted, because a paused
 * process cannot know whether there was a leader. */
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

/* Returns the current service time. `told_ms` is the time in the newest applied batch. */
static inline uint64_t service_clock_ms(const struct service_clock *c, uint64_t told_ms)
{
    return told_ms == c->told_ms ? told_ms + c->passed_ms : told_ms;
}

#endif
