/* addresses.h -- finds each member's current address after servers have moved.
 *
 * The membership record has an address for each member (core/machine/roster.h). A server
 * that has moved can still reach the members that have not. It reports its new address
 * in WIRE_PLACE, the second frame on a connection that it opens. If all servers have
 * moved, the `members` setting supplies the addresses.
 *
 * A link therefore tries the recorded address, then the reported address, then the
 * configured address. The address that a member listens on may be valid only inside a
 * container, so it is tried only after the others have failed for a while. The
 * responding server must have the member's incarnation, so a wrong guess costs only a
 * connection.
 *
 * When the leader reaches a member at a new address and the recorded address does not
 * respond, it updates the membership record. Servers that were down or that join later
 * learn the address from there. */
#ifndef CORE_SERVER_PEERS_ADDRESSES_H
#define CORE_SERVER_PEERS_ADDRESSES_H

#include "core/server/peers/peers.h"

struct place {                            /* of one member */
    struct address told[WIRE_PLACES_MAX]; /* as reported by the member */
    struct address
        dialled;      /* the address at which it reached this server, if it reported one */
    uint64_t process; /* distinguishes processes that use this data directory or a copy */
    uint32_t level_newest; /* that this process supports; 0: not reported */
    int64_t clock;         /* its wall clock minus our CLOCK_BOOTTIME; 0: not reported */
    uint64_t came_ms;      /* an initial member: when this process first saw it */
    uint64_t greeted_ms;   /* when a connection in either direction was last made */
    uint64_t asked_ms;     /* when a membership change was last requested */
};

/* Selects the address for attempt number `tries` (from 0) since the member was last
 * reached. With `last`, all known addresses are candidates. Returns false if none is
 * known. */
bool peer_addresses_next(void *peers, uint32_t node, unsigned tries, bool last,
                         struct address *out);
/* Records what that server reported about itself. */
void peer_addresses_received(struct peers *p, struct peer_id from,
                             const struct wire_place *place);
/* Detects a data directory and its copy running at once, which would vote twice under
 * one identity. The connected process has priority. When it exits, its connection
 * closes, and the other process retries. */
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
