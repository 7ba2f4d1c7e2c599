/* next_tick.h -- computes when a replica needs its next tick or input.
 *
 * Waking a process costs more than a tick does, and most servers are idle most of the
 * time. A driver may therefore skip the ticks in which nothing is due. It must recompute
 * the time after each loop iteration, because any input can make the next tick due
 * sooner. */
#ifndef CORE_REPLICA_NEXT_TICK_H
#define CORE_REPLICA_NEXT_TICK_H

#include "core/replica/replica.h"

enum {
    /* The maximum time between ticks. It must be below STALL_MS, or an idle server would
     * appear to have stalled. */
    CALM_MS = 100
};

/* Returns the delay between the last tick and the next. It is TICK_MS while work is in
 * progress. It is shorter while timers are overdue, so that ticks run back to back. */
uint64_t replica_tick_within_ms(const struct replica *r);

/* True if the replica is waiting for replica_durable(). If false, a completed log sync need not
 * wake the event loop. */
bool replica_awaits_sync(const struct replica *r);

#endif
