/* reachable_members.h -- the members that recently responded to the leader, which proves
 * that messages pass in both directions. */
#ifndef CORE_MACHINE_RESOLVER_REACHABLE_MEMBERS_H
#define CORE_MACHINE_RESOLVER_REACHABLE_MEMBERS_H

#include "core/machine/resolver/resolver.h"

/* The leader itself among them; of no use elsewhere. */
nodes_set resolver_set_reachable(const struct resolver *r);

#endif
