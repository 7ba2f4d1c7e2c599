/* driver_addresses.c -- what the peers' connections have found out, for the replica. */
#include "core/replica/address_change.h"
#include "core/server/loop/driver_inside.h"
#include "core/server/net/clock.h"
#include "core/server/peers/peers_inside.h"

void driver_follow_places(struct driver *d)
{
    int64_t clocks[NODES_MAX];
    struct place_found found;

    clock_compare(clocks, places_clocks(d->peers, clocks),
                  replica_machine(d->replica)->time_ms);
    d->peers->context.lineage = replica_status(d->replica).level.founding;
    if (d->peers->outlived) replica_outlived(d->replica);
    if (!replica_status(d->replica).serving || !places_moved(d->peers, &found)) return;
    replica_moved(d->replica, (struct replica_peer){ found.id, found.incarnation },
                  found.peer, found.client);
}
