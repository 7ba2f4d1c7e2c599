/* slow_time.h -- measures the CPU time of Lua code beyond what its fuel explains.
 *
 * One instruction can compare two long strings. The clock ends a single run that does so, but the
 * triggers of a transaction, the calls of a loop iteration and a user's share are limited by their
 * total fuel. The sandbox therefore converts this time into fuel.
 *
 * The first milliseconds after a quiet period are free, so that page faults and the like change no
 * run's fuel. Time in which the thread does not run never counts. The state is per thread. */
#ifndef LUA_SANDBOX_SLOW_TIME_H
#define LUA_SANDBOX_SLOW_TIME_H

#include <stdint.h>

/* Measurements may nest. The outermost one includes the others, which return 0. */
void slow_time_begin(void);
uint64_t slow_time_end_ns(uint64_t explained_ns);
void slow_time_explain(
    uint64_t ns); /* work of the current measurement that costs no fuel */
/* Returns the thread's CPU time. After the thread has slept, time counts only from such a call. */
uint64_t slow_time_read_cpu_ns(void);

#endif
