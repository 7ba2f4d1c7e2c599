#include "lua/sandbox/cpu_clock.h"

#include <stdbool.h>

#include "core/base/os_time.h"

enum {
    COMPARE_EVERY_NS = 2000000,
    TICK_NS_MAX = 10000000,
};

/* Both clocks at a comparison, and the sum of the pauses until then. */
struct comparison {
    uint64_t cpu_ns, ticks_ns, paused_ns;
};

/* An update writes the other entry and then switches to it, so a signal handler that interrupts
 * it or jumps out of it finds a whole entry. */
static _Thread_local volatile struct comparison comparisons[2];
static _Thread_local volatile bool latest;

uint64_t cpu_clock_ns(void)
{
    const bool index = latest;
    struct comparison c = comparisons[index];
    const uint64_t cpu_ns = os_ns(CLOCK_THREAD_CPUTIME_ID);
    struct timespec ticks;

    if (cpu_ns < c.cpu_ns) c = (struct comparison){ 0 }; /* in the child of a fork() */
    else if (cpu_ns - c.cpu_ns < COMPARE_EVERY_NS) return cpu_ns - c.paused_ns;
    if (clock_gettime(CLOCK_THREAD_TICKS, &ticks) != 0) return cpu_ns - c.paused_ns;
    const uint64_t ticks_ns =
        (uint64_t) ticks.tv_sec * 1000000000 + (uint64_t) ticks.tv_nsec;
    /* The margin covers the readings since the last comparison, so this clock never goes back. */
    const uint64_t worked_ns = ticks_ns - c.ticks_ns + COMPARE_EVERY_NS;

    if (cpu_ns - c.cpu_ns > worked_ns + TICK_NS_MAX)
        c.paused_ns += cpu_ns - c.cpu_ns - worked_ns;
    comparisons[!index] = (struct comparison){ cpu_ns, ticks_ns, c.paused_ns };
    latest = !index;
    return cpu_ns - c.paused_ns;
}
