/* clock.h -- the time that the replica goes by.
 *
 * CLOCK_BOOTTIME goes on while the machine sleeps, so a leader that wakes up knows that its
 * lease is over. It is read anew for each input, after what the input is about: leases rest
 * on that (core/paxos/paxos.h).
 *
 * THE WALL CLOCK. What a leader writes down as the time never goes back. So one clock that
 * is a year ahead would stop the service's time for a year. Servers tell each other theirs
 * (addresses.h), and one whose clock is seconds away from the others' goes by theirs: by the
 * middle one, of two by the earlier one, as time can still be caught up then. If the
 * service's time is ahead all the same it goes on at half speed until the clocks have
 * caught up with it. Both are told in the log and in `status`. One per thread that runs a
 * server. */
#ifndef CORE_SERVER_NET_CLOCK_H
#define CORE_SERVER_NET_CLOCK_H

#include "core/base/os_time.h"
#include "core/replica/replica.h"

static inline int64_t clock_ms(clockid_t clock)
{
    return (int64_t) os_ms(clock);
}

/* For short waits within the loop; from any start. */
static inline uint64_t clock_us(void)
{
    return os_us(CLOCK_MONOTONIC);
}

/* UTC, as above; `boot_ms` is CLOCK_BOOTTIME now. */
int64_t clock_wall_ms(int64_t boot_ms);

struct replica_time clock_now(void);
/* What clock_now() returned last on this thread. Never for an input that a lease depends on. */
struct replica_time clock_latest(void);

/* With each tick. `others`: the wall clocks of other servers, each less CLOCK_BOOTTIME
 * here; `service_ms`: the newest time that the applied state has. */
void clock_compare(const int64_t *others, unsigned count, int64_t service_ms);

struct clock_faults {
    int64_t off_ms;   /* this machine's clock: ahead of the others', or behind (negative) */
    int64_t ahead_ms; /* the service's time, of the clocks */
};
struct clock_faults clock_faults(void);

#endif
