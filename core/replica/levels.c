/* levels.c -- migrates old data, and ensures that no server receives data in a format level that
 * it does not support.
 *
 * A leader that finds a level below LEVEL_SERVED raises it in its first batch, and then moves the
 * old ACL records into their nodes. Until a server has applied all that, it votes and applies, but
 * resolves, forwards and answers no request. Above LEVEL_SERVED, the level rises only on request,
 * when all members support the new one.
 *
 * A replica starts to *use* a level just before it first stores data of that level, even if
 * the data is not chosen yet. It does not communicate with servers that support less than that,
 * or less than LEVEL_SERVED. Paxos tolerates this like a network partition. Before the data is
 * stored, the driver records the level (io.level), so that an older release cannot open the
 * data directory. */
#include "core/base/check.h"
#include "core/paxos/nodes.h"
#include "core/replica/internal.h"

void levels_init(struct replica *r)
{
    r->levels.used = r->config.level_used != 0 ? r->config.level_used : LEVEL_FIRST;
    CHECK(r->levels.used <= LEVEL_NEWEST); /* the driver has checked this */
}

void levels_use(struct replica *r, uint32_t level)
{
    if (level <= r->levels.used || r->stopped) return;
    if (level > LEVEL_NEWEST) {
        replica_stop(r, machine_slot(&r->machine), REPLICA_OTHER_LEVEL);
        return;
    }
    r->levels.used = level;
    if (r->io.level != NULL) r->io.level(r->io.ctx, level);
}

void levels_use_batch(struct replica *r, const struct proposal *p)
{
    if (p->batch != NULL) levels_use(r, batch_level(blob_bytes(p->batch)));
}

/* A server states its level only once it has joined. Until then it gets no data of a higher
 * level than the first. */
bool levels_is_deaf(const struct replica *r, uint32_t id)
{
    const uint32_t speaks = r->levels.speaks[id - 1];

    if (speaks == 0) return r->levels.used > LEVEL_FIRST;
    return speaks < r->levels.used || speaks < LEVEL_SERVED;
}

nodes_set levels_deaf(const struct replica *r)
{
    nodes_set deaf = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (id != r->self && levels_is_deaf(r, id)) deaf |= node_bit(id);
    }
    return deaf;
}

bool replica_speaks(struct replica *r, uint32_t node, uint32_t newest)
{
    CHECK(node >= 1 && node <= NODES_MAX);
    r->levels.speaks[node - 1] = newest;
    return newest == 0 || !levels_is_deaf(r, node);
}

struct format_version levels_initial(const struct replica *r)
{
    struct format_version level = r->machine.level;

    if (level.number == LEVEL_FIRST) level.founding = r->config.founding;
    level.created_at_0_3 = !r->membership.stated;
    level.number = r->membership.stated ? LEVEL_SERVED : LEVEL_NEWEST;
    /* A new cluster must not shut out an initial member that runs the previous release. */
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const uint32_t speaks = r->levels.speaks[id - 1];

        if (speaks >= LEVEL_SERVED && speaks < level.number) level.number = speaks;
    }
    return level;
}

void levels_migrate(struct replica *r)
{
    r->levels.migrates =
        r->machine.needs_migration && replica_serving(r) == r->self &&
        paxos_can_propose(r->paxos) &&
        resolver_migrate(r->resolver,
                         (struct resolver_time){ r->time.now_ms, r->time.wall_ms });
    if (r->levels.migrates) (void) replica_propose(r, &(struct members){ 0 });
}

/* Tells the resolver which members support the next level. Call it before the leader resolves
 * requests. */
void levels_turn(struct replica *r)
{
    const uint32_t next = r->machine.level.number + 1;
    struct resolver_peers peers = { .heard = paxos_heard(r->paxos) | node_bit(r->self),
                                    .able = node_bit(r->self),
                                    .newest = LEVEL_NEWEST };

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (r->levels.speaks[id - 1] >= next) peers.able |= node_bit(id);
    }
    resolver_peers(r->resolver, &peers);
}
