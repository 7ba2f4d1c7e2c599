/* cold_reads.h -- finds work that reads many uncached nodes without yielding.
 *
 * In some inputs, the first read of each node after cold_reads_chill() counts as a disk wait. The
 * server sees the wait in `struct kv_far`, but no time passes. */
#ifndef TESTS_FUZZ_COST_COLD_READS_H
#define TESTS_FUZZ_COST_COLD_READS_H

#include "core/kv/kv.h"

extern bool cold_reads_are_on;
/* A real server does the current reads in another thread. */
extern bool cold_reads_are_ahead;

/* Call after deletions_watch(), which gives the state its `far`. */
void cold_reads_watch(struct kv_overlay *applied);
void cold_reads_chill(void);

#endif
