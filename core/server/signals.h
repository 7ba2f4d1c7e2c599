/* signals.h -- stops the server on SIGTERM and SIGINT, even if its event loop is blocked
 * on an unresponsive disk.
 *
 * A thread waits for these signals. It passes the first signal to the event loop. A second
 * signal terminates the process immediately. The loop's shutdown has a time limit
 * (signals_limit()), after which the process exits anyway. No data is lost, because a
 * server can be killed safely at any time. */
#ifndef CORE_SERVER_SIGNALS_H
#define CORE_SERVER_SIGNALS_H

#include "core/server/stopper.h"

/* Call before starting any other thread, so that no other thread receives these signals.
 * `s` is notified from now on, and must not move. */
void signals_begin(struct stopper *s);
/* Sets the time limit, measured from now. It replaces the previous limit. */
void signals_limit(unsigned seconds);

#endif
