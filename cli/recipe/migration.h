/* migration.h -- follows the data migrations that storing a recipe may start or abort. */
#ifndef CLI_RECIPE_MIGRATION_H
#define CLI_RECIPE_MIGRATION_H

#include "cli/common/remote.h"
#include "core/machine/recipe_stamp.h"

/* Waits for the recipe's migration to end, and prints progress if it takes long. `zxid`
 * identifies the write that stored the recipe. Returns 0 if the migration succeeded. If the
 * write aborted a migration, sets *aborted and also returns 0. Otherwise prints the error and
 * returns the exit status. */
int migration_await(const struct options *o, struct remote *remote, struct bytes name,
                    uint64_t zxid, bool *aborted);

/* Rejects a rollback if the recipe's migration failed after `since_zxid`. The failure has
 * already undone the deployment, so there is nothing left to abort. Call this function
 * after reading the version to restore.
 *
 * Returns 0 if the rollback may proceed. Otherwise prints an error and returns the exit
 * status. If `zxid` is not 0, the error suggests it as the rollback target. */
int migration_reject_late_abort(const struct options *o, struct remote *remote,
                                struct bytes name, uint64_t since_zxid, uint64_t zxid);

/* Sets *runs if the recipe is part of a migration. Returns 0, or an error code with
 * remote->message. */
int migration_find(const struct options *o, struct remote *remote, struct bytes name,
                   bool *runs);

/* Reads the recipe's stamp (recipe_stamp.h), which shows whether its source was restored after
 * a failed migration. A missing stamp is not an error. Returns 0, or an error code with
 * remote->message. */
int migration_read_stamp(const struct options *o, struct remote *remote, struct bytes name,
                         struct recipe_stamp *stamp);

#endif
