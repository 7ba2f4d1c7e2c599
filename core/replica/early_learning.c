#include "core/replica/early_learning.h"

#include "core/replica/internal.h"

/* A read under a lease costs no round trip, unless it has to wait for an announced slot. */
static bool serves_leased_reads(const struct replica *r)
{
    return r->reads.leased_ms != 0 &&
           r->time.now_ms - r->reads.leased_ms < r->config.paxos.lease_ms;
}

nodes_set early_learning_allowed(const struct replica *r)
{
    if (paxos_leader(r->paxos) != r->self) return 0;
    /* Before the first slot, an initial member that has lost its data believes that it votes. */
    if (!r->membership.stated) return 0;
    /* Reads must keep working while writes cannot be stored. */
    if (full_nodes(r) != 0 || replica_sending(r) != 0) return 0;
    if (serves_leased_reads(r)) return 0;
    /* A follower would apply the slot before its vote has left. */
    if (resolver_apply_is_slow(r->resolver)) return 0;
    return ~(links_congested(r) | r->catch_up.active);
}
