#include "lua/sandbox/slow_time.h"

#include "core/base/os_time.h"
#include "lua/sandbox/cpu_clock.h"

enum { FREE_NS = 5000000 };

static _Thread_local struct {
    /* The time in which the thread had not run, at the latest reading of the CPU clock. */
    uint64_t idle_ns;
    uint64_t began_ns, explained_ns;
    uint64_t
        began_cpu_ns; /* an upper bound, because reading that clock takes a system call */
    uint64_t free_used_ns; /* it shrinks with the time between two slow measurements */
    uint64_t slow_ended_ns;
    unsigned depth;
} timing;

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t slow_time_read_cpu_ns(void)
{
    const uint64_t now_ns = os_ns(CLOCK_MONOTONIC), cpu_ns = cpu_clock_ns();

    timing.idle_ns = minus(now_ns, cpu_ns);
    timing.began_cpu_ns = lower(timing.began_cpu_ns, cpu_ns);
    return cpu_ns;
}

void slow_time_begin(void)
{
    if (timing.depth++ > 0) return;
    timing.began_ns = os_ns(CLOCK_MONOTONIC);
    timing.began_cpu_ns = timing.began_ns - timing.idle_ns;
    timing.explained_ns = 0;
}

void slow_time_explain(uint64_t ns)
{
    timing.explained_ns += ns;
}

uint64_t slow_time_end_ns(uint64_t explained_ns)
{
    if (--timing.depth > 0) return 0;
    const uint64_t now_ns = os_ns(CLOCK_MONOTONIC);

    explained_ns += timing.explained_ns;
    if (now_ns - timing.began_ns <= explained_ns) return 0;
    const uint64_t cpu_ns = slow_time_read_cpu_ns();
    /* On some kernels, the CPU clock advances in large steps. */
    const uint64_t used_ns = lower(cpu_ns - timing.began_cpu_ns, now_ns - timing.began_ns);
    const uint64_t slow_ns =
        minus(used_ns, explained_ns) +
        minus(timing.free_used_ns, timing.began_ns - timing.slow_ended_ns);

    timing.free_used_ns = lower(slow_ns, FREE_NS);
    timing.slow_ended_ns = now_ns;
    return slow_ns - timing.free_used_ns;
}
