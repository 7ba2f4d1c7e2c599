/* announce.h -- the leader's part in early learning (P13).
 *
 * With two or three voters, the leader and one follower are a quorum. The leader therefore
 * announces its durable votes (VOTED) to the followers whose clients wait for those slots.
 * Such a follower knows that a slot is chosen as soon as its own vote is durable, which is
 * one round trip before the leader could tell it.
 *
 * An announced slot may have been applied elsewhere before the leader knows that it is
 * chosen, so strong reads must wait for it (paxos_read_index()). A membership change is never
 * announced: the leader must be the first to learn that its configuration has ended. */
#ifndef CORE_PAXOS_ANNOUNCE_H
#define CORE_PAXOS_ANNOUNCE_H

#include "core/paxos/proposer.h"

struct announce {             /* of the current ballot; all zero at its start */
    uint64_t slot;            /* the highest slot that was announced to any server */
    uint64_t told[NODES_MAX]; /* by id - 1: the same for one server */
};

/* Announces the leader's durable votes to the voters in `allowed` that wait for them. A voter
 * waits for the slots in which it is `urgent`, and for all slots if it is `listening`. */
void announce_votes(struct announce *n, const struct proposer *p, const struct acceptor *a,
                    nodes_set allowed, nodes_set listening, struct paxos_output *out);

/* A read at the voter `node` waits for the highest announced slot, which is still open. */
void announce_to_reader(struct announce *n, struct proposer *p, const struct acceptor *a,
                        uint32_t node, struct paxos_output *out);

/* The servers that have learned the newest chosen slot from their own votes. Call it in the
 * step that chose the slot. */
nodes_set announce_learned(const struct announce *n, const struct proposer *p,
                           const struct acceptor *a);

#endif
