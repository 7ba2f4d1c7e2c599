/* driver_addresses.c -- passes address changes from the peer connections to the replica. */
#include "core/replica/address_change.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/net/clock.h"
#include "core/server/peers/peers_inside.h"

void driver_follow_places(struct driver *d)
{
    int64_t clocks[NODES_MAX];
    struct peer_address_lookup found;

    clock_compare(clocks, peer_addresses_clocks(d->peers, clocks),
                  replica_machine(d->replica)->time_ms);
    d->peers->context.lineage = replica_status(d->replica).level.founding;
    if (d->peers->superseded) replica_superseded(d->replica);
    if (!replica_status(d->replica).serving || !peer_addresses_moved(d->peers, &found))
        return;
    replica_address_changed(d->replica,
                            (struct replica_peer){ found.id, found.incarnation },
                            found.peer, found.client);
}
