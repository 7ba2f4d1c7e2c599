/* locks.h -- answers the method lock.list. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_LOCKS_H
#define CORE_SERVER_CLIENTS_MSGPACK_LOCKS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/conn.h"

void locks_answer(const struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out);

#endif
