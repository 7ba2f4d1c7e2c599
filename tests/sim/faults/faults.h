/* faults.h -- what goes wrong at a moment: a function for every kind (FAULTS in options.h),
 * who draws them, and how all of it is healed. Cut links are in partitions.c. */
#ifndef TESTS_SIM_FAULTS_H
#define TESTS_SIM_FAULTS_H

#include "core/paxos/types.h"
#include "tests/sim/runner/options.h"

struct server;
struct world;

#define X(constant, name) bool fault_##name(struct world *w);
FAULTS(X)
#undef X
const char *fault_name(uint32_t kind);
struct server *some_node(struct world *w);
struct server *leader_or_some(struct world *w);
void faults_start(struct world *w);
void faults_restart_later(struct server *n);
/* The servers of `whole` run, with nothing in their way; the others freeze as they are. */
void faults_heal(struct world *w, nodes_set whole);
void partitions_mend(struct world *w);

#endif
