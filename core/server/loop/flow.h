/* flow.h -- assigns requests to the flows of the fair queue (core/replica/fair.h).
 *
 * A user is identified by a 24-bit hash. Collisions are rare, and only make the queue treat
 * two users as one. */
#ifndef CORE_SERVER_LOOP_FLOW_H
#define CORE_SERVER_LOOP_FLOW_H

#include "core/replica/fair.h"

/* `user` is a hash of the user's name, so that every server computes the same value. */
static inline uint64_t flow_of_user(uint64_t user, uint64_t connection)
{
    const uint64_t upper = user >> FAIR_USER_SHIFT | FAIR_ORDINARY_USER;

    return upper << FAIR_USER_SHIFT | (connection & ((UINT64_C(1) << FAIR_USER_SHIFT) - 1));
}

static inline uint64_t flow_of_admin(uint64_t user, uint64_t connection)
{
    /* Another bit is set instead, because 0 means "no user". */
    const uint64_t flow = flow_of_user(user | UINT64_C(2) << FAIR_USER_SHIFT, connection);

    return flow & ~((uint64_t) FAIR_ORDINARY_USER << FAIR_USER_SHIFT);
}

#endif
