/* exhaust_same.c -- a state is known by the hash of all that can still matter: of roles and
 * ballots that ended, and of messages that are dead, it is not made. */
#include "core/base/hash.h"
#include "core/paxos/members.h"
#include "tests/lib/paxos/exhaust_inside.h"

static uint64_t mix_ballot(uint64_t h, struct ballot b)
{
    return hash_u64(b.round << 8 | b.node, h);
}

uint64_t exhaust_hash_proposal(const struct proposal *p)
{
    uint64_t h = mix_ballot(hash_u64(p->reign_first, 1), p->reign);

    return hash_bytes(blob_bytes(p->batch), h) | 1;
}

static uint64_t mix_vote(uint64_t h, const struct vote *v)
{
    if (v->slot == 0) return hash_u64(0, h);
    return hash_u64(exhaust_hash_proposal(&v->proposal),
                    mix_ballot(hash_u64(v->slot, h), v->ballot));
}

uint64_t exhaust_hash_message(uint32_t to, const struct paxos_message *m)
{
    uint64_t h =
        mix_ballot(hash_u64((uint64_t)m->kind << 16 | m->from << 8 | to, 2), m->ballot);

    h = hash_u64(m->slot << 32 | m->chosen << 16 | m->count << 8 | m->index, h);
    return mix_vote(mix_ballot(h, m->promised), &m->vote) ^ m->vote.proposal.reign.round;
}

static uint64_t mix_proposer(uint64_t h, const struct proposer *p)
{
    h = mix_ballot(h, p->ballot);
    h = hash_u64(
        p->slot_asked << 48 | p->promise_seq << 32 | p->promised << 16 | p->slot_next, h);
    h = hash_u64(p->reign_first, h);
    for (uint32_t i = 0; i < SERVERS; i++) {
        h = hash_u64(p->reports[i].pages << 8 | p->reports[i].count, h);
    }
    for (uint32_t s = 1; s <= bounds->slots; s++) {
        h = mix_vote(h, &p->reported[s]);
        h = hash_u64(p->slots[s].vote_seq << 8 | p->slots[s].accepted, h);
    }
    return h;
}

static uint64_t mix_log(uint64_t h, const struct server *n)
{
    h = hash_u64(n->log_count << 16 | n->log_durable << 8 | n->log_boot, h);
    for (uint32_t i = 0; i < n->log_count; i++) {
        h = mix_vote(mix_ballot(hash_u64(n->log[i].kind, h), n->log[i].promised),
                     &n->log[i].vote);
        h = hash_u64(n->log[i].chosen, h);
    }
    return h;
}

uint64_t exhaust_hash_server(const struct server *n)
{
    const struct paxos *p = &n->paxos;
    uint64_t h = hash_u64(p->role << 8 | n->campaigned, 3), held = 0;

    h = mix_ballot(hash_u64(p->acceptor.chosen, h), p->acceptor.promised);
    for (uint32_t s = 1; s <= bounds->slots; s++)
        h = mix_vote(h, &p->acceptor.votes[s]);
    if (p->role == PAXOS_PREPARING || paxos_reigns(p)) h = mix_proposer(h, &p->proposer);
    h = mix_ballot(hash_u64(p->learner.leader_chosen, h), p->learner.leader);
    if (p->learner.voted.slot > p->acceptor.chosen)
        h = mix_ballot(hash_u64(p->learner.voted.slot, h), p->learner.voted.ballot);
    if (paxos_reigns(p)) h = hash_u64(p->announce.slot, h);
    for (uint32_t i = 0; i < n->held_count; i++) {
        held += hash_u64(n->held[i].after,
                         exhaust_hash_message(n->held[i].to, &n->held[i].message));
    }
    return hash_u64(held, mix_log(h, n));
}

static struct ballot promise_on_disk(const struct server *n)
{
    return n->log_durable == 0 ? (struct ballot){ 0 } : n->log[n->log_durable - 1].promised;
}

static bool dead_to_follower(const struct server *n, const struct paxos_message *m)
{
    const struct paxos *p = &n->paxos;
    const bool told = ballot_cmp(p->learner.leader, m->ballot) == 0 &&
                      p->learner.leader_chosen >= m->chosen;
    const struct vote *v = acceptor_vote_at(&p->acceptor, m->slot);

    if (ballot_cmp(m->ballot, promise_on_disk(n)) < 0) return true;
    if (may_crash(n)) return false; /* what else it knows, it may forget */
    if (m->kind == PAXOS_HEARTBEAT) return told;
    if (m->kind == PAXOS_PREPARE) return false;
    if (m->kind == PAXOS_VOTED) {
        return told && ballot_cmp(p->learner.voted.ballot, m->ballot) == 0 &&
               p->learner.voted.slot >= m->slot;
    }
    return told && ((v != NULL && ballot_cmp(v->ballot, m->ballot) == 0) ||
                    m->slot <= p->acceptor.chosen);
}

static bool dead_to_proposer(const struct paxos *p, const struct paxos_message *m)
{
    if (ballot_cmp(m->ballot, p->proposer.ballot) != 0) return true;
    if (m->kind == PAXOS_ACCEPTED) {
        return !paxos_reigns(p) || m->slot <= p->acceptor.chosen ||
               nodes_has(p->proposer.slots[m->slot].accepted, m->from);
    }
    return p->role != PAXOS_PREPARING ||
           (m->kind == PAXOS_PROMISE && m->count > 0 &&
            (p->proposer.reports[m->from - 1].pages >> m->index & 1) != 0);
}

/* Whether it has no effect now, nor ever will: promises only rise, roles at a ballot only
 * end, and each candidate has one. */
bool exhaust_is_dead(const struct sent *s)
{
    const struct server *n = &world->servers[s->to - 1];
    const struct paxos_message *m = &s->message;

    if (m->kind == PAXOS_PREPARE || m->kind == PAXOS_ACCEPT || m->kind == PAXOS_HEARTBEAT ||
        m->kind == PAXOS_VOTED) {
        return dead_to_follower(n, m);
    }
    return dead_to_proposer(&n->paxos, m);
}

uint64_t exhaust_hash_world(void)
{
    uint64_t h = world->crashes_left, messages = 0;

    for (uint32_t i = 0; i < world->messages_count; i++) {
        if (!exhaust_is_dead(&world->messages[i])) messages += world->messages[i].hash;
    }
    h = hash_u64(messages, h);
    for (uint32_t i = 0; i < SERVERS; i++)
        h = hash_u64(world->hashes[i], h);
    for (uint32_t s = 1; s <= bounds->slots; s++) {
        for (uint32_t r = 1; r <= ROUNDS_MAX; r++) {
            for (uint32_t b = 1; b <= CANDIDATES; b++) {
                h = hash_u64(world->votes[s][r][b].value ^ world->votes[s][r][b].nodes, h);
            }
        }
    }
    return h | 1;
}
