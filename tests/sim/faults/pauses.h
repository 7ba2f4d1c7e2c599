/* pauses.h -- servers that stand still for a while, as a process does whose machine sleeps.
 * Their clocks run on, and what happened to them meanwhile happens when they wake. */
#ifndef TESTS_SIM_PAUSES_H
#define TESTS_SIM_PAUSES_H

#include "tests/sim/world/events.h"

struct server;

void node_freeze(struct server *n);
void node_thaw(struct server *n);
/* True: this is kept until it wakes, or its loop is free again (cpu_time.h). */
bool node_defers(struct server *n, happen_fn run, void *ctx);
/* How long it slept since then, in pauses that cost nobody his session (STALL_MS). */
uint64_t node_slept_us(const struct server *n, uint64_t since_us);
/* If another server has led meanwhile, sessions could be renewed there, so the earlier pauses of
 * this one no longer count. */
void node_leads(struct server *n);

#endif
