/* users.h -- the methods user.add, user.remove and user.list, which manage users and
 * their keys (core/access/key.h).
 *
 * The server that receives the request generates the key's secret. The secret appears in
 * one response and nowhere else. The leader gets only its hash. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_USERS_H
#define CORE_SERVER_CLIENTS_MSGPACK_USERS_H

#include "core/machine/result.h"
#include "core/rpc/rpc.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/job.h"

int users_request(struct rpc_values *v, struct job *j);
/* Encodes the result of an add or a remove. */
void users_answer(struct buf *out, struct job *j, const struct result *r);
int users_list(struct buf *out, struct job *j);
/* Reports the requests that this server denied, or would have denied. */
void users_refused(struct conn *c, uint32_t msgid, const struct rpc_values *v,
                   struct buf *out);

#endif
