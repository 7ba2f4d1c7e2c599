/* deployment.h -- the checks and consequences that concern all sources of one write together.
 *
 * recipes.c handles each source as it is written. This module runs afterwards, and works from the
 * transaction's ops, so it also sees sources that were copied or deleted with a subtree. */
#ifndef CORE_RESOLVER_DEPLOYMENT_H
#define CORE_RESOLVER_DEPLOYMENT_H

#include <stdbool.h>

struct asker;
struct request;
struct resolver;

/* Call after all wants of a write. Updates the dependents of the changed recipes (dependents.h),
 * and starts or aborts migrations (recipe_migrations.h). Returns false if it has rejected the
 * request or put it off. */
bool deployment_finish(struct resolver *r, const struct asker *a, const struct request *q);

/* Call when that write is committed. */
void deployment_committed(struct resolver *r);

/* Call when a trigger of the write has failed. If the trigger is held by the migration that this
 * write would start, no retry can succeed, so `busy` is replaced with a final error. */
void deployment_reject_own_hold(struct resolver *r);

#endif
