/* levels.c -- ensures that no server receives data in a format level that it does not
 * support.
 *
 * A replica starts to *use* a level just before it first stores data of that level, even if
 * the data is not chosen yet. From then on, it does not communicate with servers that do
 * not support the level. Paxos tolerates this like a network partition. Before the data is
 * stored, the driver records the level (io.level), so that an older release cannot open the
 * data directory.
 *
 * The cluster's level (core/machine/format_version.h) rises only when all members support
 * the new level. The checks in this file are still needed while the level rises, and when a
 * server rejoins with an older release. */
#include "core/base/check.h"
#include "core/paxos/nodes.h"
#include "core/replica/internal.h"

void levels_init(struct replica *r)
{
    const struct replica_config *c = &r->config;

    r->levels.newest = c->level_newest != 0 ? c->level_newest : LEVEL_NEWEST;
    r->levels.used = c->level_used != 0 ? c->level_used : LEVEL_FIRST;
    CHECK(r->levels.used <= r->levels.newest); /* the driver has checked this */
}

void levels_use(struct replica *r, uint64_t slot, uint32_t level)
{
    if (level <= LEVEL_NEWEST && slot > r->levels.slots[level])
        r->levels.slots[level] = slot;
    if (level <= r->levels.used || r->stopped) return;
    if (level > r->levels.newest) {
        replica_stop(r, machine_slot(&r->machine), REPLICA_OTHER_LEVEL);
        return;
    }
    r->levels.used = level;
    if (r->io.level != NULL) r->io.level(r->io.ctx, level);
}

void levels_use_batch(struct replica *r, uint64_t slot, const struct proposal *p)
{
    if (p->batch != NULL) levels_use(r, slot, batch_level(blob_bytes(p->batch)));
}

bool levels_is_deaf(const struct replica *r, uint32_t id)
{
    return r->levels.used > LEVEL_FIRST && r->levels.speaks[id - 1] < r->levels.used;
}

nodes_set levels_deaf(const struct replica *r)
{
    nodes_set deaf = 0;

    if (r->levels.used == LEVEL_FIRST) return 0; /* every release supports level 1 */
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (id != r->self && levels_is_deaf(r, id)) deaf |= node_bit(id);
    }
    return deaf;
}

nodes_set levels_speakers(const struct replica *r, uint32_t level)
{
    nodes_set peers = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (id != r->self && r->levels.speaks[id - 1] >= level) peers |= node_bit(id);
    }
    return peers;
}

uint32_t levels_in_effect(const struct replica *r)
{
    return r->machine.level.number < r->levels.used ? r->machine.level.number
                                                    : r->levels.used;
}

bool replica_speaks(struct replica *r, uint32_t node, uint32_t newest)
{
    CHECK(node >= 1 && node <= NODES_MAX);
    r->levels.speaks[node - 1] = newest;
    return newest == 0 || !levels_is_deaf(r, node);
}

uint64_t replica_level_slot(const struct replica *r)
{
    uint64_t last = 0;

    for (uint32_t level = r->machine.level.number + 1; level <= r->levels.used; level++) {
        if (r->levels.slots[level] > last) last = r->levels.slots[level];
    }
    return last;
}

void replica_level_settle(struct replica *r)
{
    CHECK(r->machine.level.number < r->levels.used);
    r->levels.used = r->machine.level.number;
}

/* The newest level that all initial members support; 0 while a member has not reported. */
static uint32_t common_level(const struct replica *r)
{
    const struct roster *members = &r->config.founders;
    uint32_t common = r->levels.newest;

    for (uint32_t i = 0; i < members->count; i++) {
        const uint32_t id = members->at[i].id;

        if (id != r->self && r->levels.speaks[id - 1] < common)
            common = r->levels.speaks[id - 1];
    }
    return common;
}

bool replica_awaits_levels(const struct replica *r)
{
    return !r->membership.stated && common_level(r) == 0;
}

/* Returns the format version of a new cluster. It is level 1 if a member has not reported
 * its level, because that member may run the first release. */
struct format_version levels_initial(const struct replica *r)
{
    const uint32_t common = common_level(r);

    if (common <= LEVEL_FIRST) return (struct format_version){ .number = LEVEL_FIRST };
    return (struct format_version){ .number = common,
                                    .founding = r->config.founding,
                                    .created_at_0_3 = common >= LEVEL_0_3 };
}

/* Tells the resolver which members support the next level. Call it before the leader resolves
 * requests. */
void levels_turn(struct replica *r)
{
    const uint32_t next = r->machine.level.number + 1;
    struct resolver_peers peers = { .heard = paxos_heard(r->paxos) | node_bit(r->self),
                                    .able = node_bit(r->self),
                                    .newest = r->levels.newest };

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (r->levels.speaks[id - 1] >= next) peers.able |= node_bit(id);
    }
    resolver_peers(r->resolver, &peers);
}
