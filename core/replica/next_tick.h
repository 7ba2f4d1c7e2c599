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
}; /* between two ticks at most: less than STALL_MS, which is a fault */

/* How long after the last tick the next one is due: TICK_MS while anything is under way. */
uint64_t replica_tick_within_ms(const struct replica *r);

#endif
