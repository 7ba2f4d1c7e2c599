/* cleanup_retries.h -- retries the triggers and `cancel` functions that have failed for lack of room.
 *
 * The leader passes over the stored entries (triggers/deferred.h), one in each step. An entry goes when
 * its function succeeds, fails for another reason, or no longer exists. After a pass that leaves
 * entries, the leader rests for BACKGROUND_RETRY_MS and ten times the length of the pass. */
#ifndef CORE_RESOLVER_CALLS_CLEANUP_RETRIES_H
#define CORE_RESOLVER_CALLS_CLEANUP_RETRIES_H

#include "core/resolver/txn/work.h"

struct cleanup_retries {
    struct work_item work;
    struct buf name; /* of the entry that this pass has tried last */
    uint64_t began_ms;
    uint32_t tries; /* of the next entry that were put off */
};

void cleanup_retries_init(struct cleanup_retries *all);
void cleanup_retries_start(struct resolver *r); /* when the term begins */
void cleanup_retries_stop(struct resolver *r);
void cleanup_retries_poll(struct resolver *r); /* in each tick */

#endif
