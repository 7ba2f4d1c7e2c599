/* read_budget.h -- limits the time that one loop iteration spends reading from clients.
 *
 * libuv serves up to 49,152 readable sockets before it runs a timer, which would delay
 * heartbeats. A socket that is skipped stays readable, so the next iteration finds it again.
 *
 * The kernel reports sockets in much the same order each time. To keep the first ones from
 * starving the rest, reads proceed in rounds: after an iteration has skipped a connection,
 * no connection is read again until all skipped connections have been read. */
#ifndef CORE_SERVER_NET_READ_BUDGET_H
#define CORE_SERVER_NET_READ_BUDGET_H

#include "core/server/net/time_budget.h"

enum { READ_BUDGET_POLL_SOCKETS = 1024 }; /* what libuv gets from one poll */

struct read_budget {
    struct time_budget time;
    uint64_t round;  /* starts at 1 */
    bool skipped;    /* this iteration skipped a connection that the round has not read */
    bool behind;     /* the previous iteration did */
    uint32_t unread; /* visits of this iteration that left a socket readable */
};

/* `last_round` belongs to the connection, and starts at 0. False: do not read now. */
static inline bool read_budget_take(struct read_budget *b, uint64_t *last_round)
{
    const bool was_read = *last_round == b->round;

    if (b->behind && was_read) return false;
    if (!time_budget_take(&b->time)) {
        b->skipped |= !was_read;
        return false;
    }
    *last_round = b->round;
    return true;
}

static inline void read_budget_next_iteration(struct read_budget *b)
{
    b->round += !b->skipped;
    b->behind = b->skipped;
    b->skipped = false;
    b->unread = 0;
    time_budget_reset(&b->time);
}

#endif
