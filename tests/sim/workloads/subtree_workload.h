/* subtree_workload.h -- a workload that creates, counts, copies and deletes subtrees
 * that are too large for one loop iteration. */
#ifndef TESTS_SIM_SUBTREE_WORKLOAD_H
#define TESTS_SIM_SUBTREE_WORKLOAD_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

void subtree_workload_init(struct world *w);
void subtree_workload_fini(struct world *w);
void subtree_workload_start(struct world *w);
bool subtree_workload_idle(
    struct world *w); /* retries if due; starts nothing new after the faults end */
bool subtree_workload_owns(uint64_t tag);
void subtree_workload_answer(struct world *w, uint64_t tag, int code, struct bytes result);

#endif
