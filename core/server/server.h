/* server.h -- a server that is a process of its own, from its configuration to its exit status;
 * serve.h is the server in it.
 *
 * SIGTERM and SIGINT stop it in order: nothing new is taken, what is asked is answered (for
 * a second at most), log and state are closed. A second signal ends it at once, and a disk that
 * does not answer ends it after some seconds (signals.h). */
#ifndef CORE_SERVER_SERVER_H
#define CORE_SERVER_SERVER_H

#include "core/server/setup/config.h"
#include "core/server/setup/exit_codes.h"

/* Runs until it is stopped; the exit status: 0, SERVER_EXIT_TEMPORARY, or 1 when somebody has to do
 * something first, each after one line that says why. */
int server_run(struct config *config);

/* Makes a failed allocation in RocksDB end the process with a log message. This replaces
 * process-wide handlers, so an embedded server does without it. */
void server_handle_out_of_memory(void);

#endif
