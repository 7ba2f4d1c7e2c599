/* run.h -- runs one command of `tidelock shell` in a child process. */
#ifndef CLI_SHELL_RUN_H
#define CLI_SHELL_RUN_H

#include "cli/common/options.h"

/* Runs the command in `words`, with the global options in `o`, such as --servers. `folder`
 * is the base of relative paths, and the default path of commands that inspect a node.
 * Returns the exit status, or 128 + N if signal N killed the command. */
int shell_run(const struct options *o, const char *folder, char **words, size_t count);

#endif
