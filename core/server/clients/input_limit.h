/* input_limit.h -- chooses the connections to close when incomplete messages exceed SERVICE_IN_MAX.
 *
 * Users who hold more than a share go first, with their large messages before their small ones: all
 * clients that have not logged in are one user, and an ordinary handshake must survive a flood. Then
 * the oldest messages go, because the others may be complete soon. Connections that hold too little
 * to help are spared. */
#ifndef CORE_SERVER_CLIENTS_INPUT_LIMIT_H
#define CORE_SERVER_CLIENTS_INPUT_LIMIT_H

#include "core/server/clients/service_state.h"

/* Call after each increase that exceeds the limit. */
void input_limit_enforce(struct service *s);

#endif
