/* mirror_leases.h -- carries recalls from the leader (core/resolver/mirrors/mirror_recalls.h) to
 * the servers that hold leases (core/machine/mirror_holders.h), and their acknowledgements back. Requests for
 * leases travel with strong reads (reads.c). Internal to core/replica.
 *
 * Invariant: a server acknowledges a recall only if a whole lease has passed since it started or
 * applied a membership change. Until then, clients of its previous process or of a removed server
 * may hold leases of which it has no record. */
#ifndef CORE_REPLICA_MIRROR_LEASES_H
#define CORE_REPLICA_MIRROR_LEASES_H

#include "core/replica/frame.h"
#include "core/machine/mirror_holders.h"

struct replica;

struct received_recall {
    struct ballot reign; /* its node is the sender */
    uint64_t number;
    uint64_t received_ms;
    uint32_t lease_ms;
};

struct mirror_leases {
    struct mirror_holders holders;
    uint64_t unknown_ms; /* leases that were requested before this time may be unrecorded */
    uint64_t unacknowledged; /* a mask of subtrees */
    struct received_recall recalls[MIRROR_SUBTREES_MAX];
};

void mirror_leases_init(struct replica *r);
/* The membership changed, or a snapshot replaced the state. */
void mirror_leases_members_changed(struct replica *r);
void mirror_leases_frame_came(struct replica *r, uint32_t from, const struct frame *f);
/* Sends the recalls and acknowledgements that are due, and ends the leader's finished recalls. */
void mirror_leases_turn(struct replica *r);

#endif
