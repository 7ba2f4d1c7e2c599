#include "core/replica/mirror_leases.h"

#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/replica/internal.h"

void mirror_leases_init(struct replica *r)
{
    holders_init(&r->mirrors.holders, &r->machine, &r->time.now_ms);
    r->mirrors.unknown_ms = r->time.now_ms;
}

void mirror_leases_members_changed(struct replica *r)
{
    r->mirrors.unknown_ms = r->time.now_ms;
    holders_reload(&r->mirrors.holders);
}

struct mirror_holders *replica_mirror_holders(struct replica *r)
{
    return &r->mirrors.holders;
}

void mirror_leases_frame_came(struct replica *r, uint32_t from, const struct frame *f)
{
    struct mirror_leases *m = &r->mirrors;
    const uint32_t subtree = (uint32_t) f->index;

    if (f->kind == FRAME_RECALL_OK) {
        if (ballot_cmp(f->reign, r->reign) != 0) return;
        recalls_acknowledged(r->resolver, from, subtree, f->number, f->last);
        return;
    }
    if (from != f->reign.node) return;
    holders_recall(&m->holders, subtree);
    m->unacknowledged |= subtree_bit(subtree);
    m->recalls[subtree] = (struct received_recall){ .reign = f->reign,
                                                    .number = f->number,
                                                    .received_ms = r->time.now_ms,
                                                    .lease_ms = (uint32_t) f->limit };
}

/* The leader's own clients take the same path as those of its peers. */
static void deliver(struct replica *r, nodes_set to, const struct frame *f)
{
    if ((to & node_bit(r->self)) != 0) mirror_leases_frame_came(r, r->self, f);
    buf_clear(&r->frame);
    frame_encode(&r->frame, f);
    replica_send(r, to & ~node_bit(r->self), 0);
}

static void send_recalls(struct replica *r)
{
    struct recall_message message;

    while (recalls_next_message(r->resolver, r->time.now_ms, RESEND_MS, &message)) {
        deliver(r, message.to,
                &(struct frame){ .kind = FRAME_RECALL,
                                 .reign = r->reign,
                                 .number = message.number,
                                 .index = message.subtree,
                                 .limit = message.lease_ms });
    }
}

static bool may_acknowledge(const struct replica *r, uint32_t subtree, uint64_t at_ms)
{
    const struct mirror_leases *m = &r->mirrors;

    if (at_ms < m->unknown_ms + m->recalls[subtree].lease_ms) return false;
    return holders_are_gone(&m->holders, subtree, at_ms);
}

static void send_acknowledgements(struct replica *r)
{
    struct mirror_leases *m = &r->mirrors;

    for (uint64_t mask = m->unacknowledged; mask != 0;) {
        const uint32_t i = subtree_take(&mask);
        const struct received_recall *recall = &m->recalls[i];

        if (may_acknowledge(r, i, r->time.now_ms)) {
            const bool timed_out = !may_acknowledge(r, i, recall->received_ms);

            deliver(r, node_bit(recall->reign.node),
                    &(struct frame){ .kind = FRAME_RECALL_OK,
                                     .reign = recall->reign,
                                     .number = recall->number,
                                     .index = i,
                                     .last = timed_out });
        } else if (r->time.now_ms < recall->received_ms + recall->lease_ms) {
            continue; /* after that, the leader's deadline has passed too */
        }
        m->unacknowledged &= ~subtree_bit(i);
    }
}

void mirror_leases_turn(struct replica *r)
{
    send_recalls(r);
    send_acknowledgements(r);
    recalls_finish(r->resolver, r->time.now_ms);
}
