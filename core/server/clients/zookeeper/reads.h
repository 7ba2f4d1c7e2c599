/* reads.h -- what is answered from the applied state. Replies never go back in time, since
 * this state does not, and a connection begins with a confirmed one; that is all that
 * ZooKeeper's clients are promised of reads, so none but sync asks a majority. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_READS_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_READS_H

#include "core/server/clients/zookeeper/conn_state.h"

/* `body`: what stands behind the head. */
void zk_read_ask(struct job *j, int32_t type, struct bytes body);
/* An answer that is known already, but must not pass those before it. */
void zk_refuse_ask(struct job *j, int error);

int zk_read(struct buf *out, struct job *j);
struct will_read zk_will_read(const struct job *j);

#endif
