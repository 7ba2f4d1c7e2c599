/* copy_ensemble.h -- a ZooKeeper ensemble as the source or destination of a copy.
 *
 * Unless noted otherwise, a function that fails prints the error and sets s->side.status, which
 * is CLI_UNREACHABLE if the connection was lost. */
#ifndef CLI_IMPORT_EXPORT_COPY_ENSEMBLE_H
#define CLI_IMPORT_EXPORT_COPY_ENSEMBLE_H

#include "cli/common/remote.h"
#include "cli/import_export/copy_side.h"
#include "cli/import_export/zookeeper_client.h"

struct copy_ensemble {
    struct copy_side side; /* must be the first member */
    const struct options *o;
    const struct zookeeper_address *address;
    struct zookeeper_client client;
    /* The Tidelock connection to keep alive during long writes. Set it before writing. */
    struct remote *cluster;
};

bool copy_ensemble_open(struct copy_ensemble *s, const struct options *o,
                        const struct zookeeper_address *address);
/* Opens a new session, but does not restore the watch. Clears s->side.status on success. Prints
 * nothing on failure. */
bool copy_ensemble_reconnect(struct copy_ensemble *s);
void copy_ensemble_close(struct copy_ensemble *s);

/* From now on, records the paths within `top` that are created, written or deleted. */
bool copy_ensemble_watch(struct copy_ensemble *s, const char *top);
/* Moves the paths that were recorded since copy_ensemble_watch() or the previous call into
 * `paths`, which must be empty. Each path ends with a NUL. The list covers every change that
 * the ensemble acknowledged before this call. */
bool copy_ensemble_changes_take(struct copy_ensemble *s, struct buf *paths);

#endif
