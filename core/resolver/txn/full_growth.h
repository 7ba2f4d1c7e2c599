/* full_growth.h -- limits what one user adds to a full disk.
 *
 * Stored results and the overdraft of built-in recipes may grow there, so that work can be finished.
 * They take space from the reserve that no compaction gives back. The leader therefore sums up each
 * user's net growth. Beyond a budget, only small additions pass. These add up too, so the
 * overdraft ends at a second limit, and all other additions have a budget that deletions do not
 * refill (`reserve_bytes` in tx.h). A new leader counts from zero. */
#ifndef CORE_RESOLVER_TXN_FULL_GROWTH_H
#define CORE_RESOLVER_TXN_FULL_GROWTH_H

#include "core/resolver/txn/state.h"

enum { FULL_GROWTH_BYTES_MAX = 2 << 20, FULL_OVERDRAFT_BYTES_MAX = 8 << 20 };

struct full_growth {
    struct user_usage *user; /* NULL: nothing is counted */
    uint64_t bytes_before;
};

/* Before and after a commit. */
struct full_growth full_growth_begin(struct resolver *r, const struct asker *a);
void full_growth_end(struct resolver *r, const struct asker *a, struct full_growth growth,
                     size_t result_bytes);

/* Whether the transaction at hand may be committed with a result of this size. */
bool full_growth_allows(struct resolver *r, const struct asker *a, size_t result_bytes);

/* On a full disk, for every transaction. The second call precedes the update of the tally. */
void full_growth_begin_tx(struct resolver *r);
void full_growth_commit_tx(struct resolver *r);
void full_growth_forget(struct resolver *r);

#endif
