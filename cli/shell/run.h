/* run.h -- runs one command of `tidelock shell` in a child process. */
#ifndef CLI_SHELL_RUN_H
#define CLI_SHELL_RUN_H

#include "cli/common/options.h"

/* Paths among the words are below `folder`; commands that look at a node look at that one
 * when none is named. What `o` was given for every command, such as --servers, they get
 * too. Returns the exit status, as a shell has it: 128 + N when signal N ended the command.
 */
int shell_run(const struct options *o, const char *folder, char **words, size_t count);

#endif
