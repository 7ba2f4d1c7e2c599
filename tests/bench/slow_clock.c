/* slow_clock.c -- instructions.py preloads this into the servers that it runs under callgrind.
 *
 * The schedulers measure their slices with uv_hrtime(). This clock is slowed down about as much as
 * the server, so that an iteration does its usual amount of work. Timers are not affected. */
#include <stdint.h>
#include <time.h>

enum { SLOWDOWN = 50 };

uint64_t uv_hrtime(void)
{
    struct timespec now;

    (void) clock_gettime(CLOCK_MONOTONIC, &now);
    return ((uint64_t) now.tv_sec * 1000000000 + (uint64_t) now.tv_nsec) / SLOWDOWN;
}
