/* handover.h -- a client's wish that this server hand over its leadership, until it is
 * answered: when another server leads, or when that came to nothing.
 *
 * One wish at a time; whoever comes second is told that it is busy. A wish whose client has
 * gone goes on and is answered to nobody. */
#ifndef CORE_SERVER_CLIENTS_HANDOVER_H
#define CORE_SERVER_CLIENTS_HANDOVER_H

#include "core/server/clients/service_state.h"

/* HANDS_OVER, to the server job.node, or 0: to any. It is answered as a read is, which
 * tells who leads; at once, when that is clear. */
void handover_begin(struct job *j);
void handover_turn(struct service *s); /* answers when it is over */

#endif
