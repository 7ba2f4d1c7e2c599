/* t_replica_next_tick.c -- skipping ticks delays nothing.
 *
 * Method: tests/lib/replica/replica_rig.h, advanced one millisecond at a time. A server gets a
 * tick only when it reports that one is due. */
#include "core/replica/next_tick.h"
#include "tests/lib/replica/replica_one.h"

enum { SERVERS = 3 };

static uint64_t ticked_ms[SERVERS + 1];
static unsigned ticks[SERVERS + 1];

static void pass_a_ms(void)
{
    t->now_ms++;
    for (uint32_t id = 1; id <= SERVERS; id++) {
        struct replica *r = trio_replica(t, id);

        if (r == NULL || t->now_ms < ticked_ms[id] + replica_tick_within_ms(r)) continue;
        trio_tick(t, id, 0);
        ticked_ms[id] = t->now_ms;
        ticks[id]++;
    }
    trio_settle(t);
}

static void begin_calmly(void)
{
    begin(SERVERS);
    memset(ticked_ms, 0, sizeof ticked_ms);
    memset(ticks, 0, sizeof ticks);
}

static void pass(uint64_t ms)
{
    memset(ticks, 0, sizeof ticks);
    while (ms-- > 0) pass_a_ms();
}

static void calm_servers_tick_as_often_as_something_is_due(void)
{
    begin_calmly();
    pass(1000);
    const struct ballot reign = trio_status(t, 1).ballot;
    pass(2000);
    OK(ticks[1] <= 2000 / HEARTBEAT_MS + 2);
    OK(ticks[2] <= 2000 / CALM_MS + 2);
    OK(ticks[3] <= 2000 / CALM_MS + 2);
    OK(trio_status(t, 1).serving);
    IS(ballot_cmp(trio_status(t, 1).ballot, reign), 0); /* each heartbeat was in time */
    end();
}

/* The other servers get no notice of the crash, and must detect the silence. */
static void a_silent_leader_is_missed_in_time(void)
{
    begin_calmly();
    pass(1000);
    trio_crash(t, 1);
    pass(ELECTION_MAX_MS + TICK_MS);
    OK(trio_status(t, 2).leader != 1 || trio_status(t, 3).leader != 1);
    pass(2 * ELECTION_MAX_MS);
    OK(trio_status(t, 2).serving || trio_status(t, 3).serving);
    end();
}

static void who_waits_has_every_tick(void)
{
    begin_calmly();
    pass(1000);
    OK(replica_tick_within_ms(trio_replica(t, 2)) > TICK_MS);
    hold_all(ACCEPTED);
    hold_all(VOTED);
    const uint64_t mark = trio_mark(t, 2);
    trio_settle(t);
    IS(count(mark), 0);
    IS(replica_tick_within_ms(trio_replica(t, 2)), TICK_MS);
    release();
    pass(100);
    IS(count(mark), 1);
    OK(replica_tick_within_ms(trio_replica(t, 2)) > TICK_MS);
    end();
}

static void who_lacks_a_slot_has_every_tick(void)
{
    begin_calmly();
    pass(1000);
    t->cut = node_bit(3);
    (void) trio_mark(t, 1);
    trio_settle(t);
    t->cut = 0;
    hold_all(LEARN);
    pass(2 * HEARTBEAT_MS);
    OK(trio_status(t, 3).applied < trio_status(t, 1).applied);
    IS(replica_tick_within_ms(trio_replica(t, 3)), TICK_MS);
    release();
    pass(100);
    all_agree();
    OK(replica_tick_within_ms(trio_replica(t, 3)) > TICK_MS);
    end();
}

static void overdue_expiries_do_not_wait_for_the_next_regular_tick(void)
{
    enum { NODES = 1000, TTL_MS = 500 };
    const struct want w = { .kind = WANT_CREATE_AS,
                            .path = BYTES_LIT("/marks/m-"),
                            .version = -1,
                            .flags = TX_SEQUENTIAL | TX_PARENTS,
                            .ttl_ms = TTL_MS };
    struct request q = { .kind = REQUEST_WRITE, .wants_count = NODES };
    struct buf wants = { 0 };

    begin_calmly();
    for (int i = 0; i < NODES; i++) want_encode(&wants, &w);
    q.wants = buf_bytes(&wants);
    trio_submit(t, 1, &q);
    pass(1);
    IS(trio_marks(t, 1), NODES);
    for (int ms = 0; ms < 2 * TTL_MS && trio_marks(t, 1) == NODES; ms++) pass(1);
    pass(TICK_MS / 2);
    IS(trio_marks(t, 1), 0);
    OK(replica_tick_within_ms(trio_replica(t, 1)) >= TICK_MS);
    buf_fini(&wants);
    end();
}

static void who_hands_over_has_every_tick(void)
{
    begin_calmly();
    pass(1000);
    OK(replica_tick_within_ms(trio_replica(t, 1)) > TICK_MS);
    hold_all(TAKE_OVER);
    IS(replica_transfer(trio_replica(t, 1), (struct replica_time){ t->now_ms, 0 }, 2), 0);
    IS(replica_tick_within_ms(trio_replica(t, 1)), TICK_MS);
    release();
    end();
}

static void what_is_chosen_is_told_with_the_next_tick(void)
{
    begin_calmly();
    pass(1000);
    do pass(1);
    while (ticks[1] == 0); /* the next heartbeat is far away */
    (void) trio_mark(t, 1);
    trio_settle(t);
    pass(TICK_MS);
    all_agree();
    end();
}

int main(void)
{
    TEST(calm_servers_tick_as_often_as_something_is_due);
    TEST(a_silent_leader_is_missed_in_time);
    TEST(who_waits_has_every_tick);
    TEST(who_lacks_a_slot_has_every_tick);
    TEST(overdue_expiries_do_not_wait_for_the_next_regular_tick);
    TEST(who_hands_over_has_every_tick);
    TEST(what_is_chosen_is_told_with_the_next_tick);
    return tap_done();
}
