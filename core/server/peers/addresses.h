/* addresses.h -- servers move: where each member is found now.
 *
 * The roster has an address for each (core/machine/roster.h). A server whose address
 * changed still finds those that did not move, and tells each of them where it is:
 * WIRE_PLACE, the second frame of who dialled. Where nobody can find anybody, as when all
 * have moved, the configuration's `members` say so. So a link tries, in turn: the roster's
 * address, what the server told of itself, what is configured here. Where it listens may be
 * another address, good inside a container only: it counts when nobody has listened at any
 * other for a while. Whoever answers must be
 * that member by its incarnation, so a wrong guess costs a connection.
 *
 * The leader writes down in the roster where it has reached a member, when the roster's
 * address did not answer. So servers hear of it that were away, and those that join. */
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
