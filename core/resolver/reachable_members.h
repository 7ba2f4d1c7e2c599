/* reachable_members.h -- reports which members recently responded to the leader. A response
 * proves that messages pass in both directions. */
#ifndef CORE_RESOLVER_REACHABLE_MEMBERS_H
#define CORE_RESOLVER_REACHABLE_MEMBERS_H

#include "core/resolver/resolver.h"

/* Includes the leader itself. The result is meaningful only on the leader. */
nodes_set resolver_reachable(const struct resolver *r);

#endif
