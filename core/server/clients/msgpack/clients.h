/* clients.h -- the methods client.name, client.list and session.list, which describe
 * connected clients and their sessions. Lists are paginated to keep loop iterations
 * short. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_CLIENTS_H
#define CORE_SERVER_CLIENTS_MSGPACK_CLIENTS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/service.h"

void clients_name(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out);
void clients_list(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out);
void clients_sessions(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                      struct buf *out);

#endif
