/* migration.h -- waits for the data migration that storing a recipe may have started. */
#ifndef CLI_RECIPE_MIGRATION_H
#define CLI_RECIPE_MIGRATION_H

#include "cli/common/remote.h"

/* Returns 0 when it is complete. If it fails, prints the error and returns the exit
 * status. */
int migration_await(const struct options *o, struct remote *remote, struct bytes name);

#endif
