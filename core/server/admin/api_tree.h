/* api_tree.h -- the route /api/tree?path=PATH: a node and a page of its children. */
#ifndef CORE_SERVER_ADMIN_API_TREE_H
#define CORE_SERVER_ADMIN_API_TREE_H

#include "core/server/admin/api.h"

/* Returns the HTTP status. A 403 lists in "readable" the paths of the user's rules that it may read. */
int api_tree(struct buf *out, const struct api_request *q);
/* Returns 200 if the user may read the node, which need not exist. Otherwise it returns the HTTP
 * status, with a static reason in `why`. */
int api_tree_check(const struct api_request *q, struct bytes path, const char **why);

#endif
