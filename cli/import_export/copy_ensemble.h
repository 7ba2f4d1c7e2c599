/* copy_ensemble.h -- a ZooKeeper ensemble as a side of a copy. */
#ifndef CLI_COPY_ENSEMBLE_H
#define CLI_COPY_ENSEMBLE_H

#include "cli/copy_tree.h"
#include "cli/jute_client.h"

struct copy_ensemble {
    struct copy_side side; /* the first member */
    const struct options *o;
    struct jute_client client;
};

/* `servers`: as jute_client_open() wants them. False: s->side.status is how the command
 * ends. */
bool copy_ensemble_open(struct copy_ensemble *s, const struct options *o,
                        const char *servers);
void copy_ensemble_close(struct copy_ensemble *s);

#endif
