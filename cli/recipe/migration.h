/* migration.h -- after a recipe was stored: its tree may have to come to a new version
 * first. */
#ifndef CLI_RECIPE_MIGRATION_H
#define CLI_RECIPE_MIGRATION_H

#include "cli/common/remote.h"

/* Waits until that is done. Returns 0, or the exit status when it failed, and it was told.
 */
int migration_await(const struct options *o, struct remote *remote, struct bytes name);

#endif
