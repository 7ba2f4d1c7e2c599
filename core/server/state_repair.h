/* state_repair.h -- replaces an unusable state with a peer's snapshot at startup, before
 * the server participates in the cluster.
 *
 * The log is intact and is kept, so all promises and votes remain valid. The server only
 * requests a snapshot (core/replica/snapshot.h), and responds to no other messages
 * meanwhile. It then starts normally, from the snapshot and the log after it.
 *
 *     DIR/state-coming   the incoming snapshot; a repeated start discards it
 *     DIR/aside-.../     the previous DIR/state, which is never deleted
 *
 * If the log has never been truncated, the state is rebuilt from the log alone. */
#ifndef CORE_SERVER_STATE_REPAIR_H
#define CORE_SERVER_STATE_REPAIR_H

#include "core/server/setup/datadir.h"
#include "core/server/stopper.h"

/* `why` describes what is wrong with the state. Returns 0 if the server can be started
 * again, or ERR_STOPPING if a shutdown was requested. After any other error, `why` has
 * the remedy. */
int state_repair(struct datadir *d, const struct config *c, const struct address *advertise,
                 struct stopper *stopper, char why[CONFIG_WHY_MAX]);

#endif
