/* quarantine_sync.c -- shares the entries of core/machine/quarantine.h between servers.
 *
 * They travel outside the log, because a crashing leader cannot commit anything. Only the
 * leader's entries decide the outcome of a write, so replicas need not agree on them. */
#include "core/replica/internal.h"

/* Earlier releases would close the connection on a frame that they do not know. */
static void send_entry(struct replica *r, nodes_set to, uint64_t fingerprint,
                       uint64_t left_ms)
{
    const struct frame f = { .kind = FRAME_QUARANTINE,
                             .sum = fingerprint,
                             .limit = left_ms };

    buf_clear(&r->frame);
    frame_encode(&r->frame, &f);
    replica_send(r, to & ~node_bit(r->self), 0);
}

struct quarantine *replica_quarantine(struct replica *r)
{
    return &r->quarantine;
}

void replica_quarantine_add(struct replica *r, uint64_t fingerprint, uint64_t left_ms)
{
    const struct members *m = paxos_members(r->paxos);

    quarantine_add(&r->quarantine, fingerprint, r->time.now_ms + left_ms);
    send_entry(r, m->voters | m->learners, fingerprint, left_ms);
}

void quarantine_frame_came(struct replica *r, const struct frame *f)
{
    quarantine_add(&r->quarantine, f->sum, r->time.now_ms + f->limit);
}

void quarantine_peer_up(struct replica *r, uint32_t node)
{
    quarantine_expire(&r->quarantine, r->time.now_ms);
    for (uint32_t i = 0; i < r->quarantine.count; i++) {
        const struct quarantined *e = &r->quarantine.entries[i];

        send_entry(r, node_bit(node), e->fingerprint, e->until_ms - r->time.now_ms);
    }
}
