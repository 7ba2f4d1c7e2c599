#include "core/replica/links.h"

#include "core/paxos/members.h"
#include "core/paxos/nodes.h"
#include "core/replica/internal.h"

/* The driver's clock and the replica's clock are rounded separately. */
enum { ROUNDING_MS = 2 };

struct link_delay links_delay(const struct replica *r, uint32_t node)
{
    if (r->io.link_delay == NULL) return (struct link_delay){ 0 };
    return r->io.link_delay(r->io.ctx, node);
}

bool links_in_flight(const struct replica *r, uint32_t node, uint64_t sent_ms)
{
    const struct link_delay delay = links_delay(r, node);
    const uint64_t age_ms = r->time.now_ms - sent_ms;

    if (age_ms < delay.rtt_ms) return true;
    return delay.backlog_ms > 0 && age_ms <= (uint64_t) delay.backlog_ms + ROUNDING_MS;
}

uint32_t links_rtt_ms_max(const struct replica *r)
{
    uint32_t rtt_ms = 0;

    for (uint32_t i = 0; i < NODES_MAX; i++) {
        if (r->links.delays[i].rtt_ms > rtt_ms) rtt_ms = r->links.delays[i].rtt_ms;
    }
    return rtt_ms;
}

nodes_set links_congested(const struct replica *r)
{
    return r->io.congested == NULL ? 0 : r->io.congested(r->io.ctx);
}

nodes_set links_backed_up(const struct replica *r)
{
    enum { BACKLOG_MS_MAX = 200 };
    nodes_set slow = 0;

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        const struct link_delay *d = &r->links.delays[id - 1];

        if (d->backlog_ms > BACKLOG_MS_MAX + 4 * d->rtt_ms) slow |= node_bit(id);
    }
    return slow;
}

void links_before_step(struct replica *r, struct paxos_input *in)
{
    if (in->kind == PAXOS_IN_DURABLE) r->links.durable = in->seq;
    if (in->kind != PAXOS_IN_TICK) return;
    const nodes_set others = members_all(paxos_members(r->paxos)) & ~node_bit(r->self);

    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        r->links.delays[id - 1] =
            nodes_has(others, id) ? links_delay(r, id) : (struct link_delay){ 0 };
    }
    in->delays = r->links.delays;
}

static bool report_in_flight(const struct replica *r, struct ballot ballot)
{
    const struct vote_report *report = &r->links.report;
    const struct link_delay delay = links_delay(r, ballot.node);

    if (ballot_cmp(report->ballot, ballot) != 0) return false;
    return report->after > r->links.durable || delay.backlog_ms > 0 ||
           r->time.now_ms - report->sent_ms < delay.rtt_ms;
}

static void begin_part(struct replica *r, const struct paxos_send *s)
{
    struct vote_report *report = &r->links.report;
    const struct ballot ballot = s->message.ballot;
    const bool goes_on =
        ballot_cmp(report->ballot, ballot) == 0 && report->next < s->message.count;

    report->bytes_left = 0;
    if (report_in_flight(r, ballot)) return;
    *report = (struct vote_report){ .ballot = ballot,
                                    .sent_ms = r->time.now_ms,
                                    .after = s->after,
                                    .next = goes_on ? report->next : 0,
                                    .bytes_left = REPORT_PART_BYTES };
}

bool links_omits(struct replica *r, const struct paxos_send *s)
{
    const struct paxos_message *m = &s->message;
    struct vote_report *report = &r->links.report;

    if (m->kind != PAXOS_PROMISE || m->count == 0) return false;
    if (m->index == 0) begin_part(r, s);
    if (report->bytes_left == 0 || m->index != report->next) return true;
    const size_t bytes = blob_bytes(m->vote.proposal.batch).len;

    report->next++;
    report->bytes_left -= bytes < report->bytes_left ? bytes : report->bytes_left;
    return false;
}

/* A minority of slow links does not hold back the others. */
bool links_hold_requests(const struct replica *r)
{
    const nodes_set congested = links_congested(r);

    if (!paxos_can_propose(r->paxos)) return true;
    if (congested == 0) return false;
    if (nodes_has(congested, r->self)) return true;
    return !nodes_quorum(paxos_quorum_heard(r->paxos) & ~congested,
                         paxos_members(r->paxos)->voters);
}
