/* timer_workload.h -- a recipe with scheduled triggers and one-shot timers, which is called,
 * rescheduled, removed and put again while faults occur. Every run writes a line to one node, and
 * the checks compare the chosen lines with a model.
 *
 *     Z1  a one-shot timer runs at most once, not early, and not after its recipe was removed
 *     Z2  a scheduled time runs at most once, not early, and only if it is after the put of its
 *         schedule; `missed` counts the times that were skipped
 *     Z3  the steps of a run follow each other, each once
 *     Z4  a step or timer that fails writes nothing
 *     Z5  whatever is due runs in the end, also a one-shot timer that failed at first */
#ifndef TESTS_SIM_TIMER_WORKLOAD_H
#define TESTS_SIM_TIMER_WORKLOAD_H

#include "tests/sim/world/base.h"

struct txn;

void timer_workload_init(struct world *w);
void timer_workload_fini(struct world *w);
void timer_workload_start(struct world *w);
bool timer_workload_owns(uint64_t tag); /* the answers are ignored */
/* Checks a chosen transaction. `time_ms` is the wall clock of its batch. */
void timer_workload_txn(struct world *w, const struct txn *t, int64_t time_ms);
/* Z5: nothing is overdue at the time of the latest chosen batch. */
bool timer_workload_idle(const struct world *w);

#endif
