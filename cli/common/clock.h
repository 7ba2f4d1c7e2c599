/* clock.h -- the command line's one clock: CLOCK_BOOTTIME in milliseconds. It goes on while
 * the machine sleeps, as the leases of sessions do. */
#ifndef CLI_COMMON_CLOCK_H
#define CLI_COMMON_CLOCK_H

#include "core/base/os_time.h"

static inline uint64_t clock_now_us(void)
{
    return os_us(CLOCK_BOOTTIME);
}

static inline uint64_t clock_now_ms(void)
{
    return clock_now_us() / 1000;
}

/* UTC, for ages of what servers have dated. */
static inline uint64_t clock_utc_ms(void)
{
    return os_ms(CLOCK_REALTIME);
}

#endif
