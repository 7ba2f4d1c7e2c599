/* zk_pair.h -- a simulated cluster and two ZooKeeper clients. Include it once per test program. */
#ifndef TESTS_LIB_ZK_PAIR_H
#define TESTS_LIB_ZK_PAIR_H

#include "tests/lib/tap.h"
#include "tests/lib/server/zk_sim_client.h"

static struct world *world;
static struct zk_sim_client one, other;

static inline void join(struct zk_sim_client *g, uint32_t server)
{
    zk_dial(g, world, server);
    zk_connect(g, 10000, 0);
    STR(zk_receive(g, 1), "session");
}

static inline void end(void)
{
    zk_forget(&one);
    zk_forget(&other);
    zk_world_free(world);
}

#endif
