/* t_paxos_early.c -- early learning (P13) and reads without a round (P14), on one server
 * that is stepped by hand (tests/lib/paxos/paxos_one.h). */
#include "tests/lib/paxos/paxos_one.h"

static const nodes_set ALL = ~(nodes_set) 0;

static void durable_with(nodes_set early)
{
    step((struct paxos_input){ .kind = PAXOS_IN_DURABLE, .seq = seq_last, .early = early });
}

static void voted(uint32_t from, uint64_t round, uint64_t slot, uint32_t configuration)
{
    receive(from, (struct paxos_message){ .kind = PAXOS_VOTED,
                                          .ballot = { round, from },
                                          .slot = slot,
                                          .configuration = configuration });
}

static void peer_reads(uint32_t node)
{
    step((struct paxos_input){ .kind = PAXOS_IN_PEER_READS, .node = node });
}

/* --- the follower --- */

static void a_follower_learns_when_both_votes_are_durable_in_either_order(void)
{
    fresh(THREE);
    accept_from(2, 5, 1, 1);
    voted(2, 5, 1, 1);
    IS(paxos_chosen(p), 0);
    durable();
    IS(paxos_chosen(p), 1);
    accept_from(2, 5, 2, 2);
    durable();
    IS(paxos_chosen(p), 1);
    voted(2, 5, 2, 1);
    IS(paxos_chosen(p), 2);
}

static void an_announcement_may_overtake_its_proposal(void)
{
    fresh(THREE);
    voted(2, 5, 2, 1);
    voted(2, 5, 1, 1);
    accept_from(2, 5, 1, 1);
    accept_from(2, 5, 2, 2);
    accept_from(2, 5, 3, 3);
    durable();
    IS(paxos_chosen(p), 2);
}

static void a_vote_at_another_ballot_is_not_learned(void)
{
    fresh(THREE);
    accept_from(2, 5, 1, 1);
    durable();
    voted(3, 6, 1, 1);
    IS(paxos_chosen(p), 0);
}

static void a_vote_is_not_durable_because_the_one_that_it_replaced_was(void)
{
    fresh(THREE);
    accept_from(2, 5, 1, 1);
    durable();
    accept_from(3, 6, 1, 2);
    voted(3, 6, 1, 1);
    IS(paxos_chosen(p), 0);
    durable();
    IS(paxos_chosen(p), 1);
    OK(out.chosen[0].proposal.batch == batches[2]);
}

static uint64_t learned_among(nodes_set voters, nodes_set learners)
{
    restarted_among((struct members){ 1, voters, learners }, (struct ballot){ 0 }, 0);
    accept_from(2, 5, 1, 1);
    durable();
    voted(2, 5, 1, 1);
    return paxos_chosen(p);
}

static void only_a_quorum_of_two_voters_learns_early(void)
{
    IS(learned_among(0x03, 0), 1);
    IS(learned_among(0x07, 0x18), 1);
    IS(learned_among(0x0f, 0), 0);
    IS(learned_among(0x1f, 0), 0);
    IS(learned_among(0x06, 0x01), 0);
}

static void an_announcement_under_another_configuration_is_ignored(void)
{
    fresh(THREE);
    accept_from(2, 5, 1, 1);
    durable();
    voted(2, 5, 1, 2);
    IS(paxos_chosen(p), 0);
}

/* A later leader got a fourth voter chosen in slot 1, so two votes no longer decide slot 2. */
static void an_announcement_does_not_outlive_its_configuration(void)
{
    struct vote adds_voter = vote_of(1, 6, 3, 3);

    fresh(THREE);
    accept_from(2, 5, 2, 2);
    durable();
    voted(2, 5, 2, 1);
    adds_voter.proposal.members = (struct members){ .number = 2, .voters = 0x0f };
    receive(3, (struct paxos_message){
                   .kind = PAXOS_LEARN, .slot = 1, .chosen = 1, .vote = adds_voter });
    IS(paxos_members(p)->number, 2);
    IS(paxos_chosen(p), 1);
}

/* --- the leader --- */

static void the_leader_announces_durable_votes_to_waiting_followers_only(void)
{
    fresh(THREE);
    become_leading();
    propose(1, 0);
    durable_with(ALL);
    IS(out.sends_count, 0);
    IS(paxos_read_index(p), 0);
    propose(2, node_bit(2));
    const uint64_t second = seq_last;
    propose(3, node_bit(3));
    step((struct paxos_input){ .kind = PAXOS_IN_DURABLE, .seq = second, .early = ALL });
    IS(sent(PAXOS_VOTED)->to, node_bit(2));
    IS(sent(PAXOS_VOTED)->message.slot, 2);
    IS(paxos_read_index(p), 2);
    durable_with(node_bit(2));
    IS(sent(PAXOS_VOTED), NULL);
    IS(paxos_read_index(p), 2);
}

static void a_follower_with_a_watch_waits_for_every_slot(void)
{
    fresh(THREE);
    become_leading();
    receive(3, (struct paxos_message){
                   .kind = PAXOS_HEARTBEAT_OK, .ballot = own(), .yes = true });
    propose(1, 0);
    durable_with(ALL);
    IS(sent(PAXOS_VOTED)->to, node_bit(3));
}

static void a_follower_that_learned_early_is_not_told_again(void)
{
    fresh(THREE);
    become_leading();
    propose(1, node_bit(2) | node_bit(3));
    durable_with(ALL);
    accepted(2, 1);
    IS(paxos_chosen(p), 1);
    IS(sent(PAXOS_HEARTBEAT)->to, node_bit(3));
}

static void a_membership_change_is_not_announced(void)
{
    fresh(THREE);
    become_leading();
    step((struct paxos_input){ .kind = PAXOS_IN_PROPOSE,
                               .batch = batches[0],
                               .members = { .number = 2, .voters = 0x0f },
                               .urgent = THREE });
    durable_with(ALL);
    IS(sent(PAXOS_VOTED), NULL);
}

static void a_reading_follower_is_told_what_its_read_waits_for(void)
{
    fresh(THREE);
    become_leading();
    propose(1, node_bit(2));
    durable_with(ALL);
    peer_reads(3);
    IS(sent(PAXOS_VOTED)->to, node_bit(3));
    peer_reads(3);
    IS(out.sends_count, 0);
    accepted(2, 1);
    IS(sent(PAXOS_HEARTBEAT)->to, node_bit(3));
    propose(2, 0);
    durable_with(ALL);
    accepted(2, 2);
    peer_reads(3);
    IS(sent(PAXOS_HEARTBEAT)->message.chosen, 2);
}

static void only_a_voters_promise_of_this_ballot_confirms_a_read(void)
{
    restarted_among((struct members){ 1, THREE, node_bit(4) }, (struct ballot){ 3, 2 }, 0);
    become_leading();
    OK(paxos_peer_confirms(p, 2, own()));
    OK(!paxos_peer_confirms(p, 4, own()));
    OK(!paxos_peer_confirms(p, 2, (struct ballot){ 0 }));
    OK(!paxos_peer_confirms(p, 2, (struct ballot){ own().round - 1, 1 }));
    OK(!paxos_peer_confirms(p, 2, (struct ballot){ own().round + 1, 3 }));
}

static void the_leaders_sync_can_wait_until_a_follower_has_voted(void)
{
    fresh(THREE);
    become_leading();
    OK(!paxos_awaits_first_vote(p));
    propose(1, node_bit(1));
    propose(2, 0);
    OK(paxos_awaits_first_vote(p));
    accepted(2, 2);
    OK(!paxos_awaits_first_vote(p));
}

static void the_leaders_sync_cannot_wait_if_it_would_be_announced(void)
{
    fresh(THREE);
    become_leading();
    propose(1, node_bit(3));
    propose(2, 0);
    OK(!paxos_awaits_first_vote(p));
    fresh(THREE);
    become_leading();
    receive(3, (struct paxos_message){
                   .kind = PAXOS_HEARTBEAT_OK, .ballot = own(), .yes = true });
    propose(1, 0);
    OK(!paxos_awaits_first_vote(p));
}

static void the_sync_of_a_follower_or_an_only_voter_cannot_wait(void)
{
    fresh(THREE);
    accept_from(2, 5, 1, 1);
    OK(!paxos_awaits_first_vote(p));
    restarted_among((struct members){ 1, node_bit(1), node_bit(2) }, (struct ballot){ 0 },
                    0);
    tick(ELECTION_MAX_MS);
    durable();
    propose(1, 0);
    OK(!paxos_awaits_first_vote(p));
}

int main(void)
{
    rig_begin();
    TEST(a_follower_learns_when_both_votes_are_durable_in_either_order);
    TEST(an_announcement_may_overtake_its_proposal);
    TEST(a_vote_at_another_ballot_is_not_learned);
    TEST(a_vote_is_not_durable_because_the_one_that_it_replaced_was);
    TEST(only_a_quorum_of_two_voters_learns_early);
    TEST(an_announcement_under_another_configuration_is_ignored);
    TEST(an_announcement_does_not_outlive_its_configuration);
    TEST(the_leader_announces_durable_votes_to_waiting_followers_only);
    TEST(a_follower_with_a_watch_waits_for_every_slot);
    TEST(a_follower_that_learned_early_is_not_told_again);
    TEST(a_membership_change_is_not_announced);
    TEST(a_reading_follower_is_told_what_its_read_waits_for);
    TEST(only_a_voters_promise_of_this_ballot_confirms_a_read);
    TEST(the_leaders_sync_can_wait_until_a_follower_has_voted);
    TEST(the_leaders_sync_cannot_wait_if_it_would_be_announced);
    TEST(the_sync_of_a_follower_or_an_only_voter_cannot_wait);
    return rig_end();
}
