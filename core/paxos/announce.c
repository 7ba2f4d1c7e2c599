#include "core/paxos/announce.h"

#include "core/base/check.h"
#include "core/paxos/nodes.h"
#include "core/paxos/output.h"

/* The servers in `set` that have been told about `slot`. */
static nodes_set told_among(const struct announce *n, nodes_set set, uint64_t slot)
{
    nodes_set told = 0;

    for (; set != 0; set &= set - 1) {
        const uint32_t id = (uint32_t) __builtin_ctz(set) + 1;

        if (n->told[id - 1] >= slot) told |= node_bit(id);
    }
    return told;
}

static void send_voted(struct announce *n, const struct proposer *p,
                       const struct acceptor *a, nodes_set to, uint64_t slot,
                       struct paxos_output *out)
{
    if (slot > n->slot) n->slot = slot;
    for (nodes_set set = to; set != 0; set &= set - 1) n->told[__builtin_ctz(set)] = slot;
    output_send(out, to, 0,
                &(struct paxos_message){
                    .kind = PAXOS_VOTED,
                    .ballot = p->ballot,
                    .slot = slot,
                    .chosen = a->chosen,
                    .configuration = p->members,
                });
}

void announce_votes(struct announce *n, const struct proposer *p, const struct acceptor *a,
                    nodes_set allowed, nodes_set listening, struct paxos_output *out)
{
    const nodes_set partners = allowed & nodes_quorum_partners(p->self, a->members.voters);
    nodes_set to = 0;
    uint64_t last = 0;

    for (uint64_t s = a->chosen + 1; partners != 0 && s < p->slot_next; s++) {
        const struct proposer_slot *slot = &p->slots[s % WINDOW_MAX];
        const nodes_set waiting = partners & (slot->urgent | listening);
        const nodes_set untold = waiting & ~told_among(n, waiting, s);

        if (!nodes_has(slot->accepted, p->self)) break; /* P4 */
        if (s == p->change) break;
        if (untold != 0) last = s;
        to |= untold;
    }
    if (to != 0) send_voted(n, p, a, to, last, out);
}

/* The reader is also made urgent, because the leader and the other follower may choose the
 * slot before the reader's own vote is durable. */
void announce_to_reader(struct announce *n, struct proposer *p, const struct acceptor *a,
                        uint32_t node, struct paxos_output *out)
{
    CHECK(n->slot > a->chosen && n->slot < p->slot_next);
    p->slots[n->slot % WINDOW_MAX].urgent |= node_bit(node);
    if (n->told[node - 1] < n->slot) send_voted(n, p, a, node_bit(node), n->slot, out);
}

nodes_set announce_learned(const struct announce *n, const struct proposer *p,
                           const struct acceptor *a)
{
    if (n->slot < a->chosen) return 0;
    return told_among(n, p->slots[a->chosen % WINDOW_MAX].accepted, a->chosen);
}
