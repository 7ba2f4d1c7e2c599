/* t_witness.c -- who has forgotten what it told others is found out; who has not, never. */
#include "core/replica/witness.h"
#include "tests/lib/tap.h"

enum { INCARNATION = 9 };

static struct witness witness;

/* The second start of a server that had promised (3, 1) and voted up to slot 20. */
static const struct witness_claim second = { 100, 2, { 3, 1 }, 20 };

static bool meets(struct witness_claim claim)
{
    return witness_meets(&witness, INCARNATION, &claim);
}

static void begin(void)
{
    witness = (struct witness){ 0 };
    OK(meets(second));
}

static void hears(enum paxos_message_kind kind, uint64_t round, uint64_t slot)
{
    const struct paxos_message m = { .kind = kind, .ballot = { round, 1 }, .slot = slot };

    witness_hears(&witness, INCARNATION, &m);
}

static void who_connects_again_is_let_in(void)
{
    begin();
    hears(PAXOS_ACCEPTED, 5, 40);
    OK(meets(second));
}

static void who_starts_again_with_all_that_it_told_is_let_in(void)
{
    begin();
    hears(PAXOS_ACCEPTED, 5, 40);
    OK(meets((struct witness_claim){ 101, 3, { 5, 1 }, 40 }));
}

static void a_lost_vote_is_noticed(void)
{
    begin();
    hears(PAXOS_ACCEPTED, 3, 21);
    OK(!meets((struct witness_claim){ 101, 3, { 3, 1 }, 20 }));
}

static void a_lost_promise_is_noticed(void)
{
    begin();
    hears(PAXOS_PROMISE, 4, 21);
    OK(!meets((struct witness_claim){ 101, 3, { 3, 1 }, 20 }));
}

/* Copied while the server was down, and put back after its next start. */
static void a_start_that_was_counted_before_is_noticed(void)
{
    begin();
    OK(!meets((struct witness_claim){ 101, 2, { 3, 1 }, 20 }));
}

static void who_was_refused_is_refused_again(void)
{
    begin();
    hears(PAXOS_ACCEPTED, 3, 30);
    for (uint64_t boot = 3; boot < 6; boot++)
        OK(!meets((struct witness_claim){ 100 + boot, boot, { 3, 1 }, 20 }));
}

/* What is told before it is on disk proves nothing. */
static void an_answer_to_a_heartbeat_is_no_promise(void)
{
    begin();
    hears(PAXOS_HEARTBEAT_OK, 8, 0);
    OK(meets((struct witness_claim){ 101, 3, { 3, 1 }, 20 }));
}

static void another_incarnation_has_told_nothing(void)
{
    const struct witness_claim first = { 101, 1, { 0, 0 }, 0 };

    begin();
    OK(witness_meets(&witness, INCARNATION + 1, &first));
}

int main(void)
{
    TEST(who_connects_again_is_let_in);
    TEST(who_starts_again_with_all_that_it_told_is_let_in);
    TEST(a_lost_vote_is_noticed);
    TEST(a_lost_promise_is_noticed);
    TEST(a_start_that_was_counted_before_is_noticed);
    TEST(who_was_refused_is_refused_again);
    TEST(an_answer_to_a_heartbeat_is_no_promise);
    TEST(another_incarnation_has_told_nothing);
    return tap_done();
}
