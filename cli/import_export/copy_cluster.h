/* copy_cluster.h -- a Tidelock cluster as the source or destination of a copy. */
#ifndef CLI_IMPORT_EXPORT_COPY_CLUSTER_H
#define CLI_IMPORT_EXPORT_COPY_CLUSTER_H

#include "cli/import_export/copy_acls.h"

struct copy_cluster {
    struct copy_side side; /* the first member */
    const struct options *o;
    tl_client *client;
    struct copy_acls lists;
    bool is_marked;
};

/* On failure, returns false and sets s->side.status to the exit status. */
bool copy_cluster_open(struct copy_cluster *s, const struct options *o);
void copy_cluster_close(struct copy_cluster *s);

#endif
