/* ca.h -- gives a cluster's directory a new CA. The hosts follow in host_ca.h. */
#ifndef CLI_DEPLOY_CA_H
#define CLI_DEPLOY_CA_H

#include "cli/deploy/directory.h"

/* A replacement lasts until admin.access no longer trusts a retired CA. Meanwhile, this function
 * only completes an interrupted call. Prints any error, and returns the exit status. */
int ca_replace(const struct deploy_dir *d);

#endif
