/* placement.h -- the zone and the leader priority of each server, and the transfer of leadership
 * to the preferred server.
 *
 * The settings are not stored. A server that has one announces it twice a second to the peers
 * that support format level 3, together with whether it wants to lead now. With default settings
 * no frame is sent. Safety does not depend on any of this: it only starts ordinary transfers.
 *
 * Z1 A server wants to lead while it is caught up, has disk space and is not stopping.
 * Z2 After a manual transfer, no server wants to lead until the leader changes again, or
 *    until that server restarts.
 * Z3 A server gets the leadership by its priority at most once in PLACEMENT_REST_MS. A
 *    leader whose attempt failed waits for as long.
 * Z4 Of the voters that want to lead and whose disk is not slow, a leader picks the one
 *    with the highest priority above its own. It transfers when that wish has lasted for
 *    PLACEMENT_STABLE_MS, and no voter has come or gone for as long. A rolling restart
 *    therefore completes first. */
#ifndef CORE_REPLICA_PLACEMENT_H
#define CORE_REPLICA_PLACEMENT_H

#include "core/base/zone.h"
#include "core/paxos/nodes.h"

enum {
    PLACEMENT_STABLE_MS = 10000,
    PLACEMENT_REST_MS = 60000,
};

/* The state of one replica. */
struct placements {
    struct placement of[NODES_MAX];     /* by id - 1, as last announced */
    uint64_t wants_until_ms[NODES_MAX]; /* an announced wish to lead is valid until then */
    uint64_t wants_since_ms[NODES_MAX];
    uint64_t announce_ms; /* the next announcement is due */

    /* This server had applied everything that was chosen at current_ms. When it has applied
     * `target`, the same is true of target_ms. */
    uint64_t current_ms, target, target_ms;
    uint64_t caught_up_ms; /* without interruption since then; 0: it is not caught up */
    uint64_t installed_ms; /* of the last snapshot; 0: there was none */
    bool is_stopping, wants;
    uint64_t expects_until_ms;   /* a leadership that begins by then is due to priority */
    uint64_t wants_again_ms;     /* Z3 */
    struct {                     /* Z2 */
        uint64_t binds_until_ms; /* the transfer is over by then; 0: there is no hold */
        uint32_t leader;
    } hold;

    /* As the leader. */
    bool transfers_manually;
    nodes_set heard;
    uint64_t heard_since_ms, retry_ms;
};

#endif
