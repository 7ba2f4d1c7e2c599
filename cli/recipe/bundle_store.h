/* bundle_store.h -- stores or rolls back all recipes of a bundle in one transaction. */
#ifndef CLI_RECIPE_BUNDLE_STORE_H
#define CLI_RECIPE_BUNDLE_STORE_H

#include "cli/recipe/bundle.h"

/* Those that the tree has already as they are stay so. Returns the exit status. */
int bundle_put(const struct options *o, const struct bundle *f);

/* Each recipe that changed when the newest of them did is again what it was before: a
 * second time undoes the first. Returns the exit status. */
int bundle_rollback(const struct options *o, const struct bundle *f);

#endif
