/* history.h -- the methods `history`, `history.get` and `history.erase`.
 *
 * A read's job ends when its search starts. The response follows when the search is done. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_HISTORY_H
#define CORE_SERVER_CLIENTS_MSGPACK_HISTORY_H

#include "core/server/clients/msgpack/requests.h"

/* Builds the job for any of the three. Returns 0, or an error code with v->why. */
int history_request(struct requests *q, struct rpc_values *v, struct job *j);
/* client_protocol.read for the two reads. */
int history_answer(struct buf *out, struct job *j);

#endif
