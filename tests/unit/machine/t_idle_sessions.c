/* t_idle_sessions.c -- a dead session expires although leaders keep changing, and a live
 * session never expires early.
 *
 * Method: tests/lib/replica/replica_rig.h. A leader term lasts a fifth of the session timeout. */
#include "core/base/errors.h"
#include "core/session/session.h"
#include "tests/lib/replica/replica_one.h"

enum { TIMEOUT_MS = 5000, REIGN_MS = 1000 };

static uint32_t leader;
static uint64_t session;

static void begin_with_session(void)
{
    begin(3);
    leader = 1;
    session = trio_open(t, 1, TIMEOUT_MS);
}

static void hand_over(void)
{
    const uint32_t next = leader % 3 + 1;

    IS(replica_transfer(trio_replica(t, leader), trio_now(t), next), 0);
    trio_settle(t);
    leader = next;
    OK(trio_status(t, leader).serving);
}

static bool lives(void)
{
    struct session s;

    return session_read(&t->nodes[leader - 1].applied.view, session, &s);
}

/* Changes leaders repeatedly, and returns how long the session survived. */
static uint64_t outlive(void)
{
    const uint64_t began_ms = t->now_ms;

    while (lives() && t->now_ms < began_ms + 4 * TIMEOUT_MS) {
        if ((t->now_ms - began_ms) % REIGN_MS == 0) hand_over();
        trio_pass(t, TICK_MS);
    }
    return t->now_ms - began_ms;
}

/* Both the leader and its predecessor have marked the session as idle. */
static void begin_marked(void)
{
    begin_with_session();
    for (int i = 0; i < 3; i++) {
        hand_over();
        trio_pass(t, REIGN_MS);
    }
}

static void a_dead_session_ends_while_leaders_change(void)
{
    begin_with_session();
    const uint64_t lived_ms = outlive();
    OK(lived_ms >= TIMEOUT_MS && lived_ms <= TIMEOUT_MS + REIGN_MS);
    end();
}

static void a_renewal_gives_a_marked_session_its_whole_time(void)
{
    for (uint32_t at = 1; at <= 3; at++) {
        begin_marked();
        const uint64_t tag = trio_read(t, at, session);
        trio_turn(t, at);
        trio_settle(t);
        IS(code(tag), 0);
        OK(outlive() >= TIMEOUT_MS);
        end();
    }
}

static void a_request_gives_a_marked_session_its_whole_time(void)
{
    begin_marked();
    const uint64_t tag = trio_call(t, 2, session, 1, "/");
    trio_settle(t);
    IS(code(tag), 0);
    OK(outlive() >= TIMEOUT_MS);
    end();
}

/* At the second renewal, the leader has cleared the marker, but that change is not chosen yet. */
static void no_renewal_is_answered_before_the_lifted_mark_is_chosen(void)
{
    uint64_t tags[2];

    begin_marked();
    hold_all(ACCEPTED);
    for (int i = 0; i < 2; i++) {
        tags[i] = trio_read(t, leader, session);
        trio_turn(t, leader);
        trio_settle(t);
        IS(count(tags[i]), 0);
    }
    release();
    IS(code(tags[0]), 0);
    IS(code(tags[1]), 0);
    end();
}

static void no_renewal_is_answered_while_its_mark_waits_to_be_lifted(void)
{
    begin_marked();
    hold_all(TAKE_OVER);
    IS(replica_transfer(trio_replica(t, leader), trio_now(t), 0), 0);
    const uint64_t tag = trio_read(t, leader, session);
    trio_settle(t);
    IS(count(tag), 0);
    end();
}

/* This leader writes no markers, like a release that does not support them. */
static void a_mark_counts_for_the_next_reign_alone(void)
{
    begin_marked();
    hand_over();
    const uint64_t tag = trio_read(t, leader, session);
    trio_settle(t);
    IS(code(tag), 0);
    OK(outlive() >= TIMEOUT_MS);
    end();
}

static void a_leader_after_a_long_reign_writes_nothing(void)
{
    begin_with_session();
    for (int i = 0; i < 3; i++) {
        trio_pass(t, TIMEOUT_MS / 2);
        trio_read(t, 1, session);
    }
    trio_settle(t);
    const uint64_t zxid = trio_status(t, 1).zxid;
    hand_over();
    trio_pass(t, REIGN_MS);
    IS(trio_status(t, leader).zxid, zxid);
    end();
}

static void nothing_is_marked_on_disks_that_are_nearly_full(void)
{
    begin_with_session();
    hand_over();
    const uint64_t zxid = trio_status(t, leader).zxid;
    for (uint32_t id = 1; id <= 3; id++) replica_nearly_full(trio_replica(t, id), true);
    trio_settle(t);
    trio_pass(t, REIGN_MS);
    IS(trio_status(t, leader).zxid, zxid);
    end();
}

static void the_time_limit_of_a_call_does_not_begin_anew_with_each_leader(void)
{
    begin_with_session();
    const uint64_t tag = trio_submit(t, 2,
                                     &(struct request){ .kind = REQUEST_CALL,
                                                        .session = session,
                                                        .seq = 1,
                                                        .recipe = BYTES_LIT("r"),
                                                        .function = BYTES_LIT("f"),
                                                        .args = BYTES_LIT("/none"),
                                                        .timeout_ms = 3 * REIGN_MS + 500 });
    for (int i = 0; i < 4; i++) {
        IS(count(tag), 0);
        hand_over();
        trio_pass(t, REIGN_MS);
    }
    IS(code(tag), ERR_TIMEOUT);
    end();
}

int main(void)
{
    TEST(a_dead_session_ends_while_leaders_change);
    TEST(a_renewal_gives_a_marked_session_its_whole_time);
    TEST(a_request_gives_a_marked_session_its_whole_time);
    TEST(no_renewal_is_answered_before_the_lifted_mark_is_chosen);
    TEST(no_renewal_is_answered_while_its_mark_waits_to_be_lifted);
    TEST(a_mark_counts_for_the_next_reign_alone);
    TEST(a_leader_after_a_long_reign_writes_nothing);
    TEST(nothing_is_marked_on_disks_that_are_nearly_full);
    TEST(the_time_limit_of_a_call_does_not_begin_anew_with_each_leader);
    return tap_done();
}
