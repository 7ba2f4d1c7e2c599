/* runs.h -- runs the function of a call, or its `cancel`, in the transaction at hand: calls.c. */
#ifndef CORE_RESOLVER_CALLS_RUNS_H
#define CORE_RESOLVER_CALLS_RUNS_H

#include "core/resolver/calls/calls.h"

void call_run_script(struct resolver *r, const struct parked_call *c,
                     const struct request *q, struct buf *sources, bool cancel);
/* Checks the run's permissions and runs its triggers. False: r->out says why it must be dropped. */
bool call_passes(struct resolver *r, const struct parked_call *c, const struct request *q);
bool call_is_built_in(const struct resolver *r, const struct request *q);

#endif
