/* host_files.h -- writes a bundle's files and directories on this machine.
 *
 * 1. No file is replaced. If one exists with other content, nothing is written.
 * 2. The server checks the configuration before any file gets its final name.
 * 3. tidelockd.conf appears last. The unit does not start without it, so a machine that
 *    crashes midway never runs a server with half of its settings. */
#ifndef CLI_DEPLOY_HOST_FILES_H
#define CLI_DEPLOY_HOST_FILES_H

#include "cli/deploy/bundle.h"

/* Needs root. Prints any error, and returns the exit status. */
int host_files_install(const struct options *o, const struct host_bundle *b);

#endif
