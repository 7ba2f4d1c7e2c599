/* run.h -- runs one command of `tidelock shell` in a child process. */
#ifndef CLI_SHELL_RUN_H
#define CLI_SHELL_RUN_H

#include "cli/common/options.h"

/* Paths in `words` are relative to `folder`, which is also the default for commands that
 * inspect a node. The command inherits the global options in `o`, such as --servers.
 * Returns the exit status as a shell does: 128 + N if signal N terminated the command. */
int shell_run(const struct options *o, const char *folder, char **words, size_t count);

#endif
