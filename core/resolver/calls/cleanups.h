/* cleanups.h -- removes what a call has left, if it has waited and then does not succeed.
 *
 * Such a call times out, is cancelled or fails, or its session ends. Its cleanup is one transaction:
 * the recipe's `cancel` function, if there is one, and the removal of the call's remaining queue entries.
 *
 * Invariants: K1 while its session lives, a client receives the call's error only after the cleanup has run.
 * K2 while a user's recipe has a `cancel` to run for a call, the call has a record (call_records.h), so
 * every later leader can run it. K3 a `cancel` that fails for lack of room is retried (cleanup_retries.h).
 *
 * A retried `cancel`, and one at the end of a session, can follow the client's next call. That call has
 * another `tx.id`, by which the function must tell them apart. */
#ifndef CORE_RESOLVER_CALLS_CLEANUPS_H
#define CORE_RESOLVER_CALLS_CLEANUPS_H

#include "core/resolver/calls/calls.h"

/* Nothing has changed unless it is CLEANUP_DONE. */
enum cleanup_outcome {
    CLEANUP_DONE,
    CLEANUP_AWAITS_RECALL,
    CLEANUP_GAVE_WAY, /* to the disk: core/tree/io_budget.h */
};

/* Commits the cleanup of a call whose latest run has failed, and then its error from r->withheld. */
enum cleanup_outcome cleanup_failed_call(struct resolver *r, struct parked_call *c,
                                         const struct request *q);
/* Commits the cleanup together with the result `code`, and frees the call. */
enum cleanup_outcome cleanup_withdrawn_call(struct resolver *r, struct parked_call *c,
                                            int code, bool may_give_way);
/* Commits the cleanup of the call that has this record. Its session has ended. */
enum cleanup_outcome cleanup_recorded_call(struct resolver *r, struct bytes path,
                                           uint32_t tries);

/* These begin a transaction within try_begin() and try_end(). */

/* The cleanup that a migration has held up. */
void cleanup_deferred_call(struct resolver *r, const struct asker *a, struct bytes request);
/* Only the `cancel`. False: it still lacks room. */
bool cleanup_rerun_cancel(struct resolver *r, const struct asker *a, struct bytes request);

#endif
