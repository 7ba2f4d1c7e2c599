/* declarations.h -- gets a recipe's declarations from a cluster or a file, in the form that
 * lua/tools expects, and compares those of two versions. */
#ifndef CLI_RECIPE_DECLARATIONS_H
#define CLI_RECIPE_DECLARATIONS_H

#include "cli/recipe/recipe.h"

/* Appends the declarations of a deployed recipe, or at least those of `function` if that is not
 * null. With `remote` NULL, finds only the built-in recipes of this program. Returns 0, or an
 * error code with remote->message. */
int declarations_ask(const struct options *o, struct remote *remote, struct bytes name,
                     struct bytes function, struct buf *about);

/* Call before storing `source`, which was read from `file`. Warns about changes that can break
 * callers, and about declarations that would have no effect. Returns 0, or the exit status if
 * --compatible forbids the put. */
int declarations_review(const struct options *o, struct remote *remote, const char *file,
                        struct bytes name, struct bytes source);

#endif
