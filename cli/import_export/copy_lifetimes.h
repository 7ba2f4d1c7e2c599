/* copy_lifetimes.h -- the nodes that an import creates as containers or with a TTL.
 *
 * ZooKeeper's stat reveals neither, so the operator names them with --containers and --ttl-nodes.
 * A pattern is a full path with the wildcards of fnmatch(3). A final "**" matches any depth. */
#ifndef CLI_IMPORT_EXPORT_COPY_LIFETIMES_H
#define CLI_IMPORT_EXPORT_COPY_LIFETIMES_H

#include "cli/common/options.h"
#include "cli/import_export/copy_side.h"

struct copy_lifetimes { /* zeroed: empty */
    struct copy_lifetime *at;
    size_t count;
};

/* Returns CLI_OK, or the exit status after printing the mistake. */
int copy_lifetimes_read(struct copy_lifetimes *l, const struct options *o);
void copy_lifetimes_fini(struct copy_lifetimes *l);

/* Marks `from` as a container or TTL node if a pattern matches its path. A matching TTL node in
 * `to` is then no longer skipped. Returns false if `to` exists with another lifetime, which no
 * request can change. */
bool copy_lifetimes_apply(struct copy_lifetimes *l, struct copy_node *from,
                          struct copy_node *to);
/* True if Tidelock may delete the parent of this path by itself. */
bool copy_lifetimes_cover_parent(const struct copy_lifetimes *l, const char *path);
void copy_lifetimes_warn_of_unused(const struct copy_lifetimes *l, const struct options *o);

#endif
