/* zookeeper_order.h -- checks the order of the writes of ZooKeeper clients (zookeeper_clients.h).
 * A client numbers its writes and stores the number as the node's data. The checks compare the
 * chosen transactions with what each client has sent and received.
 *
 *     Y1  a write is applied at most once, and only while its session lives
 *     Y2  a session's writes are applied in the order in which they were sent, and those
 *         of one connection without gaps
 *     Y3  once a session has been resumed, no write of its earlier connections is applied
 *     Y4  a write that was acknowledged has been applied, and one that failed never is
 *     Y5  an ephemeral node belongs to the session that created it
 *
 * Y2 and Y3 apply to sessions that were opened at format level 3. */
#ifndef TESTS_SIM_ZOOKEEPER_ORDER_H
#define TESTS_SIM_ZOOKEEPER_ORDER_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

#define ZOOKEEPER_ORDER_PREFIX "/zk-client-" /* of every path that these clients write */

struct txn;

struct zookeeper_order {
    uint32_t client;
    struct buf writes;      /* by their number, which starts at 1 */
    uint32_t required;      /* the newest write on this connection that cannot fail; or 0 */
    uint32_t newest;        /* the highest number that was applied */
    uint32_t resumed_after; /* the writes up to this one came from earlier connections */
};

void zookeeper_order_fini(struct zookeeper_order *o);
/* Records a write, appends its data to `data`, and returns its number. */
uint32_t zookeeper_order_sent(struct zookeeper_order *o, uint64_t session, bool ephemeral,
                              struct buf *data);
void zookeeper_order_connected(struct zookeeper_order *o);
void zookeeper_order_answered(struct world *w, struct zookeeper_order *o, uint32_t number,
                              bool succeeded);
/* The number in a node's data; 0 if it has none. */
uint32_t zookeeper_order_number(struct bytes data);
/* Checks a chosen transaction. Sessions from the ID `fenced_from` on are fenced. */
void zookeeper_order_txn(struct world *w, struct zookeeper_order *o, const struct txn *t,
                         uint64_t fenced_from);

#endif
