/* links.h -- decisions that depend on the state of the links to other servers. Internal to
 * core/replica. No safety rule depends on them.
 *
 * The protocol retransmits whatever has no response in time, because frames may be lost. On
 * a slow link a frame has usually not arrived yet, and another copy would only add to the
 * queue. Every retransmission of a value therefore consults the link first. */
#ifndef CORE_REPLICA_LINKS_H
#define CORE_REPLICA_LINKS_H

#include "core/paxos/paxos.h"

struct replica;

struct links {
    struct link_delay delays[NODES_MAX]; /* by id - 1, as of the last tick */
    uint64_t durable;                    /* the last log write that is on disk */
    struct vote_report {                 /* the last PROMISE with votes */
        struct ballot ballot;
        uint64_t sent_ms, after;
        uint32_t next;     /* the page with which the next part begins */
        size_t bytes_left; /* of the part that the current step sends */
    } report;
};

struct link_delay links_delay(const struct replica *r, uint32_t node);
/* True if a frame that was sent to `node` at `sent_ms` may still be on its way, or if the
 * response to it may be. */
bool links_in_flight(const struct replica *r, uint32_t node, uint64_t sent_ms);
uint32_t links_rtt_ms_max(const struct replica *r);
nodes_set links_congested(const struct replica *r);
/* The links whose backlog was well above their round trip at the last tick. */
nodes_set links_backed_up(const struct replica *r);

/* Completes the input of a Paxos step. */
void links_before_step(struct replica *r, struct paxos_input *in);
/* True for the pages of a PROMISE that are not sent this time. A link would drop the same end of a
 * large report every time. So each repeated PREPARE gets the next part, once the last has arrived. */
bool links_omits(struct replica *r, const struct paxos_send *s);

/* True while the leader's links or its Paxos window cannot take more: further requests then wait in
 * the fair queue, where a small request does not have to wait for all large ones. If they refilled
 * the open batch instead, ticks would find no room in it, and read rounds could wait for ever. */
bool links_hold_requests(const struct replica *r);

#endif
