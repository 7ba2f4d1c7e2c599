/* os_time.h -- the clocks of the operating system, and its randomness. Not for pure layers.
 */
#ifndef CORE_BASE_OS_TIME_H
#define CORE_BASE_OS_TIME_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

/* A signal handler may call these three. */
uint64_t os_ns(clockid_t clock);
uint64_t os_us(clockid_t clock);
uint64_t os_ms(clockid_t clock);

/* For timed waits. Condition variables from os_cond_init() use CLOCK_MONOTONIC. */
struct timespec os_after_ms(clockid_t clock, uint64_t ms);
void os_cond_init(pthread_cond_t *cond);

uint64_t os_random(void); /* unpredictable; may block shortly after boot */
uint64_t os_seed(void);   /* never waits */

#endif
