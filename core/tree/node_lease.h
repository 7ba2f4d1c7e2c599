/* node_lease.h -- ephemeral nodes that also have a deadline (NODE_LEASED).
 *
 * A leased node is deleted when its session ends or when its lease runs out, whichever
 * comes first. A TOUCH restarts the lease, and a SET does not. The deadline is the node's
 * own 't' entry, so a node that is deleted early leaves no timer behind. Recipes use such
 * nodes for the maximum hold time of a lock and for the lease of a claim. From LEVEL_0_3
 * on. Pure.
 *
 * Invariants:
 *   E1  A leased node does not expire before its lease has run out on the service clock.
 *   E2  An expiry starts the node's lock delay, like the expiry of its session. */
#ifndef CORE_TREE_NODE_LEASE_H
#define CORE_TREE_NODE_LEASE_H

#include "core/tree/node.h"

/* `life_ms` of a leased node holds two durations: the lease, and below it the lock delay. */
enum { NODE_LINGER_BITS = 16 };
_Static_assert(LINGER_MS_MAX < 1 << NODE_LINGER_BITS, "the lock delay fits its bits");

static inline uint64_t node_lease_pack(uint64_t lease_ms, uint64_t linger_ms)
{
    return lease_ms << NODE_LINGER_BITS | linger_ms;
}

/* These return 0 if a node with this life has no lease, or no lock delay. */
static inline uint64_t node_lease_ms(enum node_life life, uint64_t life_ms)
{
    return life == NODE_LEASED ? life_ms >> NODE_LINGER_BITS : 0;
}

static inline uint64_t node_linger_ms(enum node_life life, uint64_t life_ms)
{
    if (life == NODE_LEASED) return life_ms & ((1u << NODE_LINGER_BITS) - 1);
    return life == NODE_LINGERS ? life_ms : 0;
}

#endif
