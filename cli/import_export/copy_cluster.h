/* copy_cluster.h -- our cluster as a side of a copy. */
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

/* False: s->side.status is how the command ends. */
bool copy_cluster_open(struct copy_cluster *s, const struct options *o);
void copy_cluster_close(struct copy_cluster *s);

#endif
