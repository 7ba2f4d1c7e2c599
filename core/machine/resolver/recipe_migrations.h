/* recipe_migrations.h -- runs the functions that migrate a recipe's data from one version to the
 * next.
 *
 * A recipe's `on` field declares the data version that the recipe expects, and the function that
 * migrates to it: { version = 2, migrate = "_to_2" }. A put of such a source starts a migration.
 * Its *members* are all recipes that the put changed. The leader runs the members' functions in
 * steps of one transaction each. The progress is stored in the tree, so the next leader resumes:
 *
 *     /tidelock/versions/<name>           the data version, as text; 1 if absent
 *     /tidelock/migrations/<name>         for each member: core/machine/migration_state.h
 *     /tidelock/migrations/<lead>/...     the plan, the undo log (undo.h) and deferred work
 *     /tidelock/migrations/<name>.failed  the reason for the latest failure
 *     /tidelock/held/<session>-<seq>      a call that waits, and whose function has not run
 *
 * Invariants:
 *   M1  While a member's node exists, only the migration runs that member's code. The host ends
 *       any other run as `held` (script.h). A call then waits, a write that fires a trigger is
 *       rejected with ERR_BUSY, and work that cannot be rejected is deferred.
 *   M2  A failure or an abort restores the data, and the sources, bindings and histories of all
 *       members. A node that another client has written keeps that write.
 *   M3  Until then, no client changes a member or a library that the restored sources need.
 *   M4  Migrations take turns, and none waits for an older one.
 *   M5  At the end, every waiting call runs again. */
#ifndef CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H
#define CORE_MACHINE_RESOLVER_RECIPE_MIGRATIONS_H

#include "core/machine/migration_state.h"
#include "core/machine/script.h"

#define MIGRATION_PLACEHOLDER "-" /* a trigger that does nothing: migration_triggers.c */

struct asker;
struct binding;
struct resolver;
struct want;

/* --- For the transaction of a put. Errors have their text in `why`. --- */

/* Starts a migration if one of these recipes, each as buf_put_bytes(), declares a newer data
 * version. Returns 0; ERR_REFUSED if a source is older than its data or lacks a version;
 * ERR_TOO_LARGE; or ERR_NOT_ALL_READY at level 1. */
int migration_begin(struct resolver *r, struct bytes names, struct buf *why);
/* 0, or ERR_REFUSED if the recipe is a member of a migration. */
int migration_check_member(struct resolver *r, struct bytes name, struct buf *why);
/* 0, or ERR_REFUSED if a migration would need one of these recipes after a failure (M3). */
int migration_check_pinned(struct resolver *r, struct bytes names, struct buf *why);

/* True if the want asks for a member's previous source while the migration still runs. Such a
 * want is not executed. migration_abort() starts the undo, which restores that source. */
bool migration_is_aborted_by(struct resolver *r, const struct want *w);
void migration_abort(struct resolver *r, struct bytes member);

/* --- For a run that ended as `held`, whose result is still in r->out. --- */

/* Queues the function in `t`, to run just before the migration ends. */
void migration_defer_trigger(struct resolver *r, struct tx *t, const struct binding *b,
                             const struct script_event *event);
void migration_defer_cancel(struct resolver *r, const struct asker *a,
                            struct bytes request);

/* The mark of a call that has only ever been held, so that no leader runs its `cancel`. */
bool held_call_is_marked(struct resolver *r, const struct asker *a);
void held_call_mark(struct resolver *r, const struct asker *a);
void held_call_unmark(struct resolver *r, const struct asker *a);

/* Runs as many steps as the batch has capacity for. */
void migrations_run(struct resolver *r);

#endif
