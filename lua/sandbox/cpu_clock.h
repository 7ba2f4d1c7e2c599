/* cpu_clock.h -- the clock of the sandbox's time limits.
 *
 * A host can pause a virtual machine for 100 ms, and Linux may add that time to the CPU clock of
 * the thread that was running. A recipe of any length would then exceed its limit. Linux also
 * counts the timer ticks that interrupt each thread, and a paused machine gets no ticks. That count
 * is too coarse for the limits, but it tells a pause from work. */
#ifndef LUA_SANDBOX_CPU_CLOCK_H
#define LUA_SANDBOX_CPU_CLOCK_H

#include <stdint.h>
#include <time.h>

/* Linux's clock that counts the ticks of the calling thread. The C library has no name for it. */
#define CLOCK_THREAD_TICKS ((clockid_t) -4)

/* The calling thread's CPU time, without such pauses. Safe to call from a signal handler. */
uint64_t cpu_clock_ns(void);

#endif
