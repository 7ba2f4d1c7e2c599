/* bundle_store.h -- stores or rolls back all recipes of a bundle in one transaction. */
#ifndef CLI_RECIPE_BUNDLE_STORE_H
#define CLI_RECIPE_BUNDLE_STORE_H

#include "cli/recipe/bundle.h"

/* Skips the recipes that are unchanged. Returns the exit status. */
int bundle_put(const struct options *o, const struct bundle *f);

/* Restores the previous version of every recipe that changed together with the most
 * recently changed recipe. A second rollback undoes the first. Returns the exit status. */
/* Restores the versions that were in place after the transaction `zxid`, or, if it is 0, before
 * the latest change. */
int bundle_rollback(const struct options *o, const struct bundle *f, uint64_t zxid);

#endif
