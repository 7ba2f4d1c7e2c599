/* t_replica_renewals.c -- reads that keep a session alive, and its expiry meanwhile, one
 * rule a test.
 *
 * Method: the rig of tests/lib/replica/replica_rig.h. Server 1 leads at first. */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "tests/lib/replica/replica_one.h"

/* --- renewals --- */

static void a_renewal_extends_a_live_session(void)
{
    uint64_t session, tag;

    begin(3);
    session = trio_open(t, 3, 1000);
    for (int i = 0; i < 4; i++) {
        trio_pass(t, 800);
        tag = trio_read(t, 3, session);
        trio_settle(t);
        IS(code(tag), 0);
    }
    IS(trio_status(t, 1).sessions_leased, 1);
    end();
}

/* Server 3 learns no write, so each of its confirmed reads waits. */
static void a_lagging_follower_sends_renewals_however_many_reads_wait(void)
{
    enum { READS = 2 * READ_GROUPS_MAX };
    uint64_t reads[READS];

    begin(3);
    const uint64_t session = trio_open(t, 3, 1000);

    hold(1, LEARN);
    hold(2, LEARN);
    for (int i = 0; i < READS; i++) {
        if (i % (READS - 10) == 0) { /* the last reads need a later slot */
            t->cut = node_bit(3);
            trio_create(t, 1, i == 0 ? "/first" : "/second");
            trio_settle(t);
            t->cut = 0;
        }
        reads[i] = trio_read(t, 3, 0);
        trio_settle(t);
    }
    for (int i = 0; i < 4; i++) {
        IS(replica_read(trio_replica(t, 3), trio_now(t), 0, session), 0);
        trio_settle(t);
        trio_pass(t, 600);
    }
    IS(trio_status(t, 1).sessions_leased, 1);
    IS(trio_status(t, 3).pending_reads, READS);
    const struct read_group *merged = NULL;

    LIST_EACH(at, &trio_replica(t, 3)->reads.groups)
    {
        const struct read_group *g = CONTAINER_OF(at, struct read_group, link);

        if (g->count > 0) merged = g;
    }
    OK(merged->count > 1 && merged->index >= trio_status(t, 1).applied);
    hold(3, FRAME_READ_ASK); /* unconfirmed groups must not delay the oldest reads */
    for (int i = 0; i < READS; i++) {
        trio_read(t, 3, 0);
        trio_turn(t, 3);
    }
    IS(LIST_FIRST(&trio_replica(t, 3)->reads.groups, struct read_group, link)->count, 1);
    release();
    trio_pass(t, 300);
    for (int i = 0; i < READS; i++) OK(count(reads[i]) == 1 && code(reads[i]) == 0);
    end();
}

static void a_follower_sends_renewals_before_it_has_applied_the_start_of_the_term(void)
{
    begin(3);
    const uint64_t session = trio_open(t, 3, 1000);

    hold_all(LEARN);
    t->cut = node_bit(3);
    trio_create(t, 1, "/missed");
    trio_settle(t);
    t->cut = 0;
    trio_read(t, 3, 0);
    trio_settle(t);
    const struct read_group *confirmed =
        LIST_FIRST(&trio_replica(t, 3)->reads.groups, struct read_group, link);
    const uint64_t index = confirmed->index;

    IS(replica_transfer(trio_replica(t, 1), trio_now(t), 2), 0);
    trio_settle(t);
    uint64_t renewal = 0;

    for (int i = 0; i < 4; i++) {
        trio_pass(t, 400);
        renewal = trio_read(t, 3, session);
        trio_pass(t, 200);
    }
    OK(replica_serving(trio_replica(t, 2)) == 2 && replica_serving(trio_replica(t, 3)) == 0);
    OK(trio_status(t, 2).sessions_leased == 1 && count(renewal) == 0);
    OK(confirmed->confirmed && confirmed->index == index); /* it waits for no later slot */
    release();
    trio_pass(t, 300);
    IS(code(renewal), 0);
    end();
}

static void a_lagging_follower_sends_a_client_away_while_it_can_keep_its_session(void)
{
    begin(3);
    const uint64_t brief = trio_open(t, 3, 3000), patient = trio_open(t, 3, 60000);

    hold_all(LEARN);
    t->cut = node_bit(3);
    trio_create(t, 1, "/missed");
    trio_settle(t);
    t->cut = 0;
    const uint64_t late = trio_read(t, 3, brief), early = trio_read(t, 3, patient);
    const uint64_t read = trio_read(t, 3, 0);

    trio_pass(t, 900);
    IS(count(late), 0);
    trio_pass(t, 200);
    IS(code(late), ERR_CLOSED);
    IS(count(early) + count(read), 0);
    release();
    trio_pass(t, 300);
    OK(count(late) == 1 && count(early) == 1 && count(read) == 1);
    OK(code(early) == 0 && code(read) == 0);
    end();
}

static void so_does_a_follower_that_hears_the_leader_but_cannot_reach_it(void)
{
    for (int reads = 0; reads <= READ_GROUPS_MAX; reads += READ_GROUPS_MAX) {
        begin(3);
        const uint64_t session = trio_open(t, 3, 6000);

        trio_pass(t, TICK_MS);
        hold(3, FRAME_READ_ASK);
        for (int i = 0; i < reads; i++) {
            trio_read(t, 3, 0);
            trio_turn(t, 3);
        }
        const uint64_t renewal = trio_read(t, 3, session);

        trio_pass(t, 1900);
        IS(count(renewal), 0);
        trio_pass(t, 200);
        IS(code(renewal), ERR_CLOSED);
        release();
        IS(count(renewal), 1);
        end();
    }
}

/* A ZooKeeper client's ping is answered at once, and its renewal has no tag. */
static void such_a_follower_still_delivers_its_renewals_later(void)
{
    begin(3);
    const uint64_t session = trio_open(t, 3, 6000);

    trio_pass(t, TICK_MS);
    hold(3, FRAME_READ_ASK);
    IS(replica_read(trio_replica(t, 3), trio_now(t), 0, session), 0);
    trio_pass(t, 3000);
    IS(trio_status(t, 3).pending_reads, 1);
    release();
    trio_pass(t, 5000);
    IS(trio_status(t, 1).sessions_leased, 1);
    end();
}

/* After `busy`, a client would stay. */
static void such_a_follower_is_not_merely_busy_once_its_queue_is_full(void)
{
    begin(3);
    const uint64_t session = trio_open(t, 3, 6000);
    int result = 0;

    trio_pass(t, TICK_MS);
    hold(3, FRAME_READ_ASK);
    while (result == 0) result = replica_read(trio_replica(t, 3), trio_now(t), 0, session);
    IS(result, ERR_BUSY);
    trio_pass(t, 1500);
    IS(replica_read(trio_replica(t, 3), trio_now(t), 0, session), ERR_NO_QUORUM);
    release();
    trio_pass(t, 1000);
    IS(replica_read(trio_replica(t, 3), trio_now(t), 0, session), 0);
    end();
}

static void a_renewal_holds_although_the_clearing_of_its_idle_marker_was_lost(void)
{
    for (uint32_t successor = 1; successor <= 3; successor += 2) {
        begin(3);
        const uint64_t session = trio_open(t, 3, 10000);

        /* After such a short term, server 2 marks idle sessions. */
        IS(replica_transfer(trio_replica(t, 1), trio_now(t), 2), 0);
        trio_pass(t, 6000);
        trio_write(t, 2, "/clock", BYTES_LIT(""));
        hold(2, ACCEPT);
        const uint64_t sent_ms = t->now_ms, renewal = trio_read(t, 3, session);

        trio_settle(t);
        IS(count(renewal), 0);
        t->cut = node_bit(2);
        trio_lead(t, successor);
        trio_settle(t);
        OK(count(renewal) == 1 && code(renewal) == 0);
        trio_pass(t, sent_ms + 9900 - t->now_ms);
        IS(trio_status(t, successor).sessions_leased, 1);
        end();
    }
}

static struct link_delay slow_between_1_and_3(void *ctx, uint32_t node)
{
    const bool is_slow = ((struct trio_node *) ctx)->id + node == 4;

    return (struct link_delay){ .backlog_ms = is_slow ? 5000 : 0 };
}

static void a_backed_up_link_gets_no_notices_of_attaches_and_few_repeated_asks(void)
{
    begin(3);
    trio_replica(t, 3)->io.link_delay = slow_between_1_and_3;
    trio_pass(t, TICK_MS);
    replica_attached(trio_replica(t, 3), trio_now(t), 77, 1);
    trio_settle(t);
    OK(t->nodes[0].attached_session == 0 && t->nodes[1].attached_session == 77);
    hold(3, FRAME_READ_ASK);
    trio_read(t, 3, 0);
    trio_pass(t, SLOW_LINK_RESEND_MS * 3 / 2);
    IS(t->sent[FRAME_READ_ASK], 2);
    end();
}

static void a_read_without_a_session_extends_none(void)
{
    uint64_t session, tag;

    begin(3);
    session = trio_open(t, 3, 1000);
    trio_pass(t, 800);
    trio_read(t, 3, 0);
    trio_pass(t, 800);
    tag = trio_read(t, 3, session);
    trio_settle(t);
    IS(code(tag), ERR_SESSION_EXPIRED);
    IS(trio_status(t, 1).sessions_leased, 0);
    end();
}

static void the_renewal_of_a_session_that_never_was_fails(void)
{
    uint64_t own, forwarded;

    begin(3);
    own = trio_read(t, 1, 12345);
    forwarded = trio_read(t, 2, 12345);
    trio_settle(t);
    IS(code(own), ERR_SESSION_EXPIRED);
    IS(code(forwarded), ERR_SESSION_EXPIRED);
    end();
}

/* Resolves the expiries that are due, and proposes nothing. */
static void expire_after(uint64_t ms)
{
    trio_tick(t, 1, ms);
    resolver_run(replica_resolver(trio_replica(t, 1)),
                 (struct resolver_time){ trio_now(t).now_ms, trio_now(t).wall_ms }, false);
}

/* The expiry stands in the open batch: the turn proposes it before it begins the round. */
static void a_renewal_after_an_expiry_in_the_open_batch_waits_for_it(void)
{
    uint64_t session, own, forwarded;

    begin(3);
    session = trio_open(t, 3, 1000);
    hold_all(ACCEPTED);
    hold_all(VOTED);
    trio_pass(t, 990);
    forwarded = trio_read(t, 3, session);
    trio_turn(t, 3);
    expire_after(TICK_MS);
    own = trio_read(t, 1, session);
    OK(trio_deliver(t, 3, 1, FRAME_READ_ASK));
    trio_settle(t);
    IS(t->sent[FRAME_READ_OK], 1); /* the round is confirmed, its slot is not chosen */
    IS(count(own) + count(forwarded), 0);
    release();
    IS(code(own), ERR_SESSION_EXPIRED);
    trio_pass(t, HEARTBEAT_MS);
    IS(code(forwarded), ERR_SESSION_EXPIRED);
    end();
}

static void a_renewal_after_a_proposed_expiry_waits_for_it(void)
{
    uint64_t session, own, forwarded;

    begin(3);
    session = trio_open(t, 3, 1000);
    hold_all(ACCEPTED);
    trio_pass(t, 1000);
    own = trio_read(t, 1, session);
    forwarded = trio_read(t, 3, session);
    trio_settle(t);
    IS(t->sent[FRAME_READ_OK], 1);
    IS(count(own) + count(forwarded), 0);
    release();
    IS(code(own), ERR_SESSION_EXPIRED);
    trio_pass(t, HEARTBEAT_MS);
    IS(code(forwarded), ERR_SESSION_EXPIRED);
    end();
}

/* With a full window the expiry has no slot yet that a read could wait for. */
static void a_renewal_begins_no_round_while_the_expiry_has_no_slot(void)
{
    uint64_t session, early, tag, beats;

    begin(3);
    session = trio_open(t, 3, 1000);
    trio_pass(t, 950);
    hold_all(ACCEPTED);
    for (uint32_t i = 0; i < WINDOW_MAX; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    expire_after(50);
    trio_settle(t);
    hold_all(HEARTBEAT_OK);
    early = trio_read(t, 1, 0);
    trio_settle(t);
    beats = t->sent[HEARTBEAT];
    tag = trio_read(t, 1, session);
    trio_settle(t);
    IS(t->sent[HEARTBEAT], beats);
    while (trio_deliver(t, 0, 1, HEARTBEAT_OK)) continue;
    trio_turn(t, 1);
    IS(count(early), 1);
    IS(count(tag), 0);
    release();
    IS(code(tag), ERR_SESSION_EXPIRED);
    end();
}

static void a_lost_expiry_is_no_expiry(void)
{
    uint64_t session, tag;

    begin(3);
    session = trio_open(t, 3, 1000);
    hold(1, ACCEPT);
    trio_pass(t, 1000);
    tag = trio_read(t, 3, session);
    trio_settle(t);
    IS(count(tag), 0);
    t->cut = node_bit(1);
    trio_lead(t, 2);
    trio_settle(t);
    IS(code(tag), 0);
    end();
}

/* E2 */
static void a_leader_that_stood_still_expires_nobody_for_it(void)
{
    uint64_t session, tag;

    begin(1);
    session = trio_open(t, 1, 1000);
    trio_pass(t, 500);
    trio_tick(t, 1, 60000);
    trio_pass(t, 400);
    tag = trio_read(t, 1, session);
    trio_settle(t);
    IS(code(tag), 0);
    trio_pass(t, 1000);
    tag = trio_read(t, 1, session);
    trio_settle(t);
    IS(code(tag), ERR_SESSION_EXPIRED);
    end();
}

/* A later leader measures idle markers and TTLs on this clock. */
static void a_write_before_the_first_tick_does_not_add_a_stall_to_the_service_clock(void)
{
    begin(1);
    const struct machine *m = replica_machine(trio_replica(t, 1));

    trio_pass(t, 500);
    trio_write(t, 1, "/before", BYTES_LIT(""));
    const uint64_t before_ms = m->clock_ms;

    t->now_ms += 60000;
    trio_write(t, 1, "/woken", BYTES_LIT(""));
    OK(trio_exists(t, 1, "/woken"));
    IS(m->clock_ms, before_ms);

    trio_tick(t, 1, 0); /* it must not subtract the stall again */
    trio_pass(t, 100);
    trio_write(t, 1, "/later", BYTES_LIT(""));
    IS(m->clock_ms, before_ms + 100);
    end();
}

static void slow_iterations_do_not_stop_the_service_clock(void)
{
    enum { ITERATIONS = 4, ITERATION_MS = STALL_MS + 50 };
    static struct work_clock cpu;

    begin(1);
    const struct machine *m = replica_machine(trio_replica(t, 1));

    replica_quarantine(trio_replica(t, 1))->clock = &cpu;
    trio_pass(t, 500);
    trio_write(t, 1, "/before", BYTES_LIT(""));
    const uint64_t before_ms = m->clock_ms;

    for (int i = 0; i < ITERATIONS; i++) {
        cpu.cpu_ms += ITERATION_MS;
        trio_tick(t, 1, ITERATION_MS);
    }
    trio_write(t, 1, "/after", BYTES_LIT(""));
    IS(m->clock_ms, before_ms + (uint64_t) ITERATIONS * STALL_MS);
    end();
}

int main(void)
{
    TEST(a_renewal_extends_a_live_session);
    TEST(a_lagging_follower_sends_renewals_however_many_reads_wait);
    TEST(a_follower_sends_renewals_before_it_has_applied_the_start_of_the_term);
    TEST(a_lagging_follower_sends_a_client_away_while_it_can_keep_its_session);
    TEST(so_does_a_follower_that_hears_the_leader_but_cannot_reach_it);
    TEST(such_a_follower_still_delivers_its_renewals_later);
    TEST(such_a_follower_is_not_merely_busy_once_its_queue_is_full);
    TEST(a_renewal_holds_although_the_clearing_of_its_idle_marker_was_lost);
    TEST(a_backed_up_link_gets_no_notices_of_attaches_and_few_repeated_asks);
    TEST(a_read_without_a_session_extends_none);
    TEST(the_renewal_of_a_session_that_never_was_fails);
    TEST(a_renewal_after_an_expiry_in_the_open_batch_waits_for_it);
    TEST(a_renewal_after_a_proposed_expiry_waits_for_it);
    TEST(a_renewal_begins_no_round_while_the_expiry_has_no_slot);
    TEST(a_lost_expiry_is_no_expiry);
    TEST(a_leader_that_stood_still_expires_nobody_for_it);
    TEST(a_write_before_the_first_tick_does_not_add_a_stall_to_the_service_clock);
    TEST(slow_iterations_do_not_stop_the_service_clock);
    return tap_done();
}
