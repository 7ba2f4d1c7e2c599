/* ensemble.h -- describes the cluster's members in ZooKeeper's terms: a voter is a participant,
 * and any other member is an observer. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_ENSEMBLE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_ENSEMBLE_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Appends the quorum's lines of `mntr`. As in ZooKeeper, a single server has none, and only the
 * leader reports followers. */
void zk_ensemble_put_metrics(struct buf *out, const struct service *s);

#endif
