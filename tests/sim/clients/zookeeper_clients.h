/* zookeeper_clients.h -- clients of the production ZooKeeper port. They pipeline writes, multis
 * and reads, and move their sessions to other servers while requests are still on their way.
 * zookeeper_order.h checks the chosen writes. The clients check their responses:
 *
 *     Y6  responses arrive in the order of the requests, and their zxids never decrease
 *     Y7  a read sees the client's acknowledged writes, on whichever server
 *     Y8  only a session that has ended is reported as expired
 *     Y9  closeSession is acknowledged only when the session and its nodes are gone
 *
 * When the faults have ended, each client must complete a write and close its session. */
#ifndef TESTS_SIM_ZOOKEEPER_CLIENTS_H
#define TESTS_SIM_ZOOKEEPER_CLIENTS_H

#include "tests/sim/world/base.h"

struct txn;

void zookeeper_clients_start(struct world *w);
void zookeeper_clients_fini(struct world *w);
void zookeeper_clients_stop(struct world *w);
bool zookeeper_clients_idle(const struct world *w);
/* A chosen transaction, in a batch of this format level. */
void zookeeper_clients_txn(struct world *w, const struct txn *t, uint64_t zxid,
                           uint32_t level);

#endif
