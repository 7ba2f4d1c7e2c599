/* migration.h -- follows the data migrations that storing a recipe may start or abort. */
#ifndef CLI_RECIPE_MIGRATION_H
#define CLI_RECIPE_MIGRATION_H

#include "cli/common/remote.h"
#include "core/machine/recipe_stamp.h"

/* Waits until the recipe is not part of a migration, and prints the progress of one that takes
 * long. `zxid` is that of the write that stored the recipe. Returns 0 if the migration
 * succeeded or if that write aborted it, which sets *aborted. Otherwise prints the error and
 * returns the exit status. */
int migration_await(const struct options *o, struct remote *remote, struct bytes name,
                    uint64_t zxid, bool *aborted);

/* Call after reading what a rollback would restore, which is the version that `since_zxid`
 * replaced. If a migration of the recipe has failed after that transaction, it is already undone,
 * and the rollback was probably meant to abort it. The function then explains this, advises to
 * pass `zxid`, and returns the exit status. Otherwise it returns 0. */
int migration_reject_late_abort(const struct options *o, struct remote *remote,
                                struct bytes name, uint64_t since_zxid, uint64_t zxid);

/* Sets *runs if the recipe is part of a migration. Returns 0, or an error code with
 * remote->message. */
int migration_find(const struct options *o, struct remote *remote, struct bytes name,
                   bool *runs);

/* Reads the stamp, which identifies a source that a failed migration has restored. Returns 0, also
 * if there is none, or an error code with remote->message. */
int migration_read_stamp(const struct options *o, struct remote *remote, struct bytes name,
                         struct recipe_stamp *stamp);

#endif
