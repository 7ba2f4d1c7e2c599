/* t_replica_early.c -- writes and strong reads that take one round trip at a follower.
 *
 * Method: the rig of tests/lib/replica/replica_rig.h, with server 1 as the leader. While ACCEPTED or
 * HEARTBEAT_OK is held, nothing can complete that needs a second round trip. */
#include "core/base/errors.h"
#include "tests/lib/replica/replica_one.h"

static void begin_with(uint32_t nodes, uint32_t lease_ms)
{
    t = trio_new(nodes);
    t->lease_ms = lease_ms;
    for (uint32_t id = 1; id <= nodes; id++) {
        trio_crash(t, id);
        OK(trio_restart(t, id));
    }
    trio_lead(t, 1);
    trio_pass(t, HEARTBEAT_MS);
}

/* True if server 2 responds to a write before the leader has received any vote. */
static bool write_is_early(const char *path)
{
    hold_all(ACCEPTED);
    const uint64_t tag = trio_create(t, 2, path);

    trio_settle(t);
    OK(!trio_exists(t, 1, path));
    return count(tag) == 1;
}

/* True if server 2 completes a read without a response to any heartbeat. */
static bool read_needs_no_round(void)
{
    hold_all(HEARTBEAT_OK);
    const uint64_t tag = trio_read(t, 2, 0);

    trio_settle(t);
    const bool done = count(tag) == 1;

    release();
    IS(code(tag), 0);
    return done;
}

static void two_or_three_voters_need_one_round_trip_and_more_need_two(void)
{
    for (uint32_t nodes = 2; nodes <= 5; nodes++) {
        begin_with(nodes, 0);
        IS(read_needs_no_round(), nodes <= 3);
        IS(write_is_early("/a"), nodes <= 3);
        end();
    }
}

static void writes_at_the_leader_cause_no_announcement(void)
{
    begin_with(3, 0);
    const uint64_t before = t->sent[VOTED] + t->sent[HEARTBEAT];

    trio_write(t, 1, "/a", BYTES_LIT("x"));
    IS(t->sent[VOTED] + t->sent[HEARTBEAT], before);
    end();
}

static void a_read_at_the_leader_waits_for_a_write_that_a_follower_acknowledged(void)
{
    for (uint32_t lease_ms = 0; lease_ms <= 100; lease_ms += 100) {
        begin_with(3, lease_ms);
        OK(write_is_early("/a"));
        const uint64_t tag = trio_read(t, 1, 0);

        trio_settle(t);
        IS(count(tag), 0);
        release();
        IS(code(tag), 0);
        IS(t->answers[tag].slot, trio_status(t, 2).applied);
        end();
    }
}

static void a_read_at_the_other_follower_sees_that_write_in_one_round_trip(void)
{
    begin_with(3, 0);
    OK(write_is_early("/a"));
    OK(!trio_exists(t, 3, "/a"));
    hold_all(HEARTBEAT_OK);
    const uint64_t tag = trio_read(t, 3, 0);

    trio_settle(t);
    IS(code(tag), 0);
    OK(trio_exists(t, 3, "/a"));
    end();
}

/* Only the two servers' logs contain the write, and neither log says that it is chosen. */
static void an_early_write_survives_the_crash_of_both_voters(void)
{
    for (uint32_t survivor = 1; survivor <= 2; survivor++) {
        begin_with(3, 0);
        t->cut = node_bit(3);
        OK(write_is_early("/a"));
        trio_crash(t, 1);
        trio_crash(t, 2);
        trio_drop_all(t);
        OK(trio_restart(t, survivor));
        for (uint32_t peer = 1; peer <= 3; peer++) {
            if (peer != survivor)
                OK(replica_speaks(trio_replica(t, survivor), peer, LEVEL_NEWEST));
        }
        release();
        trio_lead(t, 3);
        OK(trio_exists(t, 3, "/a"));
        end();
    }
}

static void a_renewal_does_not_overlook_the_end_of_its_session(void)
{
    begin_with(3, 0);
    const uint64_t session = trio_open(t, 2, 1000);

    hold_all(ACCEPTED);
    trio_close(t, 1, session);
    trio_settle(t);
    const uint64_t tag = trio_read(t, 2, session);

    trio_settle(t);
    IS(count(tag), 0);
    release();
    trio_pass(t, HEARTBEAT_MS);
    IS(code(tag), ERR_SESSION_EXPIRED);
    end();
}

static void reads_under_a_lease_suspend_announcements(void)
{
    begin_with(3, 100);
    trio_read(t, 1, 0);
    trio_settle(t);
    OK(!write_is_early("/a"));
    release();
    trio_pass(t, 100);
    OK(write_is_early("/b"));
    end();
}

static void a_full_disk_suspends_announcements(void)
{
    begin_with(3, 0);
    replica_nearly_full(trio_replica(t, 3), true);
    trio_settle(t);
    OK(!write_is_early("/a"));
    end();
}

/* Until then, a server cannot know whether its own vote counts. */
static void the_slot_that_names_the_initial_members_is_not_announced(void)
{
    t = trio_new(3);
    replica_listens(trio_replica(t, 2), true);
    hold_all(ACCEPTED);
    while (t->sent[ACCEPTED] == 0) {
        trio_tick(t, 1, TICK_MS);
        trio_settle(t);
    }
    trio_pass(t, HEARTBEAT_MS);
    IS(t->sent[VOTED], 0);
    IS(trio_status(t, 2).applied, 0);
    release();
    trio_pass(t, HEARTBEAT_MS);
    OK(write_is_early("/a"));
    end();
}

int main(void)
{
    TEST(two_or_three_voters_need_one_round_trip_and_more_need_two);
    TEST(writes_at_the_leader_cause_no_announcement);
    TEST(a_read_at_the_leader_waits_for_a_write_that_a_follower_acknowledged);
    TEST(a_read_at_the_other_follower_sees_that_write_in_one_round_trip);
    TEST(an_early_write_survives_the_crash_of_both_voters);
    TEST(a_renewal_does_not_overlook_the_end_of_its_session);
    TEST(reads_under_a_lease_suspend_announcements);
    TEST(a_full_disk_suspends_announcements);
    TEST(the_slot_that_names_the_initial_members_is_not_announced);
    return tap_done();
}
