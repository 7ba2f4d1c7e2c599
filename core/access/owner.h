/* owner.h -- reads the owner of a recipe.
 *
 * The node /tidelock/owners/<recipe> contains the owner's user name. A recipe without this
 * node, or with an empty one, belongs to the administrators. Pure. */
#ifndef CORE_ACCESS_OWNER_H
#define CORE_ACCESS_OWNER_H

#include "core/access/key.h"
#include "core/tree/creators.h"

#define RECIPE_OWNERS TREE_OWNERS
#define RECIPES_OWNED "/tidelock/owned" /* core/resolver/deployment/recipe_ownership.h */

struct recipe_owner {
    char name[ACCESS_NAME_MAX + 1]; /* "": none */
    uint64_t since;                 /* zxid of the last change of owner; 0: never owned */
};

/* Returns false if the recipe has no owner. */
bool owner_read(struct kv_view *v, struct bytes recipe, struct recipe_owner *owner);

#endif
