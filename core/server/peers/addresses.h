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
    struct address told[WIRE_PLACES_MAX]; /* by itself */
    struct address
        dialled;      /* where it has reached this server; not given: it did not say */
    uint64_t process; /* which of all that run with that data directory, or a copy of it */
    uint32_t level_newest; /* that this process speaks; 0: not told */
    int64_t clock;         /* its wall clock less CLOCK_BOOTTIME here; 0: not told */
    uint64_t came_ms;      /* a founder: when it was met first by this process */
    uint64_t greeted_ms;   /* when it has connected last, or was connected to */
    uint64_t asked_ms;     /* when a change of the roster was last asked for */
};

/* The address to be dialled at the n-th try since it was last reached, from 0. `last`: all
 * that is known. False: nothing is. */
bool peer_addresses_next(void *peers, uint32_t node, unsigned tries, bool last,
                         struct address *out);
/* What that server told of itself. */
void peer_addresses_received(struct peers *p, struct peer_id from,
                             const struct wire_place *place);
/* A directory and its copy, both running, would vote twice under one name. Who is connected
 * goes first: when it ends so does its connection, and the other one asks again. */
bool peer_addresses_runs_twice(const struct peers *p, struct peer_id peer,
                               uint64_t process);
/* Where this server itself is found. */
void peer_addresses_own(struct peers *p, struct wire_place *own);

/* A member, this server too, that is found elsewhere than the roster says. At most one in
 * some seconds for each. False: there is none. */
struct peer_address_lookup {
    uint32_t id;
    uint64_t incarnation;
    char peer[ADDRESS_TEXT_MAX];
    const char *client; /* borrowed */
};
bool peer_addresses_moved(struct peers *p, struct peer_address_lookup *found);

/* The clocks of the other members, as far as they have told; how many. */
unsigned peer_addresses_clocks(const struct peers *p, int64_t clocks[NODES_MAX]);

#endif
