/* exhaust_acts.c -- what can happen in the small cluster, and whether it may. */
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/paxos/members.h"
#include "tests/lib/paxos/exhaust_inside.h"

struct exhaust_world exhaust_world;

enum { EVERYBODY = (1 << SERVERS) - 1 };

static struct paxos_output out;
static struct blob *batches[SERVERS + 1][SLOTS_MAX + 1]; /* by proposer and slot */

/* --- the judge --- */

static void choose(uint64_t slot, uint64_t value, const struct proposal *p)
{
    if (world->chosen[slot] != 0 && world->chosen[slot] != value) {
        exhaust_breach("two values are chosen", slot);
    }
    world->chosen[slot] = value;
    world->canon[slot] = *p;
}

static void vote_is_durable(uint32_t node, const struct vote *v)
{
    struct value *place = &world->votes[v->slot][v->ballot.round][v->ballot.node];
    uint64_t value = exhaust_hash_proposal(&v->proposal);

    if (place->value != 0 && place->value != value) {
        exhaust_breach("two values at one ballot", v->slot);
    }
    place->value = value;
    place->nodes |= node_bit(node);
    if (__builtin_popcount(place->nodes) > SERVERS / 2)
        choose(v->slot, value, &v->proposal);
}

static void durable(struct server *n, uint32_t count)
{
    for (; n->log_durable < count; n->log_durable++) {
        const struct paxos_write *w = &n->log[n->log_durable];

        if (w->kind == PAXOS_WRITE_VOTE) vote_is_durable(n->paxos.config.self, &w->vote);
    }
}

/* A leader can get a read confirmed while some follower has promised no higher ballot. */
static void judge_read_index(const struct paxos *leader)
{
    uint32_t following = 0;
    uint64_t chosen = 0;

    if (leader->role != PAXOS_LEADING) return;
    for (uint32_t i = 0; i < SERVERS; i++) {
        const struct acceptor *a = &world->servers[i].paxos.acceptor;

        following += ballot_cmp(a->promised, leader->proposer.ballot) <= 0;
        if (a->chosen > chosen) chosen = a->chosen;
    }
    if (following > SERVERS / 2 && paxos_read_index(leader) < chosen) {
        exhaust_breach("a read would miss what another server has learned", chosen);
    }
}

/* --- a step, and what it sends --- */

static void network_add(uint32_t to, const struct paxos_message *m)
{
    uint64_t h = exhaust_hash_message(to, m);

    for (uint32_t i = 0; i < world->messages_count; i++) {
        if (world->messages[i].hash == h) return;
    }
    CHECK(world->messages_count < MESSAGES_MAX);
    world->messages[world->messages_count++] = (struct sent){ to, h, *m };
}

/* Requests to learn, would-you rounds and answers to heartbeats choose nothing; refusals
 * only make a candidate give up, which not hearing of it does as well. */
static bool matters(const struct paxos_message *m)
{
    return m->kind == PAXOS_PREPARE || m->kind == PAXOS_PROMISE ||
           m->kind == PAXOS_ACCEPT || m->kind == PAXOS_ACCEPTED ||
           m->kind == PAXOS_HEARTBEAT || m->kind == PAXOS_TOO_OLD || m->kind == PAXOS_VOTED;
}

static void leave(const struct paxos_send *s)
{
    for (uint32_t id = 1; id <= SERVERS; id++) {
        if (nodes_has(s->to, id)) network_add(id, &s->message);
    }
}

static void release(struct server *n)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < n->held_count; i++) {
        if (n->log_boot + n->held[i].after <= n->log_durable) {
            leave(&n->held[i]);
        } else {
            n->held[kept++] = n->held[i];
        }
    }
    n->held_count = kept;
}

/* The same message, held for an earlier write, makes this one needless. */
static void hold(struct server *n, const struct paxos_send *s)
{
    uint64_t h = exhaust_hash_message(s->to, &s->message);

    for (uint32_t i = 0; i < n->held_count; i++) {
        if (exhaust_hash_message(n->held[i].to, &n->held[i].message) == h) return;
    }
    CHECK(n->held_count < HELD_MAX);
    n->held[n->held_count++] = *s;
}

static void take_output(struct server *n)
{
    for (uint32_t i = 0; i < out.writes_count; i++) {
        CHECK(n->log_count < LOG_MAX);
        n->log[n->log_count++] = out.writes[i];
    }
    for (uint32_t i = 0; i < out.sends_count; i++) {
        struct paxos_send s = out.sends[i];

        if (!matters(&s.message)) continue;
        if (bounds->quiet && s.message.kind == PAXOS_HEARTBEAT) continue;
        s.message.from = n->paxos.config.self;
        s.message.round = 0;
        s.message.yes = false;
        hold(n, &s);
    }
    for (uint32_t i = 0; i < out.chosen_count; i++) {
        uint64_t value = exhaust_hash_proposal(&out.chosen[i].proposal);

        if (world->chosen[out.chosen[i].slot] != value) {
            exhaust_breach("a server says chosen of what is not", out.chosen[i].slot);
        }
    }
}

/* Time stands still, so its traces must too; and who leads, as heard, decides nothing that
 * is judged here. */
static void still(struct paxos *p)
{
    p->election.leader = 0;
    p->election.leader_ballot = (struct ballot){ 0 };
    p->election.round_seen = 0;
    p->election.deadline_ms = p->election.resend_ms = UINT64_MAX;
    p->beat_due_ms = UINT64_MAX;
    p->learner.due_ms = UINT64_MAX;
    p->election.rng.state = 1;
}

void exhaust_blobs_refresh(void)
{
    for (uint32_t b = 1; b <= CANDIDATES; b++) {
        for (uint32_t s = 1; s <= SLOTS_MAX; s++)
            atomic_store(&batches[b][s]->refs, REFS_MANY);
    }
}

static void step_once(struct server *n, struct paxos_input *in)
{
    in->now_ms = 1;
    paxos_step(&n->paxos, in, &out);
    take_output(n);
    still(&n->paxos);
    release(n);
    for (uint32_t i = 0; i < CANDIDATES; i++)
        judge_read_index(&world->servers[i].paxos);
    if (paxos_can_advance(&n->paxos)) step_once(n, &(struct paxos_input){ .kind = PAXOS_IN_ADVANCE });
}

static bool sync_all(struct server *n)
{
    if (n->log_durable == n->log_count) return false;
    durable(n, n->log_count);
    step_once(n, &(struct paxos_input){ .kind = PAXOS_IN_DURABLE,
                                        .seq = n->log_durable - n->log_boot,
                                        .early = bounds->early ? EVERYBODY : 0 });
    return true;
}

static void step(struct server *n, struct paxos_input *in)
{
    step_once(n, in);
    while (!may_crash(n) && sync_all(n))
        continue;
}

/* --- actions: false when nothing can happen --- */

static void act_deliver(struct server *n, const struct paxos_message *m)
{
    struct paxos_message copy = *m;

    step(n, &(struct paxos_input){ .kind = PAXOS_IN_MESSAGE, .message = &copy });
}

static bool act_campaign(struct server *n)
{
    struct paxos *p = &n->paxos;
    uint32_t other = p->config.self % SERVERS + 1;

    if (p->config.self > CANDIDATES || n->campaigned || p->role != PAXOS_FOLLOWER)
        return false;
    if (p->config.self == 1 && p->acceptor.promised.round != 0) return false;
    n->campaigned = true;
    p->election.deadline_ms = 0;
    step(n, &(struct paxos_input){ .kind = PAXOS_IN_TICK });

    struct paxos_message yes = {
        .kind = PAXOS_WOULD, .from = other, .round = p->election.nonce, .yes = true
    };

    step(n, &(struct paxos_input){ .kind = PAXOS_IN_MESSAGE, .message = &yes });
    return p->proposer.ballot.round <= ROUNDS_MAX;
}

static bool act_propose(struct server *n)
{
    uint64_t slot;

    if (!paxos_can_propose(&n->paxos)) return false;
    slot = paxos_slot_next(&n->paxos);
    if (slot > bounds->slots) return false;
    step(n, &(struct paxos_input){ .kind = PAXOS_IN_PROPOSE,
                                   .batch = batches[n->paxos.config.self][slot],
                                   .urgent = bounds->early ? EVERYBODY : 0 });
    return true;
}

static bool act_beat(struct server *n)
{
    if (!paxos_reigns(&n->paxos) || n->paxos.acceptor.chosen == 0) return false;
    n->paxos.beat_due_ms = 0;
    step(n, &(struct paxos_input){ .kind = PAXOS_IN_TICK });
    return true;
}

static bool act_learn(struct server *n, const struct server *from)
{
    uint64_t slot = n->paxos.acceptor.chosen + 1;

    if (from->paxos.acceptor.chosen < slot) return false;

    struct paxos_message learn = { .kind = PAXOS_LEARN,
                                   .from = from->paxos.config.self,
                                   .ballot = from->paxos.acceptor.promised,
                                   .slot = slot,
                                   .chosen = from->paxos.acceptor.chosen,
                                   .vote.proposal = world->canon[slot] };

    step(n, &(struct paxos_input){ .kind = PAXOS_IN_MESSAGE, .message = &learn });
    return true;
}

static const struct paxos_config CONFIG = {
    .heartbeat_ms = HEARTBEAT_MS,
    .election_min_ms = ELECTION_MIN_MS,
    .election_max_ms = ELECTION_MAX_MS,
};

static void restart(struct server *n, uint32_t id)
{
    struct paxos_config config = CONFIG;
    struct members members = { 1, node_bit(SERVERS + 1) - 1, 0 };
    struct vote votes[SLOTS_MAX + 1] = { 0 };
    struct ballot promised = { 0 };
    struct run run = { 0 };
    uint64_t chosen = 0;
    struct paxos *fresh;

    for (uint32_t i = 0; i < n->log_count; i++) {
        const struct paxos_write *w = &n->log[i];

        promised = w->promised;
        chosen = w->chosen;
        if (w->kind == PAXOS_WRITE_VOTE) votes[w->vote.slot] = w->vote;
    }
    for (uint64_t s = 1; s <= chosen; s++)
        run_step(&run, &world->canon[s]);
    config.self = id;
    fresh = paxos_new(&config);
    paxos_init(fresh, promised, &run, &members, 1);
    for (uint64_t s = chosen + 1; s <= SLOTS_MAX; s++) {
        if (votes[s].slot != 0) paxos_restore(fresh, &votes[s]);
    }
    n->paxos = *fresh;
    free(fresh); /* its references live on in the copy */
    still(&n->paxos);
    n->log_boot = n->log_count;
    n->held_count = 0;
}

/* Of what was not synced, the first `kept` records are there after all. */
static bool act_crash(struct server *n, uint32_t kept)
{
    if (!may_crash(n) || n->log_durable + kept > n->log_count) return false;
    world->crashes_left--;
    durable(n, n->log_durable + kept);
    n->log_count = n->log_durable;
    restart(n, n->paxos.config.self);
    return true;
}

bool exhaust_act(enum action action, struct server *n, uint32_t which)
{
    switch (action) {
    case DELIVER:
        act_deliver(n, &world->messages[which].message);
        return true;
    case SYNC:
        return which == 0 && sync_all(n);
    case CAMPAIGN:
        return which == 0 && act_campaign(n);
    case PROPOSE:
        return which == 0 && act_propose(n);
    case BEAT:
        return which == 0 && act_beat(n);
    case LEARN:
        return which < SERVERS && act_learn(n, &world->servers[which]);
    case CRASH:
        return act_crash(n, which);
    case ACTIONS:
        break;
    }
    return false;
}

static void batches_make(void)
{
    if (batches[1][1] != NULL) return;
    for (uint32_t b = 1; b <= CANDIDATES; b++) {
        for (uint32_t s = 1; s <= SLOTS_MAX; s++) {
            char text[8] = { (char)('0' + b), (char)('0' + s), 0 };

            batches[b][s] = blob_new(bytes_str(text));
        }
    }
    exhaust_blobs_refresh();
}

void exhaust_begin(void)
{
    batches_make();
    memset(world, 0, sizeof *world);
    world->crashes_left = bounds->victim != 0;
    for (uint32_t i = 0; i < SERVERS; i++)
        restart(&world->servers[i], i + 1);
}
