/* recipe_migrations.h -- runs the functions that migrate a recipe's data from one version to the
 * next.
 *
 * A recipe's `on` field declares the data version that the recipe expects, and the function that
 * migrates to it: { version = 2, migrate = "_to_2" }. Storing such a recipe (a *put*)
 * starts a migration. The migration's *members* are all recipes that the put changed. One
 * member, the *lead*, holds the shared state. The leader runs the members' functions in
 * steps of one transaction each. The progress is stored in the tree, so the next leader
 * resumes:
 *
 *     /tidelock/versions/<name>           the data version, as text; 1 if absent
 *     /tidelock/migrations/<name>         for each member: core/machine/migration_state.h
 *     /tidelock/migrations/<lead>/...     the plan, the undo log (undo.h) and deferred work
 *     /tidelock/migrations/<name>.failed  the reason for the latest failure
 *     /tidelock/held/<session>-<seq>      a call that waits, and whose function has not run
 *
 * Invariants:
 *   M1  While a member's node exists, only the migration runs that member's code. The Lua
 *       host stops any other run and reports it as `held` (script.h). A held call waits. A
 *       write whose trigger is held fails with ERR_BUSY. Work that cannot be rejected is
 *       deferred, or runs at once if the migration is finishing.
 *   M2  A failure or an abort restores the data, and the sources, bindings and histories of all
 *       members. A node that a client wrote during the migration keeps the client's value.
 *   M3  Until the migration ends, no client changes a member, or a library that the
 *       restored sources need.
 *   M4  Migrations take turns, and a migration never waits for an older migration.
 *   M5  At the end, every waiting call that uses a migrated recipe or library runs again.
 *   M6  From format level 3 on, the recipes and bindings that a failure would restore count
 *       against the limits of their owner and of the cluster until the migration ends. */
#ifndef CORE_RESOLVER_RECIPE_MIGRATIONS_H
#define CORE_RESOLVER_RECIPE_MIGRATIONS_H

#include "core/machine/migration_state.h"
#include "core/machine/script.h"

struct resolver;
struct want;
struct work_item;

/* --- called while recipes are being stored; error messages go to `why` --- */

/* Starts a migration if one of these recipes declares a newer data version. Each name is
 * encoded with buf_put_bytes(). Returns 0; ERR_REFUSED if a source is older than its data
 * or lacks a version; ERR_TOO_LARGE; or ERR_NOT_ALL_READY at format level 1. */
int migration_begin(struct resolver *r, struct bytes names, struct buf *why);
/* Returns 0, or ERR_REFUSED if the recipe is part of a running migration. */
int migration_check_member(struct resolver *r, struct bytes name, struct buf *why);
/* Returns 0, or ERR_REFUSED if undoing a running migration would need one of the recipes that are
 * the keys of `names` (invariant M3). ERR_PENDING until a new leader knows all migrations. */
int migration_check_pinned(struct resolver *r, struct kv_overlay *names, struct buf *why);

/* True if the write `w` restores the previous source of a recipe that is being migrated.
 * The caller must then call migration_abort() instead of executing `w`, because the abort
 * restores that source itself. */
bool migration_is_aborted_by(struct resolver *r, const struct want *w);
void migration_abort(struct resolver *r, struct bytes member);

void migrations_poll(struct resolver *r); /* in each tick */
/* The step of a `struct lead`: one transaction of its migration. */
void migration_visit(struct resolver *r, struct work_item *w);

#endif
