/* catch_up.h -- sends chosen slots from the log to a server that requested them. Internal
 * to core/replica.
 *
 * One event-loop iteration sends at most WINDOW_MAX slots or LEARN_BYTES_MAX to a server.
 * On a paced link the series continues in the following iterations until it reaches the
 * newest chosen slot, so its speed does not depend on the round trip. On any other link the
 * series ends there, and the server requests the next one. */
#ifndef CORE_REPLICA_CATCH_UP_H
#define CORE_REPLICA_CATCH_UP_H

#include "core/paxos/types.h"

struct replica;

struct catch_up {
    nodes_set active;
    nodes_set offered; /* their last request was answered with the offer of a snapshot */
    struct learn_series {
        uint64_t first, next;
        uint64_t last; /* 0: not decided yet */
        uint64_t sent_ms;
        struct ballot offered_at;
        uint64_t
            chosen_at_offer; /* after a crash, it can exceed what the server still has */
    } to[NODES_MAX];         /* by id - 1 */
};

void catch_up_request(struct replica *r, uint32_t node, uint64_t slot_first);
void catch_up_peer_down(struct replica *r, uint32_t node);
/* Must run before the iteration's proposals: see catch_up_too_far_behind(). */
void catch_up_turn(struct replica *r);
/* True if the next iteration has something to send. */
bool catch_up_again(const struct replica *r);
/* The servers that would discard an ACCEPT for `slot`, because it is more than a window
 * ahead of their series, or because they wait for a snapshot. A series delivers that slot
 * later. */
nodes_set catch_up_too_far_behind(const struct replica *r, uint64_t slot);

#endif
