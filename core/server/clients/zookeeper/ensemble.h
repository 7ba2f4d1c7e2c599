/* ensemble.h -- describes the cluster's members in ZooKeeper's terms: a voter is a participant,
 * and any other member is an observer. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_ENSEMBLE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_ENSEMBLE_H

#include "core/server/clients/zookeeper/conn_state.h"

/* Appends the quorum's lines of `mntr`. As in ZooKeeper, a single server has none, and only the
 * leader reports followers. */
void zk_ensemble_put_metrics(struct buf *out, const struct service *s);

/* Call in every loop iteration. When the membership has changed, this rewrites the data of
 * /zookeeper/config and fires its watches in one step, so no client reads the new data before
 * its event. */
void zk_config_node_refresh(struct service *s, struct zk_all *all);

#endif
