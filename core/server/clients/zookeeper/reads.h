/* reads.h -- serves ZooKeeper reads from the applied state.
 *
 * Replies never go back in time, because the applied state only advances and a
 * connection starts from a confirmed state. ZooKeeper guarantees no more than that for
 * reads, so only sync contacts a quorum. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_READS_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_READS_H

#include "core/server/clients/zookeeper/conn_state.h"

/* `body` is the request after its header. */
void zk_read_ask(struct job *j, int32_t type, struct bytes body);
/* Queues an error that is already known, but must not overtake earlier replies. */
void zk_refuse_ask(struct job *j, int error);

int zk_read(struct buf *out, struct job *j);
struct will_read zk_will_read(const struct job *j);

#endif
