/* host_data.h -- decides what the data directory must contain before the server starts.
 *
 * A bundle with `rebuild` asks for a restore or a recovery on one host (`rebuild-on`), and for the
 * others to join it. Each host records the request that it has carried out, so repeating the
 * installation repeats no restore. Data is moved aside, never deleted, and never while its cluster
 * has a leader. Nor is data moved if it has writes that the rebuilt cluster lacks, unless the
 * operator has chosen that loss (rebuild_point.h). */
#ifndef CLI_DEPLOY_HOST_DATA_H
#define CLI_DEPLOY_HOST_DATA_H

#include "cli/deploy/host.h"

/* `config` is the path of the new configuration. All other files must be installed. */
int host_data_prepare(const struct host *h, const char *config);

/* A server that has always been alone refuses `join`. Unless it is known to have other members, this
 * gives the bundle the MEMBERSHIP_KEYS of the installed configuration. */
int host_data_keep_founding(struct host *h);

#endif
