/* next_tick.h -- computes when a replica needs its next tick.
 *
 * Waking a process costs more than a tick does, and most servers are idle most of the
 * time. A driver may therefore skip the ticks in which nothing is due. It must recompute
 * the time after each loop iteration, because any input can make the next tick due
 * sooner. */
#ifndef CORE_REPLICA_NEXT_TICK_H
#define CORE_REPLICA_NEXT_TICK_H

#include "core/replica/replica.h"

enum {
    CALM_MS = 100
}; /* the maximum time between ticks; less than STALL_MS, which indicates a fault */

/* Returns the time from the last tick to the next: TICK_MS while any work is in
 * progress, and less while timers are overdue, so that they run back to back. */
uint64_t replica_tick_within_ms(const struct replica *r);

#endif
