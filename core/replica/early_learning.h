/* early_learning.h -- decides which followers may learn slots from their own votes
 * (core/paxos/announce.h).
 *
 * Any choice is safe at format level 3. However, every strong read waits until the announced
 * slots are chosen, so the leader announces nothing that could hold reads up for long. A
 * follower that gets no announcement learns the slot from the leader, one round trip later. */
#ifndef CORE_REPLICA_EARLY_LEARNING_H
#define CORE_REPLICA_EARLY_LEARNING_H

#include "core/paxos/types.h"

struct replica;

nodes_set early_learning_allowed(const struct replica *r);

#endif
