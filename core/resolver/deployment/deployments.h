/* deployments.h -- stores the sources of recipes, and migrates their data (recipe_migrations.h). */
#ifndef CORE_RESOLVER_DEPLOYMENT_DEPLOYMENTS_H
#define CORE_RESOLVER_DEPLOYMENT_DEPLOYMENTS_H

#include "core/resolver/deployment/migration_leads.h"
#include "core/resolver/deployment/recipe_totals.h"
#include "core/resolver/sessions/sessions.h"

struct deployments {
    struct dependents *dependents; /* NULL until a put needs the index */
    /* Of the request at hand: the name and then the libraries of each recipe that it affects. */
    struct buf library_lists;
    struct recipe_totals totals_max; /* tests lower it */
    struct leads leads;
    /* The pending state, for the seeks of one visit to a migration. Earlier migrations may have left
     * gigabytes of deleted records. After a pause, the visit commits nothing and is repeated. */
    struct kv_pausable records;
    bool is_paused;
    bool awaits_recall; /* the latest visit does */
    /* The leads that migration_is_aborted_by() has examined in the state at `examined_zxid`, and
     * those of them that have steps left. */
    struct buf examined, abortable;
    uint64_t examined_zxid;
    /* What the owner whose recipes the transaction at hand counted last has, at most. */
    struct {
        struct user_usage usage; /* the name and the bindings */
        uint64_t recipes;
        uint64_t txn_number; /* of that transaction */
    } counted;
    struct txn_counter quick_checks; /* of sources: slow_checks.c */
    uint64_t calls_visited;          /* in this turn, to find the versions that they use */
    struct buf path, source;         /* work space */
};

/* deployment.c */
struct deployments *deployments_new(void);
void deployments_free(struct deployments *d); /* after deployments_clear() */
void deployments_clear(struct resolver *r);

static inline void deployments_note_turn(struct deployments *d)
{
    d->calls_visited = 0;
}

/* recipes.c */
/* A recipe that does not load is not stored, whoever writes it: 0, or a code with r->out's
 * message. `fuel_first` is what was spent before this request: one may cost as much as a turn,
 * and then some. */
int recipe_check(struct resolver *r, const struct want *w, uint64_t fuel_first);
/* Before the want is resolved: what it replaces goes into the history, and what the new
 * source is bound to into the index. */
int recipe_keep(struct resolver *r, const struct want *w);

/* What this want replaces goes to DIRECTORY/NAME/ZXID, where the newest ones stay. */
int version_keep(struct resolver *r, const char *directory, struct bytes name,
                 const struct want *w);

/* pinned_versions.c */
/* Whether a waiting call may need the version that was current between these zxids, or an older one. */
bool version_is_pinned(struct resolver *r, struct bytes recipe, uint64_t from_zxid,
                       uint64_t until_zxid);

#endif
