/* recipe_totals.h -- limits the cluster's recipes for which the leader keeps something in memory.
 *
 * Schedules, migrations and the index of dependents cost the leader memory, and time in each
 * deployment or election. A user with per-user limits has a share of them (recipe_ownership.h).
 * These limits apply to everyone else. They reject only growth, so a cluster that exceeds them
 * can still replace and remove its recipes. */
#ifndef CORE_RESOLVER_RECIPE_TOTALS_H
#define CORE_RESOLVER_RECIPE_TOTALS_H

#include "core/base/bytes.h"

struct recipe_totals {
    uint32_t recipes; /* with an `on` table, and again with `require` */
    uint32_t schedules, pairs;
};

/* 0.3.0 had no limits, so these lie where it began to suffer. A change of a library with 100,000
 * dependents caused elections, and a new leader took 0.9 s to start with as many scheduled recipes.
 * The other two limits keep the leader's schedules and pairs to a few hundred MiB each. */
#define RECIPE_TOTALS_MAX                                                                  \
    ((struct recipe_totals){ .recipes = 100000, .schedules = 500000, .pairs = 1000000 })

struct resolver;

/* Call after dependents_update(), with its `names`. Returns 0, or an error with its text in `why`. */
int recipe_totals_admit(struct resolver *r, struct bytes names, struct buf *why);

#endif
