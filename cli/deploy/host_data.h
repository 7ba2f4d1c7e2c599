/* host_data.h -- decides what the data directory must contain before the server starts.
 *
 * A bundle with `rebuild` asks for a restore or a recovery on one host (`rebuild-on`), and for the
 * others to join it. The request works once, and the bundle then only describes its host. Obsolete
 * data is treated like that of a host that joins. Data is moved aside, never deleted, and never while its cluster
 * has a leader. Nor is data moved if it has writes that the rebuilt cluster lacks, unless the
 * operator has chosen that loss (rebuild_point.h). */
#ifndef CLI_DEPLOY_HOST_DATA_H
#define CLI_DEPLOY_HOST_DATA_H

#include "cli/deploy/host.h"

/* `config` is the path of the new configuration. All other files must be installed. */
int host_data_prepare(const struct host *h, const char *config);

bool host_data_is_obsolete(const struct host *h);

/* A server that has always been alone refuses `join`. Unless it is known to have other members, this
 * gives the bundle the MEMBERSHIP_KEYS of the installed configuration. */
int host_data_keep_founding(struct host *h);

#endif
