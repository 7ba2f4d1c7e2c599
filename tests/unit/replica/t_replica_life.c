/* t_replica_life.c -- what a replica refuses, how it meets links that come up, restarts and
 * stops, one rule a test.
 *
 * Method: the rig of tests/lib/replica/replica_rig.h. Server 1 leads. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/replica/internal.h"
#include "tests/lib/replica/replica_one.h"

/* --- refusals --- */

static void without_a_leader_for_long_only_what_was_sent_stays_pending(void)
{
    uint64_t sent, fresh, read;

    begin(3);
    t->cut = node_bit(3);
    sent = trio_mark(t, 3);
    trio_settle(t);
    while (trio_status(t, 3).leader != 0) trio_pass(t, TICK_MS);
    fresh = trio_mark(t, 3);
    read = trio_read(t, 3, 0);
    trio_pass(t, HOPELESS_MS);
    IS(count(fresh), 0);
    IS(count(read), 0);
    trio_pass(t, TICK_MS);
    IS(code(fresh), ERR_NO_QUORUM);
    IS(code(read), ERR_NO_QUORUM);
    IS(count(sent), 0);
    trio_mark(t, 3);
    IS(t->code, ERR_NO_QUORUM);
    trio_read(t, 3, 0);
    IS(t->code, ERR_NO_QUORUM);
    release();
    trio_pass(t, 500);
    IS(code(sent), 0);
    IS(trio_marks(t, 1), 1);
    end();
}

/* C5 */
static void requests_are_bounded_by_count(void)
{
    uint64_t first;

    begin(3);
    first = t->tag + 1;
    for (uint32_t i = 0; i < PENDING_COUNT_MAX; i++) trio_submit_raw(t, 2, BYTES_LIT("x"));
    IS(t->code, 0);
    trio_mark(t, 2);
    IS(t->code, ERR_BUSY);
    trio_settle(t);
    IS(code(first), ERR_BAD_MESSAGE);
    IS(code(first + PENDING_COUNT_MAX - 1), ERR_BAD_MESSAGE);
    trio_mark(t, 2);
    IS(t->code, 0);
    end();
}

static void requests_are_bounded_by_bytes(void)
{
    enum { SIZE = 1 << 20 };
    uint8_t *big = mem_zalloc(SIZE);

    begin(3);
    for (uint32_t i = 0; i < PENDING_BYTES_MAX / SIZE; i++) {
        trio_submit_raw(t, 2, bytes_of(big, SIZE));
        IS(t->code, 0);
    }
    trio_mark(t, 2);
    IS(t->code, ERR_BUSY);
    free(big);
    end();
}

static void reads_are_bounded_by_count(void)
{
    begin(3);
    for (uint32_t i = 0; i < PENDING_COUNT_MAX; i++) trio_read(t, 2, 0);
    IS(t->code, 0);
    trio_read(t, 2, 0);
    IS(t->code, ERR_BUSY);
    trio_settle(t);
    IS(trio_status(t, 2).pending_reads, 0);
    trio_read(t, 2, 0);
    IS(t->code, 0);
    end();
}

static void what_one_origin_asks_leaves_room_for_the_others(void)
{
    uint64_t tag;

    begin(3);
    for (uint32_t i = 0; i < PENDING_COUNT_MAX; i++) trio_submit_raw(t, 2, BYTES_LIT("x"));
    trio_turn(t, 2);
    tag = trio_mark(t, 3);
    trio_turn(t, 3);
    OK(trio_deliver(t, 2, 1, FRAME_FORWARD) && trio_deliver(t, 3, 1, FRAME_FORWARD));
    trio_settle(t);
    IS(code(tag), 0);
    IS(trio_marks(t, 1), 1);
    end();
}

static struct channel *channel_of_2(void)
{
    return &t->nodes[0].replica->writes.channels[1];
}

/* The leader gets no turn, so it resolves nothing. */
static void forward_all(void)
{
    for (bool more = true; more;) {
        trio_turn(t, 2);
        more = trio_deliver(t, 2, 1, FRAME_FORWARD);
        while (trio_deliver(t, 1, 2, FRAME_FORWARD_NEXT)) more = true;
    }
}

/* Forwards arrive in order, so a full queue would stop all users of that origin. */
static void the_leader_has_room_for_all_that_an_origin_has_pending(void)
{
    static const uint8_t request[PENDING_BYTES_MAX / PENDING_COUNT_MAX];

    begin(3);
    for (uint32_t i = 0; i < PENDING_COUNT_MAX; i++)
        trio_submit_raw(t, 2, bytes_of(request, sizeof request));
    IS(t->code, 0);
    channel_of_2()->count += PENDING_COUNT_MAX; /* from before its restart */
    channel_of_2()->bytes += PENDING_BYTES_MAX;
    forward_all();
    channel_of_2()->count -= PENDING_COUNT_MAX;
    channel_of_2()->bytes -= PENDING_BYTES_MAX;
    IS(channel_of_2()->count, PENDING_COUNT_MAX);
    end();
}

/* Requests from before several restarts can still fill the queue. No time has to pass: the
 * leader says when it has room again. */
static void what_finds_no_room_at_the_leader_is_sent_again(void)
{
    uint64_t first;

    begin(3);
    first = trio_mark(t, 2);
    for (int i = 0; i < 3; i++) trio_mark(t, 2);
    channel_of_2()->count += 2 * PENDING_COUNT_MAX - 1;
    forward_all();
    OK(channel_of_2()->starved);
    channel_of_2()->count -= 2 * PENDING_COUNT_MAX - 1;
    trio_settle(t);
    for (uint32_t i = 0; i < 4; i++) IS(code(first + i), 0);
    end();
}

/* --- links --- */

/* Two more lie behind the lost one: the leader takes none of them before it. */
static void a_link_that_comes_up_sends_what_was_lost_again_at_once(void)
{
    uint64_t first;

    begin(3);
    first = trio_mark(t, 2);
    for (int i = 0; i < 3; i++) {
        if (i > 0) trio_mark(t, 2);
        trio_turn(t, 2);
        OK(trio_drop(t, 2, 1, FRAME_FORWARD));
    }
    trio_peer_up(t, 2, 3); /* a follower: nothing was asked of it */
    trio_settle(t);
    IS(t->sent[FRAME_FORWARD], 3);
    trio_peer_up(t, 2, 1);
    trio_settle(t);
    IS(t->sent[FRAME_FORWARD], 4);
    for (uint64_t tag = first; tag < first + 3; tag++) IS(code(tag), 0);
    IS(trio_marks(t, 1), 3);
    end();
}

static void a_link_that_comes_up_doubles_nothing(void)
{
    uint64_t tag;

    begin(3);
    hold(1, FRAME_FORWARD_NEXT);
    tag = trio_mark(t, 2);
    trio_turn(t, 2);
    trio_peer_up(t, 2, 1);
    trio_settle(t);
    trio_peer_up(t, 2, 1);
    release();
    IS(t->sent[FRAME_FORWARD], 2);
    IS(count(tag), 1);
    IS(trio_marks(t, 1), 1);
    end();
}

/* --- life --- */

static void a_restarted_replica_replays_its_log(void)
{
    begin(3);
    trio_write(t, 2, "/a", BYTES_LIT("a"));
    trio_pass(t, HEARTBEAT_MS);
    trio_crash(t, 3);
    kv_overlay_clear(&t->nodes[2].applied); /* nothing was written behind */
    OK(trio_restart(t, 3));
    trio_pass(t, 2 * HEARTBEAT_MS);
    OK(trio_exists(t, 3, "/a"));
    all_agree();
    end();
}

static void what_was_applied_before_a_restart_is_recalled_up_to_the_state(void)
{
    begin(3);
    const struct trio_node *n = &t->nodes[2];

    for (int i = 0; i < 5; i++) {
        trio_mark(t, 2);
        trio_settle(t);
    }
    trio_pass(t, HEARTBEAT_MS);
    const uint64_t applied = trio_status(t, 3).applied, zxid = trio_status(t, 3).zxid;

    trio_crash(t, 3);
    OK(trio_restart(t, 3));
    OK(n->recalled >= 5);
    IS(n->recalled_last, applied);
    IS(n->recalled_zxid, zxid);
    end();
}

/* Where no reign begins in what is left, the newest slot tells that all of it counted. */
static void a_log_that_was_cut_is_recalled_as_far_as_it_goes(void)
{
    begin(3);
    for (int i = 0; i < 5; i++) {
        trio_mark(t, 2);
        trio_settle(t);
    }
    trio_pass(t, HEARTBEAT_MS);
    t->nodes[2].trimmed = trio_status(t, 3).applied - 2;
    trio_crash(t, 3);
    OK(trio_restart(t, 3));
    IS(t->nodes[2].recalled, 2);
    trio_crash(t, 3);
    t->nodes[2].trimmed += 2;
    OK(trio_restart(t, 3));
    IS(t->nodes[2].recalled, 0);
    end();
}

static void more_than_a_window_of_an_older_reign_is_recalled_from_its_middle(void)
{
    begin(3);
    for (uint32_t i = 0; i < WINDOW_MAX + 10; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    const uint64_t last = trio_status(t, 1).applied;

    trio_lead(t, 2);
    trio_mark(t, 2);
    trio_settle(t);
    trio_pass(t, HEARTBEAT_MS);
    const uint64_t applied = trio_status(t, 3).applied;

    t->nodes[2].trimmed = last - WINDOW_MAX - 1;
    trio_crash(t, 3);
    OK(trio_restart(t, 3));
    IS(t->nodes[2].recalled, applied - last + WINDOW_MAX + 1);
    t->nodes[2].trimmed++; /* all that is left of it might be void */
    trio_crash(t, 3);
    OK(trio_restart(t, 3));
    IS(t->nodes[2].recalled, applied - last);
    end();
}

static void a_log_that_does_not_reach_down_to_the_state_is_refused(void)
{
    begin(3);
    trio_write(t, 2, "/a", BYTES_LIT("a"));
    trio_pass(t, HEARTBEAT_MS);
    trio_crash(t, 3);
    kv_overlay_clear(&t->nodes[2].applied);
    t->nodes[2].trimmed = 1;
    OK(!trio_restart(t, 3));
    end();
}

static void bytes_that_are_no_frame_cost_the_connection(void)
{
    struct buf bytes = { 0 };

    begin(3);
    buf_put(&bytes, "?!", 2);
    OK(!trio_give(t, 1, 2, &bytes));
    buf_fini(&bytes);
    end();
}

static void a_replica_whose_state_differs_stops_and_names_the_slot(void)
{
    uint64_t applied, changed;

    begin(3);
    changed = trio_status(t, 3).applied;
    t->nodes[2].applied.digest ^= 1;
    for (int i = 0; i < 5 && t->nodes[2].stops == 0; i++) {
        trio_mark(t, 1);
        trio_settle(t);
        trio_pass(t, HEARTBEAT_MS);
    }
    IS(t->nodes[2].stops, 1);
    applied = trio_status(t, 3).applied;
    OK(t->nodes[2].stop_slot > changed && t->nodes[2].stop_slot <= applied);
    trio_mark(t, 3);
    IS(t->code, ERR_NO_QUORUM);
    trio_read(t, 3, 0);
    IS(t->code, ERR_NO_QUORUM);
    t->cut = node_bit(3);
    trio_settle(t);
    trio_tick(t, 3, 1000); /* no election, no frame, no second stop */
    trio_turn(t, 3);
    trio_durable(t, 3);
    IS(t->frames_count, 0);
    IS(t->nodes[2].stops, 1);
    IS(trio_status(t, 3).applied, applied);
    trio_free(t);
}

int main(void)
{
    TEST(without_a_leader_for_long_only_what_was_sent_stays_pending);
    TEST(requests_are_bounded_by_count);
    TEST(requests_are_bounded_by_bytes);
    TEST(reads_are_bounded_by_count);
    TEST(what_one_origin_asks_leaves_room_for_the_others);
    TEST(the_leader_has_room_for_all_that_an_origin_has_pending);
    TEST(what_finds_no_room_at_the_leader_is_sent_again);
    TEST(a_link_that_comes_up_sends_what_was_lost_again_at_once);
    TEST(a_link_that_comes_up_doubles_nothing);
    TEST(a_restarted_replica_replays_its_log);
    TEST(what_was_applied_before_a_restart_is_recalled_up_to_the_state);
    TEST(a_log_that_was_cut_is_recalled_as_far_as_it_goes);
    TEST(more_than_a_window_of_an_older_reign_is_recalled_from_its_middle);
    TEST(a_log_that_does_not_reach_down_to_the_state_is_refused);
    TEST(bytes_that_are_no_frame_cost_the_connection);
    TEST(a_replica_whose_state_differs_stops_and_names_the_slot);
    return tap_done();
}
