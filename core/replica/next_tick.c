#include "core/replica/next_tick.h"

#include "core/replica/internal.h"

static_assert(CALM_MS < STALL_MS, "a calm server is not taken for one that stood still");

/* True if a request awaits a response, a call is waiting, or the resolver has a backlog. */
static bool is_waited_for(const struct replica *r, const struct resolver_stats *s)
{
    if (r->mirrors.unacknowledged != 0) return true;
    return r->writes.count + r->reads.count > 0 || s->waiting > 0 || s->behind;
}

uint64_t replica_tick_within_ms(const struct replica *r)
{
    const uint64_t due_ms = paxos_due_ms(r->paxos);
    const struct resolver_stats s = resolver_stats(r->resolver);

    if (is_waited_for(r, &s) || due_ms <= r->ticked_ms + TICK_MS) return TICK_MS;
    return due_ms - r->ticked_ms < CALM_MS ? due_ms - r->ticked_ms : CALM_MS;
}

bool replica_awaits_sync(const struct replica *r)
{
    return !paxos_awaits_first_vote(r->paxos);
}
