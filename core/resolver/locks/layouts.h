/* layouts.h -- the names of the holders' nodes in the built-in recipes. Each file in recipes/ describes
 * its own. */
#ifndef CORE_RESOLVER_LOCKS_LAYOUTS_H
#define CORE_RESOLVER_LOCKS_LAYOUTS_H

#include "core/base/bytes.h"

struct holder_layout {
    struct bytes suffix; /* of the holder's node, or of the directory of holders */
    bool is_directory;
    const char *recipe;
    bool has_delay;
};
extern const struct holder_layout LAYOUTS[];
extern const size_t LAYOUTS_COUNT;

/* Returns the layout that has a holder at `node`, and sets the path of its lock; or NULL. */
const struct holder_layout *layout_of_node(struct bytes node, struct bytes *lock);

#endif
