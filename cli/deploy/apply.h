/* apply.h -- installs the bundles of a directory on their hosts, with the operator's `ssh`.
 *
 * The hosts are the command's words after the first, or else all hosts. One host is changed at a time,
 * except while the CA is replaced, when the hosts wait for each other.
 *
 * The functions that return an int print any error, and return the exit status. */
#ifndef CLI_DEPLOY_APPLY_H
#define CLI_DEPLOY_APPLY_H

#include "cli/deploy/directory.h"

/* The host whose bundle asks for a restore or a recovery, or NULL. */
const char *apply_find_rebuilder(const struct deploy_dir *d);
int apply_bundles(const struct deploy_dir *d);
int apply_print(const struct deploy_dir *d);

#endif
