/* input_limit.h -- chooses the connections to close when incomplete messages exceed SERVICE_IN_MAX.
 *
 * Users who hold more than a share go first. Then the oldest messages do, because the others may be
 * complete soon. Connections that hold too little to help are spared. */
#ifndef CORE_SERVER_CLIENTS_INPUT_LIMIT_H
#define CORE_SERVER_CLIENTS_INPUT_LIMIT_H

#include "core/server/clients/service_state.h"

/* Call after each increase that exceeds the limit. */
void input_limit_enforce(struct service *s);

#endif
