/* mirrors.h -- the methods mirror.* and the notification `recall`. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_MIRRORS_H
#define CORE_SERVER_CLIENTS_MSGPACK_MIRRORS_H

#include "core/server/clients/msgpack/requests.h"

int mirrors_enable(struct requests *q, struct rpc_values *v, struct job *j);
int mirrors_disable(struct requests *q, struct rpc_values *v, struct job *j);
void mirrors_answer_list(struct buf *out, const struct job *j);

/* Returns 0, or the error code that it sent. */
int mirrors_answer_lease(struct buf *out, struct job *j);
void mirrors_release(struct conn *c, uint32_t msgid, const struct rpc_values *v,
                     struct buf *out);
void mirrors_notify_recall(struct conn *c, uint64_t watch, uint64_t number);

#endif
