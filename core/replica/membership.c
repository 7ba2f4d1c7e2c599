/* membership.c -- who belongs: the roster in force here, changes of it, strangers.
 *
 * A change is next when it heads one of the queues of requests, when a joining member has
 * caught up, or when a member was found at another address. Then nothing else is resolved; what is under way is decided, the change is
 * proposed alone, and when it is chosen Paxos begins a new reign, to which everything that
 * waits goes by itself (README.md). */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/request.h"
#include "core/paxos/members.h"
#include "core/paxos/nodes.h"
#include "core/replica/internal.h"
#include "core/replica/address_change.h"

enum {
    /* The length of a promotion round, without the network round trip. */
    SEAT_MS = 4 * HEARTBEAT_MS,
    /* A reign this young has not heard from all that are well. */
    HEARD_MS = ELECTION_MAX_MS,
};

static bool reign_is_young(const struct replica *r)
{
    return r->time.now_ms - r->membership.reign_ms < HEARD_MS;
}

/* --- the roster in force --- */

void membership_init(struct replica *r)
{
    r->membership.roster = r->config.founders;
}

/* Who joins and learns of the past meets its own id there, as that of a predecessor. */
void membership_tell_paxos(struct replica *r)
{
    const struct member *self = roster_find(&r->membership.roster, r->self);

    if (r->membership.removed) return;
    paxos_alien(r->paxos, self != NULL && self->incarnation != r->config.incarnation);
}

void replica_found(struct replica *r, const struct roster *founders, uint64_t founding)
{
    r->config.founding = founding;
    if (r->membership.stated || founders->number == 0) return;
    r->config.founders = *founders;
    membership_init(r);
    membership_tell_paxos(r);
}

int membership_load(struct replica *r)
{
    struct roster roster;
    int code = machine_roster(&r->machine, &roster);

    if (code != 0 || roster.number == 0) return code;
    r->membership.roster = roster;
    r->membership.stated = true;
    return 0;
}

static bool belongs(const struct replica *r)
{
    return roster_knows(&r->membership.roster, r->self, r->config.incarnation);
}

void membership_follow(struct replica *r)
{
    const bool before = belongs(r), stated = r->membership.stated;

    mirror_leases_members_changed(r);
    if (membership_load(r) != 0) {
        replica_stop(r, machine_slot(&r->machine),
                     "the list of cluster members in the state database is damaged");
        return;
    }
    membership_tell_paxos(r);
    r->io.members(r->io.ctx);
    if (!before || belongs(r)) return;
    r->membership.removed = true;
    /* Who only believed that it founded this cluster never was a member. */
    if (stated) paxos_leave(r->paxos);
    r->stopped = !stated;
    r->io.removed(r->io.ctx);
}

void replica_leave(struct replica *r)
{
    CHECK(!belongs(r) && !r->membership.removed);
    r->membership.removed = true;
    paxos_leave(r->paxos);
}

void replica_superseded(struct replica *r)
{
    if (r->stopped) return;
    paxos_alien(r->paxos, true);
    writes_abandon(r);
    reads_abandon(r);
    r->stopped = true;
}

void replica_let_go(struct replica *r, uint32_t node)
{
    paxos_let_go(r->paxos, node);
}

bool replica_refused(struct replica *r, struct replica_time time, uint32_t node)
{
    struct membership *m = &r->membership;
    const nodes_set others = roster_sets(&m->roster).voters & ~node_bit(r->self);

    if (m->refused_by == 0) m->refused_ms = time.now_ms;
    m->refused_by |= node_bit(node);
    if (!belongs(r) || others == 0) return true;
    return nodes_quorum(m->refused_by, others) || time.now_ms - m->refused_ms >= LEAVE_MS_MAX;
}

void membership_applied(struct replica *r, const struct proposal *p, bool counted)
{
    if (counted && (p->members.number != 0 || !r->membership.stated)) membership_follow(r);
}

const struct roster *replica_roster(const struct replica *r)
{
    return &r->membership.roster;
}

uint64_t replica_member_chosen(const struct replica *r, uint32_t id)
{
    return paxos_peer_chosen(r->paxos, id);
}

/* A wiped server that came back with its old id must not be taken for its predecessor, who
 * may have promised and voted what this one knows nothing of. */
bool membership_is_stranger(const struct replica *r, struct replica_peer peer)
{
    return !roster_knows(&r->membership.roster, peer.id, peer.incarnation);
}

/* --- joining members that have caught up --- */

/* A member has caught up if, by the end of a round, it reaches the position that the leader had
 * at the start of the round. The leader's current position would not do: a member reports only
 * once per heartbeat, and a busy leader chooses many windows of slots in that time. */
static bool has_caught_up(struct replica *r, uint32_t id, struct promotion_round *round)
{
    if (round->start_ms != 0) {
        if (r->time.now_ms - round->start_ms < SEAT_MS + links_rtt_ms_max(r)) return false;
        if (paxos_peer_chosen(r->paxos, id) + WINDOW_MAX >= round->target) return true;
    }
    *round = (struct promotion_round){ r->time.now_ms, paxos_chosen(r->paxos) };
    return false;
}

void membership_tick(struct replica *r)
{
    struct membership *m = &r->membership;

    if (m->has_resting && !reign_is_young(r)) {
        m->has_resting = false;
        flows_resume(&r->writes.queue);
    }
    for (uint32_t i = 0; i < m->roster.count && m->seat.id == 0; i++) {
        const struct member *one = &m->roster.at[i];
        struct promotion_round *round = &m->rounds[one->id - 1];

        if (one->kind != MEMBER_JOINING || one->incarnation == 0 ||
            !nodes_has(paxos_heard(r->paxos), one->id)) {
            round->start_ms = 0;
        } else if (has_caught_up(r, one->id, round)) {
            round->start_ms = 0;
            m->seat = (struct replica_peer){ one->id, one->incarnation };
        }
    }
}

/* --- changes --- */

void membership_reign_begun(struct replica *r)
{
    r->membership.reign_ms = r->time.now_ms;
}

void membership_reign_ended(struct replica *r)
{
    struct membership *m = &r->membership;

    m->changing = false;
    m->seat = m->moved = (struct replica_peer){ 0 };
    memset(m->rounds, 0, sizeof m->rounds);
}

void replica_address_changed(struct replica *r, struct replica_peer peer, const char *address,
                   const char *client)
{
    struct membership *m = &r->membership;

    CHECK(strlen(address) <= MEMBER_ADDRESS_MAX && strlen(client) <= MEMBER_ADDRESS_MAX);
    if (r->reign.round == 0 || m->changing || m->moved.id != 0) return;
    m->moved = peer;
    strcpy(m->moved_peer, address);
    strcpy(m->moved_client, client);
}

bool membership_is_next(const struct replica *r)
{
    struct resolver_request q;

    return r->membership.changing || r->membership.seat.id != 0 || r->membership.moved.id != 0 ||
           writes_member_next(r, &q);
}

/* The other servers' changes go first. If each had been asked to leave, each new leader would
 * otherwise meet its own request first, and hand over again. */
static bool must_rest(const struct replica *r, const struct resolver_request *q)
{
    struct roster after = r->membership.roster;
    struct request request;
    uint32_t id;

    return reign_is_young(r) && request_decode(q->request, &request) == 0 &&
           roster_change(&after, &request.member, &id) == 0 &&
           !nodes_has(roster_sets(&after).voters, r->self);
}

/* False: not yet. A request that will be refused, or changes nothing, may go at once. */
static bool may_go(struct replica *r, const struct member_ask *ask)
{
    struct roster after = r->membership.roster;
    struct members sets;
    uint32_t id;

    if (roster_change(&after, ask, &id) != 0) return true;
    sets = roster_sets(&after);
    if (!nodes_has(sets.voters, r->self)) {
        /* A legal no: there is nobody to hand over to now. */
        (void)replica_transfer(r, r->time, 0);
        return false;
    }
    /* Of those who were heard one may have fallen silent since, ELECTION_MAX_MS ago at most.
     * Then the voters that are left may be short of a quorum, as they would be had he fallen
     * just after the change: no look can be later than that. So this guards against what an
     * operator overlooks, a server that is down for longer, and no safety rests on it. */
    if (nodes_quorum(paxos_heard(r->paxos), sets.voters)) return true;
    return !reign_is_young(r);
}

static void seat_request(const struct replica *r, struct buf *out)
{
    const struct request q = { .kind = REQUEST_MEMBER,
                               .by = PRINCIPAL_ADMIN, /* nobody asks: the cluster does by itself */
                               .member = { .action = MEMBER_SEAT,
                                           .id = r->membership.seat.id,
                                           .incarnation = r->membership.seat.incarnation } };

    request_encode(out, &q);
}

static void move_request(const struct replica *r, struct buf *out)
{
    const struct membership *m = &r->membership;
    const struct request q = { .kind = REQUEST_MEMBER,
                               .by = PRINCIPAL_ADMIN, /* nobody asks: the cluster does by itself */
                               .member = { .action = MEMBER_SEAT,
                                           .id = m->moved.id,
                                           .incarnation = m->moved.incarnation,
                                           .peer = bytes_str(m->moved_peer),
                                           .client = bytes_str(m->moved_client) } };

    request_encode(out, &q);
}

static void change(struct replica *r, const struct resolver_request *q)
{
    const struct resolver_time now = { r->time.now_ms, r->time.wall_ms };
    struct members members;

    resolver_change(r->resolver, q, now, paxos_heard(r->paxos), &members);
    r->membership.changing = members.number != 0;
    replica_propose(r, &members);
}

/* The next request; false when there is none that may go now. */
static bool take(struct replica *r, const struct resolver_request *q)
{
    struct request request;

    if (request_decode(q->request, &request) == 0 && !may_go(r, &request.member)) {
        return false;
    }
    change(r, q);
    return true;
}

/* What the leader asks by itself. */
static bool take_own(struct replica *r, struct replica_peer *about,
                     void (*encode)(const struct replica *r, struct buf *out))
{
    struct buf bytes = { 0 };
    struct resolver_request q = { .origin = 0 }; /* nobody waits for an answer */
    bool taken;

    if (about->id == 0) return false;
    encode(r, &bytes);
    q.request = buf_bytes(&bytes);
    taken = take(r, &q);
    buf_fini(&bytes);
    if (taken) *about = (struct replica_peer){ 0 };
    return taken;
}

bool membership_turn(struct replica *r)
{
    struct resolver_request q;

    if (r->membership.changing || r->full.self) return false;
    if (resolver_has_batch(r->resolver) || !paxos_can_change(r->paxos)) return false;
    if (!writes_member_next(r, &q)) {
        return take_own(r, &r->membership.moved, move_request) ||
               take_own(r, &r->membership.seat, seat_request);
    }
    if (must_rest(r, &q)) {
        r->membership.has_resting = true;
        writes_member_put_off(r);
        return true;
    }
    if (!take(r, &q)) return false;
    writes_member_taken(r);
    return true;
}

void membership_check(const struct replica *r)
{
    const struct members sets = roster_sets(&r->membership.roster);
    const struct members *known = paxos_members(r->paxos);

    CHECK(IMPLIES(r->membership.changing, r->reign.round != 0));
    if (r->stopped || known->number == 0) return;
    CHECK(sets.number == known->number && sets.voters == known->voters &&
          sets.learners == known->learners);
}
