/* shipped.h -- the recipes that are compiled into the servers: this program does not hold
 * them, and asks. */
#ifndef CLI_COMMON_SHIPPED_H
#define CLI_COMMON_SHIPPED_H

#include "cli/common/remote.h"

#define RECIPES_DIRECTORY "/tidelock/recipes"
enum { RECIPE_NAME_BYTES_MAX = 64 }; /* the servers' own rule; they check again */

/* Appends each name as buf_put_bytes(). 0 or a code with remote->message. */
int shipped_ask(const struct options *o, struct remote *remote, struct buf *names);
bool shipped_has(struct bytes names, struct bytes name);

/* Appends "; did you mean X?" to remote->message, when a recipe that there is, shipped or in the
 * tree, has nearly this name ("lok", or "lok.acquire"). */
void shipped_nearest(const struct options *o, struct remote *remote, const char *name);

#endif
