/* subtree_workload.h -- somebody who plants, counts, copies and fells trees that are too large for a
 * turn. */
#ifndef TESTS_SIM_SUBTREE_WORKLOAD_H
#define TESTS_SIM_SUBTREE_WORKLOAD_H

#include "core/base/bytes.h"
#include "tests/sim/base.h"

void woods_init(struct world *w);
void woods_fini(struct world *w);
void woods_start(struct world *w);
bool woods_idle(
    struct world *w); /* asks again if that is due; after the heal nothing new begins */
bool woods_owns(uint64_t tag);
void woods_answer(struct world *w, uint64_t tag, int code, struct bytes result);

#endif
