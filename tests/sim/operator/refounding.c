/* refounding.c -- a majority is lost for good, and one survivor goes on alone, as
 * `tidelockd recover` lets it (core/offline/recover.h): as a new cluster, which lets nobody
 * of the old one in with his memory. What only the lost servers knew is gone. So clients
 * begin anew, and those who judge forget what the survivor does not know. */
#include <stdio.h>

#include "core/base/check.h"
#include "core/replica/refound.h"
#include "tests/sim/operator/admin.h"
#include "tests/sim/checks/checks.h"
#include "tests/sim/checks/past_values.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/server/effects.h"
#include "tests/sim/operator/refounding.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/world/world.h"

static int read_slot(void *ctx, uint64_t slot, struct proposal *p)
{
    return node_read_log(ctx, slot, p);
}

static void applied(void *ctx, uint64_t slot)
{
    (void)ctx;
    (void)slot;
}

/* All that it knows, and what it voted for. */
static void apply_all(struct server *n, const struct disk_restored *kept, struct machine *m)
{
    const struct refound_log log = {
        n, read_slot, applied, kept->chosen, kept->votes_count, kept->votes
    };
    uint64_t adopted;

    if (machine_init(m, &n->applied) != 0 || refound_apply(m, &log, &adopted) != 0) {
        broken(n->world, "node %u: its log does not go on from its state", n->id);
    }
    for (uint32_t i = 0; i < kept->votes_count; i++)
        blob_unref(kept->votes[i].proposal.batch);
    trace(n->world,
          "node %u goes on alone from slot %" PRIu64 ", %" PRIu64 " slots adopted", n->id,
          machine_slot(m), adopted);
}

static struct roster roster_of_one(const struct server *n, uint32_t number)
{
    struct roster m = { .number = number, .count = 1 };

    m.at[0] =
        (struct member){ .id = n->id, .kind = MEMBER_VOTER, .incarnation = n->incarnation };
    snprintf(m.at[0].peer, sizeof m.at[0].peer, "node%u:1", n->id);
    return m;
}

void node_refound(struct server *n, uint64_t zxid, uint64_t round)
{
    enum { NUMBER_LEAP = 100 };
    struct world *w = n->world;
    const struct roster alone = roster_of_one(n, admin_roster(w)->number + NUMBER_LEAP);
    struct disk_restored kept;
    struct machine m;
    uint64_t slot;

    CHECK(!n->up && !n->lost);
    if (!disk_recover(w, n->id, &kept)) broken(w, "node %u does not survive", n->id);
    apply_all(n, &kept, &m);
    machine_refound(&m, &alone, zxid);
    slot = machine_slot(&m);
    machine_fini(&m);
    past_values_free(n); /* a recovery replays the log without it */
    kv_overlay_move(&n->applied, &n->flushed, 0);
    disk_begin_at(n, (struct ballot){ round, n->id }, slot);

    n->founding = ++w->founding;
    admin_refounded(w, &alone, slot);
    checks_refounded(w, &alone, slot);
    tenure_refounded(w, zxid);
    clients_refounded(n);
}
