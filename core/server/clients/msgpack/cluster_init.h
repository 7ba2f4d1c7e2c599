/* cluster_init.h -- the method `cluster.init`, which lets an empty server create a cluster. */
#ifndef CORE_SERVER_CLIENTS_MSGPACK_CLUSTER_INIT_H
#define CORE_SERVER_CLIENTS_MSGPACK_CLUSTER_INIT_H

#include "core/server/clients/conn.h"

void cluster_init_answer(const struct service *s, uint32_t msgid, struct buf *out);

#endif
