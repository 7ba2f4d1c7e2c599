/* grants.h -- the method grant.watch and the notifications by which a lock's holder learns that its
 * node is gone, or that it should stop. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_GRANTS_H
#define CORE_SERVER_CLIENTS_MSGPACK_GRANTS_H

#include "core/rpc/rpc.h"
#include "core/server/clients/conn.h"

/* False: this server has not applied the grant yet, so the request must become a strong read. */
bool grants_watch(struct conn *c, uint32_t msgid, const struct rpc_values *values,
                  struct buf *out);
void grants_build_read(const struct rpc_values *values, struct job *j);
int grants_answer(struct buf *out, const struct job *j); /* as client_protocol.read */
void grants_notify(struct conn *c, const struct deleted_ephemeral *node, bool by_owner);
void grants_notify_stopping(struct conn *c, const struct deleted_ephemeral *node);

#endif
