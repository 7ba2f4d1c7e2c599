/* recipe_ownership.h -- assigns an owner to a recipe when its source is stored, and checks
 * the source against that owner's permissions and quota. ../recipe_owner.h enforces the
 * permissions when the recipe runs.
 *
 *     /tidelock/owners/<recipe>         the owner's name
 *     /tidelock/owned/@<user>/<recipe>  an index for the quota; it may have stale entries
 *
 * A user who is not an administrator becomes the owner of what that user stores. An
 * administrator's write keeps the owner, so that a team's code stays confined. It clears the
 * owner only if that user may no longer deploy the recipe and the write is not a rollback.
 * The owner outlives the recipe, because waiting calls still run its last version.
 *
 * Owners are assigned from format level 3 on. */
#ifndef CORE_RESOLVER_RECIPE_OWNERSHIP_H
#define CORE_RESOLVER_RECIPE_OWNERSHIP_H

#include "core/access/owner.h"
#include "core/machine/request.h"

enum { OWNER_RECIPES_MAX = 256 }; /* a put may read the owner's whole index */

struct resolver;

/* Whether the requester may do this below /tidelock without the `admin` permission there. */
bool ownership_allows(const struct resolver *r, const struct want *w);

/* Call for every want before its source is checked, because the libraries that a source may
 * require depend on its owner. Returns 0, or an error code with the message in r->out. */
int ownership_assign(struct resolver *r, const struct want *w);

/* Call without a requester (tx_unasked_begin()) before new bindings of a recipe are stored.
 * Returns 0, or an error code with the message in r->tx.why. It seeks in `v`, a view of r->tx. */
int ownership_admit(struct resolver *r, struct kv_view *v, struct bytes recipe,
                    struct bytes bindings);

/* Call for each member when a put starts a migration. The recipe then counts for its previous owner
 * until the migration ends, even if the put has removed it or has given it another owner. */
void ownership_reserve(struct resolver *r, struct bytes recipe);

#endif
