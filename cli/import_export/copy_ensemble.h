/* copy_ensemble.h -- a ZooKeeper ensemble as the source or destination of a copy. */
#ifndef CLI_IMPORT_EXPORT_COPY_ENSEMBLE_H
#define CLI_IMPORT_EXPORT_COPY_ENSEMBLE_H

#include "cli/import_export/copy_tree.h"
#include "cli/import_export/zookeeper_client.h"

struct copy_ensemble {
    struct copy_side side; /* the first member */
    const struct options *o;
    struct zookeeper_client client;
};

/* `servers` is as for zookeeper_client_open(). On failure, returns false and sets
 * s->side.status to the exit status. */
bool copy_ensemble_open(struct copy_ensemble *s, const struct options *o,
                        const char *servers);
void copy_ensemble_close(struct copy_ensemble *s);

#endif
