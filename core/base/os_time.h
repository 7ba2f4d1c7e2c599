/* os_time.h -- the clocks of the operating system, and its randomness. Not for pure layers.
 */
#ifndef CORE_BASE_OS_TIME_H
#define CORE_BASE_OS_TIME_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

/* The next three functions are safe to call from a signal handler. */
uint64_t os_ns(clockid_t clock);
uint64_t os_us(clockid_t clock);
uint64_t os_ms(clockid_t clock);

/* Returns the deadline for a timed wait. Condition variables from os_cond_init() use
 * CLOCK_MONOTONIC. */
struct timespec os_after_ms(clockid_t clock, uint64_t ms);
void os_cond_init(pthread_cond_t *cond);

uint64_t os_random(void); /* unpredictable; may block shortly after boot */
uint64_t os_seed(void);   /* never blocks, but may be predictable shortly after boot */

#endif
