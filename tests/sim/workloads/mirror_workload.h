/* mirror_workload.h -- linearizable mirrors of the subtrees that the other workloads write, for
 * `--mirrors`. An operator enables and disables the subtrees, and changes their leases.
 *
 * The readers use the production client library. Their clocks drift, and they pause, stall and
 * lose connections without noticing it. A read from memory needs no message, so the checks
 * cover every read that a reader could make, even while it is paused.
 *
 *     N1  while a lease holds by its reader's clock, the copy equals the subtree in the newest
 *         state that any server has applied
 *     N2  while a lease holds, no server applies a change of the subtree, of the permissions or
 *         of the enabled subtrees for the first time
 *
 * The readers keep requesting leases until the end, so the progress checks of life.c show that
 * they cannot starve a writer. */
#ifndef TESTS_SIM_MIRROR_WORKLOAD_H
#define TESTS_SIM_MIRROR_WORKLOAD_H

#include "tests/sim/world/base.h"

struct op;

void mirror_workload_start(struct world *w);
void mirror_workload_fini(struct world *w);
bool mirror_workload_owns(uint64_t tag); /* the answers are ignored */
/* An op of a transaction that some server applies for the first time. */
void mirror_workload_op(struct world *w, uint64_t zxid, const struct op *op);

#endif
