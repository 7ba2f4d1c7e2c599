/* next_tick.h -- how soon a replica needs its next tick.
 *
 * A process that wakes costs more than what it then does, and most servers have nothing to
 * do most of the time. So a driver may leave out the ticks in which nothing would be due:
 * it asks again after each turn, for whatever comes in may make the next tick due sooner.
 */
#ifndef CORE_REPLICA_NEXT_TICK_H
#define CORE_REPLICA_NEXT_TICK_H

#include "core/replica/replica.h"

enum {
    CALM_MS = 100
}; /* between two ticks at most: less than STALL_MS, which is a fault */

/* How long after the last tick the next one is due: TICK_MS while anything is under way. */
uint64_t replica_tick_within_ms(const struct replica *r);

#endif
