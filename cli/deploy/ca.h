/* ca.h -- gives a cluster's directory a new CA. The hosts follow in host_ca.h. */
#ifndef CLI_DEPLOY_CA_H
#define CLI_DEPLOY_CA_H

#include "cli/deploy/directory.h"

/* A replacement lasts until admin.access no longer trusts a retired CA. The functions print any
 * error, and return the exit status. */
int ca_find_replacement(const struct deploy_dir *d, bool *is_under_way);
/* During a replacement, it only completes an interrupted call, and then returns CLI_CONFLICT: the
 * operator may mean to replace the CA that has leaked since. */
int ca_replace(const struct deploy_dir *d);

#endif
