#include "core/replica/witness.h"

static void turn_to(struct witness *w, uint64_t incarnation)
{
    if (w->incarnation != incarnation) *w = (struct witness){ .incarnation = incarnation };
}

bool witness_meets(struct witness *w, uint64_t incarnation,
                   const struct witness_claim *claim)
{
    turn_to(w, incarnation);
    if (claim->process == w->known.process) return true; /* it connects again */
    if (claim->boot <= w->known.boot || claim->slot < w->known.slot) return false;
    if (ballot_cmp(claim->promised, w->known.promised) < 0) return false;
    w->known = *claim;
    return true;
}

static void raise(struct witness_claim *known, struct ballot promised, uint64_t slot)
{
    if (ballot_cmp(promised, known->promised) > 0) known->promised = promised;
    if (slot > known->slot) known->slot = slot;
}

/* Only messages that wait for the disk count. */
void witness_hears(struct witness *w, uint64_t incarnation, const struct paxos_message *m)
{
    const bool is_vote = m->kind == PAXOS_ACCEPTED || m->kind == PAXOS_VOTED;

    if (!is_vote && m->kind != PAXOS_PROMISE) return;
    turn_to(w, incarnation);
    raise(&w->known, m->ballot, is_vote ? m->slot : m->vote.slot);
}
