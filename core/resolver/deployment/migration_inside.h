/* migration_inside.h -- shared by the files that implement recipe_migrations.h.
 *
 *     migration_plan.c      which recipes take part, their data versions, and the next step
 *     recipe_migrations.c   the phases, and the scheduling of migrations
 *     migration_leads.c     the list of running migrations
 *     migration_restore.c   the sources and versions after a failure
 *     migration_deferred.c  triggers and `cancel` functions that wait for the end
 *     migration_triggers.c  the paths of the triggers that a failure would restore
 *     undo.c                the undo log */
#ifndef CORE_RESOLVER_MIGRATION_INSIDE_H
#define CORE_RESOLVER_MIGRATION_INSIDE_H

#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/recipe_migrations.h"
#include "core/resolver/txn/bookkeeping.h"

#define MIGRATION_PLAN                                                                     \
    "/plan" /* child of the lead: members bytes | pinned libraries bytes */

/* What a transaction adds after a recipe's writes, beside `at`. txn_fits() would not count a small
 * result. */
enum { MIGRATION_RECORDS_BYTES = 2 * TXN_SMALL_BYTES_MAX };

/* The node of one member, in memory that stays valid while transactions change the tree. */
struct migration {
    struct migration_state s;
    struct buf name, data;
    struct buf members; /* of a lead: each name as buf_put_bytes() */
    struct lead *turn;  /* of a lead, while it has its turn */
};

struct migration_step {
    struct bytes recipe; /* borrowed from the members */
    uint64_t version;
    struct buf function;
};

/* migration_plan.c */
/* Reads the pending state. Call migration_fini() whatever it returns. */
bool migration_load(struct resolver *r, struct bytes name, struct migration *m);
/* The same for the lead of the migration that `name` is a member of. */
bool migration_load_lead(struct resolver *r, struct bytes name, struct migration *m);
void migration_fini(struct migration *m);
void migration_store(struct tx *t, struct bytes name, const struct migration_state *s);
/* False: every member has reached its version. */
bool migration_next_step(struct resolver *r, const struct migration *m,
                         struct migration_step *step);
uint64_t data_version_read(struct kv_view *v, struct bytes name); /* 0: it has no node */
void data_version_put(struct tx *t, struct bytes name, uint64_t version);

/* migration_restore.c. All work in the current transaction. */
/* Records the reason, and starts the undo. */
void migration_fail(struct resolver *r, struct migration *m, struct bytes why);
void migration_restore_sources(struct resolver *r, const struct migration *m);
/* Makes the members' waiting calls continue with the new sources. */
void migration_stamp_success(struct resolver *r, const struct migration *m);

/* migration_triggers.c. Both work in the current transaction: the put, and that of the success. */
void migration_placeholders_add(struct resolver *r, struct bytes name);
void migration_placeholders_remove(struct resolver *r, const struct migration *m);

/* migration_deferred.c */
/* Begins a transaction that runs the oldest deferred function. False: there is none. */
bool migration_run_deferred(struct resolver *r, const struct migration *m);

#endif
