/* state_repair.h -- a start whose state cannot be used: the state of another server takes its
 * place, before this one takes part in anything.
 *
 * The log is whole, and with it every promise and vote: it stays as it is. So nothing has
 * to be promised anew. This server only asks the others for their state, by the frames of
 * core/replica/snapshot.h, and answers nobody meanwhile. Then it starts as ever: from a
 * state at some slot, and the log above it.
 *
 *     DIR/state-coming   what comes; a start that is repeated begins it anew
 *     DIR/aside-.../     what was at DIR/state: nothing is deleted
 *
 * When the log still has every slot from the first on, it gives the state back alone, and
 * nobody is asked. */
#ifndef CORE_SERVER_STATE_REPAIR_H
#define CORE_SERVER_STATE_REPAIR_H

#include "core/server/setup/datadir.h"
#include "core/server/stopper.h"

/* `why` says what is wrong with the state. 0: the server can be started again.
 * ERR_STOPPING: it was told to stop. Else another code, and `why` says what to do. */
int state_repair(struct datadir *d, const struct config *c, const struct address *advertise,
                 struct stopper *stopper, char why[CONFIG_WHY_MAX]);

#endif
