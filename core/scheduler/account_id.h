/* account_id.h -- names the accounts of the scheduler, and the flows of requests.
 *
 * A flow is the requests of one connection. Its number travels to the leader with each request, and
 * holds a hash of the user's name above the number of the connection. Two users whose hashes collide
 * share an account. */
#ifndef CORE_SCHEDULER_ACCOUNT_ID_H
#define CORE_SCHEDULER_ACCOUNT_ID_H

#include "core/base/bytes.h"
#include "core/base/hash.h"

enum {
    ACCOUNT_SYSTEM = 1, /* renewals, timeouts and other small work that keeps promises */
    ACCOUNT_BACKGROUND = 2, /* bulk work without an owner, such as expiry */
    ACCOUNT_CALLS = 3,    /* woken calls and cleanups of clients that are no limited user */
    ACCOUNT_SESSIONS = 4, /* the ends of their sessions */
    FLOW_USER_SHIFT = 40,
};

/* The bit is set for users to whom the `user-*` limits apply. */
static inline bool account_is_user(uint64_t account)
{
    return (account >> FLOW_USER_SHIFT & 1) != 0;
}

static inline uint64_t account_of_user(struct bytes name)
{
    return (hash_bytes(name, 0) >> FLOW_USER_SHIFT | 1) << FLOW_USER_SHIFT;
}

/* `user` is account_of_user(), or 0 for an administrator and without access control. */
static inline uint64_t flow_of(uint64_t user, uint64_t connection)
{
    return user | (connection & ((UINT64_C(1) << FLOW_USER_SHIFT) - 1));
}

/* A connection without a limited user is an account of its own. `server` is the ID of its server. */
static inline uint64_t account_of_flow(uint32_t server, uint64_t flow)
{
    if (account_is_user(flow)) return flow >> FLOW_USER_SHIFT << FLOW_USER_SHIFT;
    return flow_of((uint64_t) (server + 1) << (FLOW_USER_SHIFT + 1), flow);
}

#endif
