/* determinism.c -- the linker redirects the server's calls for the real time and the
 * process id here, because both appear in responses. tests/sim/server/front.c replaces
 * getrandom(). */
#include <sys/types.h>
#include <time.h>

#include "lua/sandbox/cpu_clock.h"
#include "tests/fuzz/requests/cluster.h"

/* CLOCK_BOOTTIME must agree with node_time(), because the service and the leader share users' pauses. */
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    const uint64_t us = clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_THREAD_TICKS
                            ? cluster_cpu_ns() / 1000
                        : clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME
                            ? cluster_now_us()
                            : cluster_monotonic_us();

    now->tv_sec = (time_t) (us / 1000000) +
                  (clock == CLOCK_REALTIME ? 1700000000 : clock != CLOCK_BOOTTIME);
    now->tv_nsec = (long) (us % 1000000 * 1000);
    return 0;
}

pid_t __wrap_getpid(void)
{
    return 4242;
}
