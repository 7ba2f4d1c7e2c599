/* descendant_count.h -- counts a subtree of any size for getAllChildrenNumber.
 *
 * The request waits in its connection's input while each loop iteration walks a part of the
 * subtree. Creates and deletes in the part that has been walked adjust the count, so the
 * result is exact for the state at the time of the reply. A connection has one count at a time. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_DESCENDANT_COUNT_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_DESCENDANT_COUNT_H

#include "core/server/clients/zookeeper/conn_state.h"

/* True if this request, the next on its connection, needs a count that is not finished. It is
 * checked again in the next loop iteration. */
bool zk_count_waits(struct conn *c, struct bytes message);
/* Returns the number of visible descendants and discards the count; -1 if there is none. */
int32_t zk_count_take(struct conn *c);
void zk_count_forget(struct conn *c);
/* Call with the ops of every applied transaction. */
void zk_counts_follow(struct zk_all *all, struct bytes ops);

#endif
