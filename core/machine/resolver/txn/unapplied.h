/* unapplied.h -- an upper bound on the cost (tx_meter.h) of the requests that the leader has
 * resolved but not applied yet.
 *
 * A transaction can be much cheaper to resolve than to apply, and a server applies all chosen
 * batches in one loop iteration. Limiting each transaction therefore does not limit an
 * iteration. Two sums take the place of a list of transactions. Pure. */
#ifndef CORE_MACHINE_RESOLVER_TXN_UNAPPLIED_H
#define CORE_MACHINE_RESOLVER_TXN_UNAPPLIED_H

#include "core/tree/tx_meter.h"

enum { UNAPPLIED_COST_MAX = TX_COST_MAX / 4 };

struct unapplied {
    struct unapplied_sum {
        uint64_t cost, zxid_last;
    } older, newer;
};

static inline void unapplied_add(struct unapplied *u, uint64_t zxid, uint64_t cost)
{
    u->newer = (struct unapplied_sum){ u->newer.cost + cost, zxid };
}

/* All transactions up to `zxid` are applied. */
static inline void unapplied_advance(struct unapplied *u, uint64_t zxid)
{
    if (u->older.zxid_last <= zxid) *u = (struct unapplied){ .older = u->newer };
    if (u->older.zxid_last <= zxid) u->older.cost = 0;
}

static inline bool unapplied_is_full(const struct unapplied *u)
{
    return u->older.cost + u->newer.cost >= UNAPPLIED_COST_MAX;
}

#endif
