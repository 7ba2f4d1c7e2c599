/* t_replica_catch_up.c -- a replica that missed something gets it, from logs or as a
 * snapshot, one rule a test.
 *
 * Method: the rig of tests/lib/replica/replica_rig.h. Server 1 leads. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/lib/replica/replica_one.h"

/* --- catch-up --- */

/* The LEARNs that lie there: so many, and only the last one says that it is the last. */
static void one_answer_lies_there(uint32_t learns)
{
    uint32_t seen = 0;

    for (uint32_t i = 0; i < t->frames_count; i++) {
        struct frame f;

        if (t->frames[i].kind != LEARN) continue;
        CHECK(frame_decode(buf_bytes(&t->frames[i].bytes), &f) == 0);
        IS(f.paxos.yes, ++seen == learns);
        blob_unref(f.paxos.vote.proposal.batch);
    }
    IS(seen, learns);
}

static void a_catch_up_answer_is_bounded_in_slots_and_says_its_end(void)
{
    begin(3);
    t->cut = node_bit(3);
    for (uint32_t i = 0; i < 2 * WINDOW_MAX + 5; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    hold(1, LEARN);
    t->cut = 0;
    trio_pass(t, TICK_MS); /* it hears what is chosen */
    one_answer_lies_there(WINDOW_MAX);
    release(); /* the end of one answer asks for the next: no time has to pass */
    IS(trio_marks(t, 3), 2 * WINDOW_MAX + 5);
    all_agree();
    end();
}

static void a_follower_knows_how_long_it_has_lagged(void)
{
    begin(3);
    trio_pass(t, 1000);
    IS(replica_lag_ms(trio_replica(t, 3)), 0);
    t->cut = node_bit(3);
    trio_mark(t, 1);
    trio_settle(t);
    hold(1, LEARN);
    t->cut = 0;
    trio_pass(t, 500);
    OK(replica_lag_ms(trio_replica(t, 3)) >= 400 && replica_lag_ms(trio_replica(t, 3)) <= 600);
    IS(replica_lag_ms(trio_replica(t, 2)), 0);
    release();
    IS(replica_lag_ms(trio_replica(t, 3)), 0);
    end();
}

static void a_catch_up_answer_is_bounded_in_bytes(void)
{
    enum { SIZE = LEARN_BYTES_MAX / 2 };
    uint8_t *big = mem_zalloc(SIZE);

    begin(3);
    t->cut = node_bit(3);
    trio_write(t, 1, "/a", bytes_of(big, SIZE));
    trio_write(t, 1, "/b", bytes_of(big, SIZE));
    trio_write(t, 1, "/c", bytes_of(big, SIZE));
    hold(1, LEARN);
    t->cut = 0;
    trio_pass(t, TICK_MS); /* it hears what is chosen */
    one_answer_lies_there(2);
    release();
    OK(trio_exists(t, 3, "/c"));
    free(big);
    end();
}

static void the_slots_behind_a_filled_gap_are_applied_one_in_each_turn(void)
{
    enum { BEHIND = WINDOW_MAX / 2 };

    begin(3);
    t->cut = node_bit(3);
    trio_mark(t, 1);
    trio_settle(t);
    t->cut = 0;
    hold(1, LEARN);
    for (uint32_t i = 0; i < BEHIND; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    trio_pass(t, TICK_MS);
    OK(trio_deliver(t, 1, 3, LEARN));
    IS(trio_marks(t, 3), 1);
    for (uint32_t i = 0; i < BEHIND && replica_again(trio_replica(t, 3)); i++) {
        trio_turn(t, 3);
        IS(trio_marks(t, 3), 2 + i);
    }
    IS(trio_marks(t, 3), 1 + BEHIND);
    OK(!replica_again(trio_replica(t, 3)));
    end();
}

/* --- snapshots --- */

/* The third replica lacks slots that no log has any more. */
static void leave_behind(void)
{
    t->cut = node_bit(3);
    trio_write(t, 1, "/a", BYTES_LIT("a"));
    trio_write(t, 1, "/b", BYTES_LIT("b"));
    t->nodes[0].trimmed = t->nodes[1].trimmed = trio_status(t, 1).chosen;
    t->cut = 0;
}

static void a_slot_that_the_log_no_longer_has_comes_as_a_snapshot(void)
{
    begin(3);
    leave_behind();
    trio_pass(t, 2000);
    IS(t->sent[LEARN], 0);
    IS(t->nodes[2].store.installs, 1);
    OK(trio_exists(t, 3, "/a"));
    all_agree();
    trio_write(t, 3, "/c", BYTES_LIT("c"));
    trio_pass(t, HEARTBEAT_MS);
    all_agree();
    end();
}

/* Both may be in what the snapshot holds, where nobody meets the answer: sent once more,
 * they could take effect twice. */
static void what_was_asked_before_a_snapshot_is_never_sent_again(void)
{
    uint64_t write, read, marks;

    begin(3);
    trio_mark(t, 3);
    trio_settle(t);
    write = trio_mark(t, 3);
    read = trio_read(t, 3, 0);
    trio_turn(t, 3);
    trio_deliver(t, 3, 1, FRAME_FORWARD); /* the leader takes it; its answer is cut off */
    trio_deliver(t, 3, 1, FRAME_READ_ASK);
    leave_behind();
    trio_pass(t, 2000);
    IS(t->nodes[2].store.installs, 1);
    IS(t->answers[write].code, ERR_CLOSED);
    IS(t->answers[read].code, ERR_CLOSED);
    marks = trio_marks(t, 1);
    trio_lead(t, 2); /* in another reign requests are sent afresh */
    trio_pass(t, 2000);
    IS(trio_marks(t, 1), marks);
    all_agree();
    end();
}

/* The leader never got the first one, and must not wait for its number. */
static void what_is_asked_after_a_snapshot_goes_to_the_same_reign(void)
{
    uint64_t lost, next;
    struct ballot reign;

    begin(3);
    trio_mark(t, 3);
    trio_settle(t);
    reign = trio_status(t, 1).ballot;
    lost = trio_mark(t, 3);
    trio_turn(t, 3);
    leave_behind(); /* with what was on its way */
    trio_pass(t, 2000);
    IS(t->nodes[2].store.installs, 1);
    IS(t->answers[lost].code, ERR_CLOSED);
    next = trio_mark(t, 3);
    trio_pass(t, 2000);
    IS(t->answers[next].count, 1);
    IS(ballot_cmp(trio_status(t, 1).ballot, reign), 0);
    end();
}

static void a_replica_that_restarts_after_a_snapshot_goes_on_from_there(void)
{
    begin(3);
    leave_behind();
    trio_pass(t, 2000);
    IS(t->nodes[2].store.installs, 1);
    trio_crash(t, 3);
    OK(trio_restart(t, 3));
    trio_write(t, 2, "/c", BYTES_LIT("c"));
    trio_pass(t, 1000);
    OK(trio_exists(t, 3, "/c"));
    IS(t->nodes[2].store.installs, 1);
    end();
}

/* The state is there first, the record second. */
static void a_crash_between_the_state_and_its_record_costs_nothing(void)
{
    uint64_t chosen;

    begin(3);
    chosen = trio_status(t, 3).chosen;
    leave_behind();
    trio_pass(t, 2000);
    trio_crash(t, 3);
    t->nodes[2].chosen = chosen; /* as the log had it before */
    OK(trio_restart(t, 3));
    IS(trio_status(t, 3).chosen, trio_status(t, 1).chosen);
    trio_write(t, 2, "/c", BYTES_LIT("c"));
    trio_pass(t, 1000);
    OK(trio_exists(t, 3, "/c"));
    end();
}

static void a_promise_is_kept_over_a_snapshot(void)
{
    struct ballot promised;

    begin(3);
    leave_behind();
    promised = paxos_promised(trio_replica(t, 3)->paxos);
    trio_pass(t, 2000);
    IS(t->nodes[2].store.installs, 1);
    OK(ballot_cmp(paxos_promised(trio_replica(t, 3)->paxos), promised) >= 0);
    OK(ballot_cmp(t->nodes[2].promised, promised) >= 0);
    end();
}

static void a_late_request_for_trimmed_slots_does_not_cost_a_needed_vote(void)
{
    const struct frame late = {
        .kind = FRAME_PAXOS,
        .paxos = { .kind = PAXOS_LEARN_REQUEST, .ballot = { 1, 1 }, .slot = 1 }
    };
    struct buf encoded = { 0 };
    uint64_t write;

    begin(3);
    for (uint32_t i = 0; i < WINDOW_MAX + 5; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    trio_pass(t, 1000);
    t->nodes[0].trimmed = trio_status(t, 1).chosen;
    t->cut = node_bit(2);
    frame_encode(&encoded, &late);
    OK(trio_give(t, 3, 1, &encoded));
    trio_settle(t);
    IS(t->sent[FRAME_SNAPSHOT_OFFER], 1);
    write = trio_mark(t, 1);
    trio_pass(t, 1000);
    IS(count(write), 1);
    IS(t->nodes[2].store.installs, 0);
    buf_fini(&encoded);
    end();
}

/* --- large votes --- */

enum { VOTE_BYTES = WINDOW_BYTES_MAX / 20 };

/* Server 1 proposes as much as it may, and hears of no votes. */
static void propose_large_values(void)
{
    uint8_t *big = mem_zalloc(VOTE_BYTES);
    char path[16];

    hold_all(ACCEPTED);
    hold_all(VOTED);
    for (uint32_t i = 0; i < 40; i++) {
        snprintf(path, sizeof path, "/%u", i);
        trio_write(t, 1, path, bytes_of(big, VOTE_BYTES));
    }
    free(big);
}

static void the_open_slots_are_bounded_in_bytes(void)
{
    begin(3);
    propose_large_values();
    OK(trio_lying(t, 2, 1, ACCEPTED) > 1);
    OK(trio_lying(t, 2, 1, ACCEPTED) <= WINDOW_BYTES_MAX / VOTE_BYTES + 1);
    release();
    OK(trio_exists(t, 1, "/39"));
    end();
}

/* A leader of release 0.3.0 could leave such votes. The link carries only some of them at once. */
static void a_report_that_exceeds_the_links_queue_arrives_in_parts(void)
{
    enum { PAGES_MAX = REPORT_PART_BYTES / VOTE_BYTES + 1 };
    uint8_t *big = mem_zalloc(VOTE_BYTES);
    struct blob *batch = blob_new(bytes_of(big, VOTE_BYTES));
    struct frame accept = { .kind = FRAME_PAXOS, .paxos.kind = PAXOS_ACCEPT };
    struct buf encoded = { 0 };

    begin(3);
    accept.paxos.ballot = paxos_ballot(trio_replica(t, 1)->paxos);
    accept.paxos.chosen = trio_status(t, 3).chosen;
    accept.paxos.vote.proposal =
        (struct proposal){ .reign = accept.paxos.ballot, .reign_first = 1, .batch = batch };
    trio_crash(t, 1);
    for (uint32_t i = 2; i <= WINDOW_MAX; i++) { /* behind a gap, so they are never applied */
        accept.paxos.slot = accept.paxos.chosen + i;
        buf_clear(&encoded);
        frame_encode(&encoded, &accept);
        OK(trio_give(t, 1, 3, &encoded));
    }
    hold(3, PROMISE);
    for (int i = 0; i < 200 && !trio_status(t, 2).serving; i++) {
        trio_tick(t, 2, TICK_MS);
        trio_settle(t);
        for (int k = 0; k < PAGES_MAX && trio_deliver(t, 3, 2, PROMISE); k++) continue;
        while (trio_drop(t, 3, 2, PROMISE)) continue;
    }
    OK(trio_status(t, 2).serving);
    buf_fini(&encoded);
    blob_unref(batch);
    free(big);
    end();
}

int main(void)
{
    TEST(the_open_slots_are_bounded_in_bytes);
    TEST(a_report_that_exceeds_the_links_queue_arrives_in_parts);
    TEST(a_catch_up_answer_is_bounded_in_slots_and_says_its_end);
    TEST(a_follower_knows_how_long_it_has_lagged);
    TEST(a_catch_up_answer_is_bounded_in_bytes);
    TEST(the_slots_behind_a_filled_gap_are_applied_one_in_each_turn);
    TEST(a_slot_that_the_log_no_longer_has_comes_as_a_snapshot);
    TEST(what_was_asked_before_a_snapshot_is_never_sent_again);
    TEST(what_is_asked_after_a_snapshot_goes_to_the_same_reign);
    TEST(a_replica_that_restarts_after_a_snapshot_goes_on_from_there);
    TEST(a_crash_between_the_state_and_its_record_costs_nothing);
    TEST(a_promise_is_kept_over_a_snapshot);
    TEST(a_late_request_for_trimmed_slots_does_not_cost_a_needed_vote);
    return tap_done();
}
