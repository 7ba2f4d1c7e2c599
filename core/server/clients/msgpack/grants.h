/* grants.h -- the method grant.watch and the notification ephemeral_deleted, by which a lock's
 * holder learns that its node is gone. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_GRANTS_H
#define CORE_SERVER_CLIENTS_MSGPACK_GRANTS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/conn.h"

void grants_watch(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out);
void grants_notify(struct conn *c, const struct deleted_ephemeral *node, bool by_owner);

#endif
