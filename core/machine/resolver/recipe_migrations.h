/* recipe_migrations.h -- functions of a recipe that bring its tree from one version to the next.
 *
 * A recipe's field `on` says which version of its tree it is written for, and by which
 * function one comes there: { version = 2, migrate = "_to_2" }. When such a source takes
 * the place of an older one, the leader runs these functions, slice by slice, each a
 * transaction; calls of the recipe wait meanwhile (lua/host/host.c). What is under way stands in
 * the tree, so the next leader goes on:
 *
 *     /tidelock/versions/<name>            of its tree, as text; none: 1
 *     /tidelock/migrations/<name>          there while one is under way: struct
 * migration_state /tidelock/migrations/<name>/<slice>  what that slice changed, as it was
 * before /tidelock/migrations/<name>.failed   why the newest one failed
 *
 * Invariant: when a function fails, all slices are undone, the newest first, and the source
 * from before stands there again. Then, or when all is done, every call that waits runs
 * anew. */
#ifndef CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H
#define CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H

#include "core/machine/script.h"

struct resolver;

/* In the transaction at hand, which puts a source with these bindings. 0; ERR_REFUSED while
 * one is under way, and for a source older than the tree; ERR_NOT_ALL_READY at level 1:
 * r->tx.why says more. */
int migration_begin(struct resolver *r, struct bytes name, struct bytes bindings,
                    bool replaces);
/* A source may not be removed meanwhile either: 0 or ERR_REFUSED. */
int migration_allows(struct resolver *r, struct bytes name);

bool migration_is_on(struct kv_view *v, struct bytes name);

/* As much as there is room for. */
void migrations_run(struct resolver *r);

#endif
