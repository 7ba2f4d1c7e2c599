/* bundle_store.h -- stores or rolls back all recipes of a bundle in one transaction. */
#ifndef CLI_RECIPE_BUNDLE_STORE_H
#define CLI_RECIPE_BUNDLE_STORE_H

#include "cli/recipe/bundle.h"

/* Skips the recipes that are unchanged. Returns the exit status. */
int bundle_put(const struct options *o, const struct bundle *f);

/* Restores the versions that were in place after the transaction *zxid. If it is 0, it only shows
 * what undoing the latest change would do, and sets *zxid unless that is nothing. If `was_proposed`,
 * a deployment since that preview fails it. Returns the exit status. */
int bundle_rollback(const struct options *o, const struct bundle *f, uint64_t *zxid,
                    bool was_proposed);
/* Reports that a deployment has overtaken a proposed rollback. Returns the exit status. */
int recipe_fail_deployed(const struct options *o);

#endif
