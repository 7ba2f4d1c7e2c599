/* events.h -- virtual time: things happen one after another, each at its moment, and
 * between two of them no time passes for anybody. What is due at one moment happens in the
 * order in which it was asked for: so one seed has one history. */
#ifndef TESTS_SIM_EVENTS_H
#define TESTS_SIM_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

struct world;

typedef void (*happen_fn)(struct world *w, void *ctx);
void world_at(struct world *w, uint64_t delay_us, happen_fn run, void *ctx);
uint64_t world_now_us(const struct world *w);

/* For world.c. */
void events_init(struct world *w);
void events_fini(struct world *w); /* what had still to happen is forgotten, not freed */
bool events_run_next(struct world *w); /* false: nothing will ever happen any more */

#endif
