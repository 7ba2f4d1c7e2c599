/* host_files.h -- makes this machine's files and directories match a bundle.
 *
 * 1. No setting that was edited on the host is lost, unless --force is given.
 * 2. The server checks the configuration before any file is replaced.
 * 3. HOST_UNFINISHED exists before a file that the server reads is replaced.
 * 4. tidelockd.conf comes last, after the data directory is prepared. The unit does not start
 *    without it, so a new machine that crashes midway never runs a server by mistake.
 * 5. The settings of a running server are kept until it has started with the new ones. */
#ifndef CLI_DEPLOY_HOST_FILES_H
#define CLI_DEPLOY_HOST_FILES_H

#include "cli/deploy/host.h"

/* Needs root. Prints any error, and returns the exit status. */
int host_files_install(const struct host *h);
/* Puts back the files that the server last ran with. False if none were kept. */
bool host_files_revert(const struct host *h);
/* Deletes those files. */
void host_files_commit(const struct host *h);

#endif
