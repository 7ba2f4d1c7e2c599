/* full_members.h -- which servers have a full disk, and how a full follower recovers. */
#ifndef CORE_REPLICA_FULL_MEMBERS_H
#define CORE_REPLICA_FULL_MEMBERS_H

#include "core/replica/replica.h"

nodes_set replica_full_members(const struct replica *r); /* may include this server */

/* Call it at each tick. `stuck`: the state cannot be written, and a snapshot may be small
 * enough to replace it. While the rest of the cluster has space, the replica then fetches one. */
void replica_state_is_stuck(struct replica *r, bool stuck);

#endif
