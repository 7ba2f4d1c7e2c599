/* timer_failures.h -- the timers whose latest run failed, for the status, the metrics and the
 * server log. Failures are stored in the tree, so a new leader reports them too. Servers that do
 * not lead report none. The error messages are not here, because they may contain users' data. */
#ifndef CORE_RESOLVER_TRIGGERS_TIMER_FAILURES_H
#define CORE_RESOLVER_TRIGGERS_TIMER_FAILURES_H

#include "core/machine/script.h"

struct resolver;

struct timer_failure {
    char function[2 * SCRIPT_NAME_BYTES_MAX + 2]; /* "drafts._tidy" */
    uint64_t failures;                            /* consecutive */
    int code;                                     /* of the latest failure */
};

/* All failing one-shot timers of a recipe count as one timer. */
uint64_t resolver_timers_failing(const struct resolver *r);

/* Copies up to `max` failures with distinct functions, the oldest first. Returns their number. */
size_t resolver_failing_timers(const struct resolver *r, struct timer_failure *out,
                               size_t max);

/* Takes the next failure to log; false if there is none. A timer is logged once a minute at most. */
bool resolver_take_timer_failure(struct resolver *r, struct timer_failure *out);

#endif
