/* addresses.h -- finds each member's current address after servers have moved.
 *
 * The membership record has an address for each member (core/machine/roster.h). A server
 * that has moved can still reach the members that have not. It reports its new address
 * in WIRE_PLACE, the second frame on a connection that it opens. If all servers have
 * moved, the `members` setting supplies the addresses.
 *
 * A link therefore tries the recorded address, then the reported address, then the
 * configured address. The address that a member listens on may be valid only inside a
 * container, so it is tried only after the others have failed for a while. Trying a wrong
 * address is harmless, because a link rejects a server that does not have the member's
 * incarnation.
 *
 * When the leader reaches a member at a new address and the recorded address does not
 * respond, it updates the membership record. Servers that were down or that join later
 * learn the address from that record. */
#ifndef CORE_SERVER_PEERS_ADDRESSES_H
#define CORE_SERVER_PEERS_ADDRESSES_H

#include "core/server/peers/peers.h"

struct place {                            /* the addresses of one member */
    struct address told[WIRE_PLACES_MAX]; /* the addresses that the member reported */
    /* The address at which the member reached this server, if it reported one. */
    struct address dialled;
    /* The ID of the member's process, which distinguishes processes that run on copies of
     * one data directory. */
    uint64_t process;
    /* The newest format level that the member supports, or 0 if it has not reported one. */
    uint32_t level_newest;
    /* The member's wall clock minus our CLOCK_BOOTTIME, or 0 if it has not reported its
     * clock. */
    int64_t clock;
    /* When this member first connected. Set only for initial members. */
    uint64_t came_ms;
    uint64_t greeted_ms; /* when a connection in either direction was last made */
    /* When an update of the member's recorded address was last requested. */
    uint64_t asked_ms;
};

/* Selects the address for the next connection attempt. `tries` is the number of attempts since
 * the member was last reached. If `last` is true, all known addresses are candidates. Returns
 * false if no address is known. */
bool peer_addresses_next(void *peers, uint32_t node, unsigned tries, bool last,
                         struct address *out);
/* Records what a peer reported about itself. */
void peer_addresses_received(struct peers *p, struct peer_id from,
                             const struct wire_place *place);
/* True if another process is already connected with this peer's identity. This happens when
 * a data directory is copied and both copies run. The second process is rejected until the
 * first exits, so that the peer cannot vote twice. */
bool peer_addresses_runs_twice(const struct peers *p, struct peer_id peer,
                               uint64_t process);
/* Returns this server's own addresses. */
void peer_addresses_own(struct peers *p, struct wire_place *own);

/* Finds a member, possibly this server, whose address differs from the membership
 * record. Each member is reported at most once every few seconds. Returns false if there
 * is none. */
struct peer_address_lookup {
    uint32_t id;
    uint64_t incarnation;
    char peer[ADDRESS_TEXT_MAX];
    const char *client; /* borrowed */
};
bool peer_addresses_moved(struct peers *p, struct peer_address_lookup *found);

/* Collects the clocks that the other members have reported, and returns their number. */
unsigned peer_addresses_clocks(const struct peers *p, int64_t clocks[NODES_MAX]);

#endif
