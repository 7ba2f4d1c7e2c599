/* watchdog.h -- if the process hangs or dies, it says in which world. */
#ifndef TESTS_SIM_WATCHDOG_H
#define TESTS_SIM_WATCHDOG_H

struct options;
struct world;

void watch_over(struct world *w, const struct options *o);

#endif
