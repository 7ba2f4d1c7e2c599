/* host_revision.h -- keeps a host from going back to an earlier bundle (core/health/revisions.h).
 *
 * The functions print any error, and return the exit status. */
#ifndef CLI_DEPLOY_HOST_REVISION_H
#define CLI_DEPLOY_HOST_REVISION_H

#include "cli/deploy/host.h"

/* Refuses the bundle if the host or the cluster has a later revision. */
int host_revision_check(const struct host *h);
/* Call it when the server runs with the bundle. */
int host_revision_record(const struct host *h);
/* Stores the revisions of all hosts in the cluster, unless that has later ones. */
int host_revision_publish(const struct host *h);

#endif
