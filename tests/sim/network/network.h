/* network.h -- frames between servers: late, lost, doubled, out of order, clogged, cut off,
 * and old ones that come again. Which links are cut is in struct world. */
#ifndef TESTS_SIM_NETWORK_H
#define TESTS_SIM_NETWORK_H

#include "core/base/bytes.h"
#include "core/paxos/types.h"

struct server;
struct world;

void network_send(struct server *from, nodes_set to, uint64_t after, struct bytes frame);
void network_release(struct server *from); /* what waited for writes that are durable now */
void network_drop_held(struct server *n);
bool network_replay(struct world *w); /* old frames arrive again; false: there are none */
void network_fini(struct world *w);

#endif
