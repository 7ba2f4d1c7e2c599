/* event_handler.h -- runs the `--exec` command for one event.
 *
 * Commands run one at a time: the next starts after all processes of the previous one
 * have exited. No command outlives the watch, because it is supervised (guardian.h). */
#ifndef CLI_EXEC_EVENT_HANDLER_H
#define CLI_EXEC_EVENT_HANDLER_H

#include "cli/common/options.h"

/* Runs `sh -c CMD` for --exec with our environment. `input` is its standard input, or -1 to
 * inherit ours. Returns 0 to continue watching, or an exit status to stop. The watch stops if a
 * signal kills the command, if we receive a signal, or if the command fails with --once. */
int event_handler_run(const struct options *o, int input);

#endif
