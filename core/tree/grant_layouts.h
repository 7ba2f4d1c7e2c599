/* grant_layouts.h -- the grants that have no record (grant_record.h), and are known by their names.
 *
 * Release 0.5.0 stored the grants of the built-in recipes in this form. The recipes still do, because a
 * leader of 0.5.0 must be able to release them, and a record would double their writes. Pure. */
#ifndef CORE_TREE_GRANT_LAYOUTS_H
#define CORE_TREE_GRANT_LAYOUTS_H

#include "core/base/bytes.h"

struct holder_layout {
    struct bytes suffix; /* of the holder's node, or of the directory of holders */
    bool is_directory;
    const char *recipe;
    bool is_lock;       /* its holders exclude other calls, and have a lock delay */
    const char *mark;   /* the data of the lock's own node begins with this; or NULL */
    const char *sharer; /* the function that these holders do not exclude; or NULL */
};
extern const struct holder_layout LAYOUTS[];
extern const size_t LAYOUTS_COUNT;

/* Returns the path of the lock that has a holder at `node` in this layout, or no bytes. */
struct bytes layout_lock_of(const struct holder_layout *l, struct bytes node);
/* Returns the first layout that has a holder at `node`, and sets the path of its lock; or NULL. */
const struct holder_layout *layout_of_node(struct bytes node, struct bytes *lock);
/* Replaces `path` with that of the lock's holder, or of its directory of holders, and returns it. */
struct bytes layout_path(const struct holder_layout *l, struct bytes lock,
                         struct buf *path);

#endif
