/* recipe_migrations.h -- runs the functions that migrate a recipe's data from one
 * version to the next.
 *
 * A recipe's `on` field declares the data version that the recipe expects, and the
 * function that migrates to it: { version = 2, migrate = "_to_2" }. When such a source
 * replaces an older source, the leader runs the functions in slices of one transaction
 * each. Calls of the recipe wait meanwhile (lua/host/host.c). The progress is stored in
 * the tree, so the next leader resumes it:
 *
 *     /tidelock/versions/<name>            the data version, as text; 1 if absent
 *     /tidelock/migrations/<name>          struct migration_state, during a migration
 *     /tidelock/migrations/<name>/<slice>  the previous values of what the slice changed
 *     /tidelock/migrations/<name>.failed   the reason for the latest failure
 *
 * Invariant: if a function fails, all slices are undone in reverse order and the
 * previous source is restored. After a failure or a success, every waiting call runs
 * again. */
#ifndef CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H
#define CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H

#include "core/machine/script.h"

struct resolver;

/* Call within the transaction that stores a source with these bindings. Returns 0,
 * ERR_REFUSED if a migration is in progress or the source is older than the data, or
 * ERR_NOT_ALL_READY at level 1. r->tx.why has the details. */
int migration_begin(struct resolver *r, struct bytes name, struct bytes bindings,
                    bool replaces);
/* A source cannot be deleted during its migration either. Returns 0 or ERR_REFUSED. */
int migration_allows(struct resolver *r, struct bytes name);

bool migration_is_on(struct kv_view *v, struct bytes name);

/* Runs as many slices as the batch has capacity for. */
void migrations_run(struct resolver *r);

#endif
