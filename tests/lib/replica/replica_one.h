/* replica_one.h -- the replicas of replica_rig.h, and what its tests say most.
 * A test program includes it once and has its own. */
#ifndef TESTS_LIB_REPLICA_ONE_H
#define TESTS_LIB_REPLICA_ONE_H

#include "tests/lib/replica/replica_rig.h"
#include "tests/lib/tap.h"

enum { /* frames, for hold() and the rig */
    PROMISE = TRIO_PAXOS + PAXOS_PROMISE,
    ACCEPT = TRIO_PAXOS + PAXOS_ACCEPT,
    ACCEPTED = TRIO_PAXOS + PAXOS_ACCEPTED,
    HEARTBEAT = TRIO_PAXOS + PAXOS_HEARTBEAT,
    HEARTBEAT_OK = TRIO_PAXOS + PAXOS_HEARTBEAT_OK,
    LEARN = TRIO_PAXOS + PAXOS_LEARN,
    TAKE_OVER = TRIO_PAXOS + PAXOS_TAKE_OVER,
    VOTED = TRIO_PAXOS + PAXOS_VOTED,
};

static struct trio *t;

/* Server 1 leads. */
static inline void begin(uint32_t nodes)
{
    t = trio_new(nodes);
    trio_lead(t, 1);
}

static inline void end(void)
{
    for (uint32_t id = 1; id <= t->nodes_count; id++) {
        struct replica *r = trio_replica(t, id);

        if (r != NULL) machine_check(replica_machine(r));
    }
    trio_free(t);
}

static inline void hold(uint32_t from, unsigned kind)
{
    t->hold[kind] |= node_bit(from);
}

static inline void hold_all(unsigned kind)
{
    t->hold[kind] = ~(nodes_set) 0;
}

static inline void release(void)
{
    memset(t->hold, 0, sizeof t->hold);
    t->cut = 0;
    trio_settle(t);
}

static inline int count(uint64_t tag)
{
    return t->answers[tag].count;
}

static inline int code(uint64_t tag)
{
    return t->answers[tag].code != 0 ? t->answers[tag].code : t->answers[tag].result.code;
}

static inline void all_agree(void)
{
    for (uint32_t id = 2; id <= t->nodes_count; id++) {
        IS(trio_status(t, id).applied, trio_status(t, 1).applied);
        OK(trio_status(t, id).digest == trio_status(t, 1).digest);
    }
}

#endif
