/* t_replica_turns.c -- what costs much, or has to wait for a disk, holds up nobody else at
 * the leader.
 *
 * Method: the rig of tests/lib/replica_rig.h, whose scripts cost what the test says. */
#include "tests/lib/replica_one.h"

static void dear_calls_share_out_turns(void)
{
    begin(1);
    t->fuel = TURN_FUEL_MAX;
    for (int i = 0; i < 10; i++) trio_call(t, 1, 0, 0, "/");
    const uint64_t runs = t->runs;
    trio_turn(t, 1);
    IS(t->runs, runs + 1);
    OK(replica_again(trio_replica(t, 1)));
    t->fuel = TURN_FUEL_MAX / 4;
    trio_turn(t, 1);
    IS(t->runs, runs + 5);
    end();
}

static void sessions_end_in_time_while_calls_use_up_every_turn(void)
{
    begin(1);
    trio_open(t, 1, SESSION_TIMEOUT_MIN_MS);
    IS(trio_status(t, 1).sessions_leased, 1);
    t->fuel = SCRIPT_FUEL_MAX;
    for (int i = 0; i < 100; i++) trio_call(t, 1, 0, 0, "/");
    for (uint64_t ms = 0; ms <= 2 * SESSION_TIMEOUT_MIN_MS; ms += HEARTBEAT_MS) {
        trio_tick(t, 1, HEARTBEAT_MS);
        trio_turn(t, 1);
        trio_durable(t, 1);
    }
    OK(replica_again(trio_replica(t, 1)));
    IS(trio_status(t, 1).sessions_leased, 0);
    end();
}

static void a_call_that_waits_for_the_leaders_disk_holds_up_its_own_client_alone(void)
{
    uint64_t call, behind, other;

    begin(3);
    t->disk_is_cold = true;
    t->flow = 1;
    call = trio_call(t, 2, 0, 0, "/");
    behind = trio_mark(t, 2);
    t->flow = 2;
    other = trio_mark(t, 2);
    trio_settle(t);
    IS(t->answers[other].count, 1);
    IS(t->answers[call].count + t->answers[behind].count, 0);

    t->disk_is_cold = false;
    trio_settle(t);
    IS(t->answers[call].count, 1);
    IS(t->answers[behind].count, 1);
    OK(t->answers[call].result.zxid < t->answers[behind].result.zxid);
    end();
}

int main(void)
{
    TEST(dear_calls_share_out_turns);
    TEST(sessions_end_in_time_while_calls_use_up_every_turn);
    TEST(a_call_that_waits_for_the_leaders_disk_holds_up_its_own_client_alone);
    return tap_done();
}
