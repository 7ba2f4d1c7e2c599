/* kept_results.h -- what the leader keeps of each user's unfinished deployments (dependents.h).
 *
 * Users share nothing here, so one user's requests never discard the progress of another's. */
#ifndef CORE_RESOLVER_KEPT_RESULTS_H
#define CORE_RESOLVER_KEPT_RESULTS_H

#include "core/access/key.h"
#include "core/resolver/deployment/slow_checks.h"

enum { KEPT_BYTES_MAX = 16 << 20, KEPT_IDLE_MS = 60000 };

struct kept_results {
    struct list member;
    char user[ACCESS_NAME_MAX + 1]; /* empty: all who have no per-user limits */
    uint64_t used_ms;
    struct kv_overlay loads;  /* of requests that were put off */
    struct kv_overlay checks; /* slow_checks.h */
    struct slow_checks spent; /* on those, since the user's last dependents_update() */
};

/* `all` is ordered by last use. The result is valid until it has been idle for KEPT_IDLE_MS. */
struct kept_results *kept_of(struct list *all, struct bytes user, uint64_t seed,
                             uint64_t now_ms);
void kept_expire(struct list *all, uint64_t now_ms);
/* Whether one of the two overlays exceeds its limit. */
bool kept_is_full(const struct kv_overlay *o);

#endif
