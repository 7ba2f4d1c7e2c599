#include "core/replica/catch_up.h"

#include "core/paxos/nodes.h"
#include "core/replica/internal.h"

static void send_learn(struct replica *r, uint32_t to, uint64_t slot,
                       const struct proposal *p, bool last)
{
    struct ballot ballot = paxos_promised(r->paxos);
    struct frame f = { .kind = FRAME_PAXOS };

    /* A message needs a ballot, but a chosen slot does not depend on it. */
    if (ballot.round == 0) ballot = (struct ballot){ 1, r->self };
    f.paxos = (struct paxos_message){ .kind = PAXOS_LEARN,
                                      .ballot = ballot,
                                      .slot = slot,
                                      .chosen = paxos_chosen(r->paxos),
                                      .yes = last,
                                      .vote = { .proposal = *p } };
    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, node_bit(to), 0);
}

/* A server whose disk is full may discard everything that it is sent. */
static bool can_stream(const struct replica *r, uint32_t node)
{
    return links_delay(r, node).is_paced && r->full.until_ms[node - 1] <= r->time.now_ms;
}

/* A server that was more than a window behind has missed the ACCEPTs of the open slots. Its
 * series must include them, or under load it would always have to request another series.
 */
static uint64_t stream_last_slot(const struct replica *r, const struct learn_series *s)
{
    const uint64_t slot_next = paxos_slot_next(r->paxos);

    return slot_next > s->first + WINDOW_MAX ? slot_next - 1 : paxos_chosen(r->paxos);
}

static void offer_snapshot(struct replica *r, uint32_t node)
{
    struct learn_series *s = &r->catch_up.to[node - 1];

    s->offered_at = paxos_ballot(r->paxos);
    s->chosen_at_offer = paxos_peer_chosen(r->paxos, node);
    r->catch_up.offered |= node_bit(node);
    if (nodes_has(full_nodes(r), node)) snapshots_renew(&r->snapshots, r->time.now_ms);
    install_offer(r, node, s->first);
}

static void send_some(struct replica *r, uint32_t node)
{
    struct learn_series *s = &r->catch_up.to[node - 1];
    const uint64_t chosen = paxos_chosen(r->paxos), slot_end = s->next + WINDOW_MAX;
    const bool streams = can_stream(r, node);
    size_t bytes = 0;
    struct proposal p;

    for (bool more = true; more && s->next <= chosen; s->next++) {
        if (r->io.read_log(r->io.ctx, s->next, &p) != 0) {
            r->catch_up.active &= ~node_bit(node);
            if (s->next == s->first) offer_snapshot(r, node);
            return;
        }
        bytes += blob_bytes(p.batch).len;
        more = bytes < LEARN_BYTES_MAX && s->next + 1 < slot_end;
        if (!streams && (!more || s->next == chosen)) s->last = s->next;
        if (s->last == 0 && s->next == chosen) s->last = stream_last_slot(r, s);
        send_learn(r, node, s->next, &p, s->next == s->last);
        blob_unref(p.batch);
        s->sent_ms = r->time.now_ms;
        if (s->next != s->last) continue;
        r->catch_up.active &= ~node_bit(node);
        more = false;
    }
}

void catch_up_request(struct replica *r, uint32_t node, uint64_t slot_first)
{
    struct learn_series *s = &r->catch_up.to[node - 1];
    const bool was_sent = slot_first >= s->first && slot_first < s->next;

    if (was_sent && links_in_flight(r, node, s->sent_ms)) return;
    *s = (struct learn_series){ .first = slot_first, .next = slot_first };
    r->catch_up.active |= node_bit(node);
    r->catch_up.offered &= ~node_bit(node);
    send_some(r, node);
}

void catch_up_peer_down(struct replica *r, uint32_t node)
{
    r->catch_up.active &= ~node_bit(node);
    r->catch_up.offered &= ~node_bit(node);
    r->catch_up.to[node - 1] = (struct learn_series){ 0 };
}

/* The servers whose series can continue now. */
static nodes_set ready(const struct replica *r)
{
    nodes_set set = r->catch_up.active;

    if (set == 0) return 0;
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if (r->catch_up.to[id - 1].next > paxos_chosen(r->paxos)) set &= ~node_bit(id);
    }
    return set & ~links_congested(r);
}

void catch_up_turn(struct replica *r)
{
    for (nodes_set set = ready(r); set != 0; set &= set - 1)
        send_some(r, (uint32_t) __builtin_ctz(set) + 1);
}

bool catch_up_again(const struct replica *r)
{
    return ready(r) != 0;
}

/* Only the leader of the term that made the offer sees the server's chosen prefix advance. */
static bool awaits_snapshot(const struct replica *r, uint32_t node)
{
    const struct learn_series *s = &r->catch_up.to[node - 1];
    const uint64_t chosen = paxos_peer_chosen(r->paxos, node);

    return paxos_role(r->paxos) == PAXOS_LEADING &&
           ballot_cmp(s->offered_at, paxos_ballot(r->paxos)) == 0 &&
           (chosen < s->first || chosen == s->chosen_at_offer);
}

/* A request can arrive after its sender has caught up by other means. If that server's vote
 * is needed, its prefix cannot advance without an ACCEPT, so the series alone must not decide. */
static uint64_t first_missing(const struct replica *r, uint32_t node)
{
    const uint64_t reported = paxos_peer_chosen(r->paxos, node) + 1;
    const uint64_t next = r->catch_up.to[node - 1].next;

    return reported > next ? reported : next;
}

nodes_set catch_up_too_far_behind(const struct replica *r, uint64_t slot)
{
    nodes_set behind = 0;

    for (nodes_set set = r->catch_up.active | r->catch_up.offered; set != 0;
         set &= set - 1) {
        const uint32_t id = (uint32_t) __builtin_ctz(set) + 1;

        if (nodes_has(r->catch_up.offered, id) && !awaits_snapshot(r, id)) continue;
        if (slot >= first_missing(r, id) + WINDOW_MAX) behind |= node_bit(id);
    }
    return behind;
}
