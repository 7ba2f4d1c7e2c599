/* undo_scope.h -- which writes go into a migration's undo log.
 *
 * The undo checks no permissions, and the recipe's owner decides when it runs. It must therefore
 * not revert what that user could write only through another author's function, whose invariants
 * it would break. It does revert the writes of built-in recipes, which a step may use to move its
 * data, and those of triggers, because it fires none itself. */
#ifndef CORE_RESOLVER_UNDO_SCOPE_H
#define CORE_RESOLVER_UNDO_SCOPE_H

#include "core/access/rules.h"
#include "core/machine/migration_state.h"
#include "core/tree/tx.h"

/* For the transaction that starts the migration, after it has stored the members' states. */
bool undo_covers_put(struct tx *t, struct bytes path);

/* For the step that has just run: the rules of its owner, or NULL if all its writes are recorded. */
const struct rules *undo_step_limits(struct tx *t, const struct migration_state *s);
bool undo_covers_write(struct tx *t, const struct rules *limits, const struct op *op);

#endif
