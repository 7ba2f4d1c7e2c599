/* event_handler.h -- runs the command of `--exec` for one event, and ends it with us.
 *
 * One runs at a time: the next begins when nothing that the last one started runs any more.
 * None outlives the watch, however that ends: it runs under guardians (guardian.h). */
#ifndef CLI_EXEC_EVENT_HANDLER_H
#define CLI_EXEC_EVENT_HANDLER_H

#include "cli/common/options.h"

/* Runs `sh -c CMD` of --exec with our environment. `input` is its standard input, -1: ours.
 * Returns 0, or the exit status that ends us, when a signal ended the command, or came for
 * us. */
int event_handler_run(const struct options *o, int input);

#endif
