/* effects.h -- what a server's replica does to the world: its log, its frames, its answers,
 * in the place of core/server/loop/driver.c. Each is a moment at which the server may crash, in
 * the middle of a step. */
#ifndef TESTS_SIM_EFFECTS_H
#define TESTS_SIM_EFFECTS_H

#include "core/replica/replica.h"

struct server;

struct replica_io effects_of(struct server *n);

/* From the next on, which is 1; 0 = do not. */
void node_crash_at_effect(struct server *n, uint32_t effect);
bool node_dies_here(struct server *n); /* asked before each effect */

/* As replica_io has it. */
int node_read_log(const struct server *n, uint64_t slot, struct proposal *p);

#endif
