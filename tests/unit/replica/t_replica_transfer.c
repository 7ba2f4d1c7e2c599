/* t_replica_transfer.c -- a leader hands over while requests go on, one rule a test.
 *
 * Method: the rig of tests/lib/replica/replica_rig.h. Server 1 leads at first. */
#include "core/base/errors.h"
#include "tests/lib/replica/replica_one.h"

/* --- handing over --- */

static int transfer(uint32_t id, uint32_t node)
{
    return replica_transfer(trio_replica(t, id), trio_now(t), node);
}

static void what_is_asked_during_a_hand_over_is_done_once_by_the_successor(void)
{
    uint64_t tags[5];

    begin(3);
    hold(1, ACCEPT);
    tags[0] = trio_mark(t, 1);
    trio_settle(t); /* its slot is open */
    IS(transfer(1, 0), 0);
    for (uint32_t id = 1; id <= 3; id++) tags[id] = trio_mark(t, id);
    tags[4] = trio_read(t, 3, 0);
    trio_settle(t);
    OK(trio_status(t, 1).transferring);
    IS(count(tags[3]), 0);
    IS(count(tags[4]), 1);
    release();
    OK(trio_status(t, 1).leader != 1);
    OK(!trio_status(t, 1).transferring);
    for (int i = 0; i < 5; i++) {
        IS(count(tags[i]), 1);
        IS(code(tags[i]), 0);
    }
    IS(trio_marks(t, 1), 4);
    all_agree();
    end();
}

static void a_hand_over_that_fails_costs_nothing_but_the_wait(void)
{
    uint64_t tag;

    begin(3);
    hold(1, TAKE_OVER);
    IS(transfer(1, 2), 0);
    IS(transfer(1, 3), ERR_BUSY);
    tag = trio_mark(t, 3);
    trio_settle(t);
    IS(count(tag), 0);
    trio_pass(t, ELECTION_MAX_MS);
    IS(code(tag), 0);
    IS(count(tag), 1);
    IS(trio_status(t, 1).leader, 1);
    IS(trio_marks(t, 1), 1);
    trio_drop_all(t);
    end();
}

static void a_named_server_gets_the_leadership(void)
{
    begin(3);
    IS(transfer(1, 3), 0);
    trio_settle(t);
    for (uint32_t id = 1; id <= 3; id++) IS(trio_status(t, id).leader, 3);
    OK(trio_status(t, 3).serving);
    end();
}

static void who_cannot_hand_over_says_so(void)
{
    begin(3);
    IS(transfer(2, 3), ERR_NOT_LEADER);
    IS(transfer(1, 1), ERR_BAD_PARAMS);
    IS(transfer(1, 4), ERR_BAD_PARAMS);
    IS(transfer(1, NODES_MAX + 1), ERR_BAD_PARAMS);
    end();
    begin(1);
    IS(transfer(1, 0), ERR_BAD_PARAMS);
    end();
}

int main(void)
{
    TEST(what_is_asked_during_a_hand_over_is_done_once_by_the_successor);
    TEST(a_hand_over_that_fails_costs_nothing_but_the_wait);
    TEST(a_named_server_gets_the_leadership);
    TEST(who_cannot_hand_over_says_so);
    return tap_done();
}
