/* recipe_totals.h -- limits the cluster's recipes for which the leader keeps something in memory.
 *
 * Schedules, migrations and the index of dependents cost the leader memory, and time in each
 * deployment or election. A user with per-user limits has a share of them (recipe_ownership.h).
 * These limits apply to everyone else. They reject only growth, so a cluster that exceeds them
 * can still replace and remove its recipes. */
#ifndef CORE_MACHINE_RESOLVER_RECIPE_TOTALS_H
#define CORE_MACHINE_RESOLVER_RECIPE_TOTALS_H

#include "core/base/bytes.h"

enum {
    TOTAL_RECIPES_MAX = 10000, /* with an `on` table, and again with `require` */
    TOTAL_PAIRS_MAX = 16 * TOTAL_RECIPES_MAX,
};

struct resolver;

/* Call after dependents_update(). Returns 0, or an error with its text in `why`. */
int recipe_totals_admit(struct resolver *r, struct buf *why);

#endif
