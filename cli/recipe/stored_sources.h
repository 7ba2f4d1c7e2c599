/* stored_sources.h -- reads a recipe and its libraries from the cluster. */
#ifndef CLI_RECIPE_STORED_SOURCES_H
#define CLI_RECIPE_STORED_SOURCES_H

#include "cli/common/remote.h"
#include "lua/host/host.h"

enum { STORED_SOURCES_MAX = 17 }; /* a recipe and its libraries */

struct stored_sources {
    const struct options *o;
    struct remote *remote; /* NULL: only built-in recipes are found */
    struct buf at[STORED_SOURCES_MAX];
    size_t count;
    int code; /* of the latest read; its message is in `remote` */
};

/* The `find` of struct host_beside, with a struct stored_sources as its context. If no source can
 * be read from the tree, it finds the built-in recipe of this program. */
bool stored_sources_find(void *ctx, struct bytes name, struct bytes *source);
void stored_sources_fini(struct stored_sources *s);

#endif
