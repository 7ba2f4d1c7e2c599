/* t_replica_turns.c -- an expensive request or a disk wait delays no other client at the
 * leader.
 *
 * Method: tests/lib/replica/replica_rig.h, with script costs that the test sets. */
#include "core/base/errors.h"
#include "core/resolver/inside.h"
#include "core/tree/tx_meter.h"
#include "tests/lib/machine/level_3.h"
#include "tests/lib/replica/replica_one.h"

static void expensive_calls_end_the_iteration(void)
{
    begin(1);
    t->fuel = STAGE_US * FUEL_OF_A_US;
    for (int i = 0; i < 10; i++) trio_call(t, 1, 0, 0, "/");
    const uint64_t runs = t->runs;
    trio_turn(t, 1);
    IS(t->runs, runs + 1);
    OK(replica_again(trio_replica(t, 1)));
    t->fuel = STAGE_US * FUEL_OF_A_US / 4;
    trio_turn(t, 1);
    IS(t->runs, runs + 5);
    end();
}

static void run_and_wake_the_other(struct scripts *s, const struct script_call *call,
                                   struct tx *tx, struct script_result *out)
{
    (void) s;
    IS(tx_set(tx, call->args, BYTES_LIT(""), -1), 0);
    out->outcome = SCRIPT_WAIT;
    out->fuel = STAGE_US * FUEL_OF_A_US / 10;
    t->runs++;
}

static void calls_that_wake_each_other_share_the_turns_with_a_burst_of_requests(void)
{
    uint64_t last = 0;

    begin(1);
    const uint64_t session = trio_open(t, 1, SESSION_TIMEOUT_MAX_MS);

    t->scripts.run = run_and_wake_the_other;
    for (uint64_t seq = 1; seq <= 2; seq++) trio_call(t, 1, session, seq, "/");
    for (int burst = 0; burst < 3; burst++) {
        const uint64_t runs = t->runs;

        for (int i = 0; i < 50; i++) last = trio_mark(t, 1);
        for (int i = 0; i < 3; i++) {
            trio_turn(t, 1);
            trio_durable(t, 1);
        }
        IS(t->answers[last].count, 1);
        OK(t->runs >= runs + 5);
    }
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

enum { BUSY_KEY = 7, OTHER_KEY = 8 };

static uint64_t call_as(uint64_t key, uint32_t server)
{
    t->flow = flow_of((2 * key + 1) << FLOW_USER_SHIFT, 1);
    return trio_submit(t, server,
                       &(struct request){ .kind = REQUEST_CALL,
                                          .by = key,
                                          .recipe = BYTES_LIT("any"),
                                          .function = BYTES_LIT("wait"),
                                          .args = BYTES_LIT("/") });
}

static void begin_with_users(void)
{
    static const char *const folders[] = { "/tidelock", ACCESS_TOP, ACCESS_USERS,
                                           ACCESS_KEYS };

    begin(3);
    for (int i = 0; i < 4; i++) trio_write(t, 1, folders[i], BYTES_LIT(""));
    trio_write(t, 1, ACCESS_USERS "/busy", BYTES_LIT("allow read,create /"));
    trio_write(t, 1, ACCESS_USERS "/other", BYTES_LIT("allow read,create /"));
    trio_write(t, 1, ACCESS_KEYS "/7", BYTES_LIT("user busy"));
    trio_write(t, 1, ACCESS_KEYS "/8", BYTES_LIT("user other"));
    t->shares = (struct user_shares){ 0 };
    replica_resolver(trio_replica(t, 1))->permissions.mode = ACCESS_CLOSED;
}

/* Returns the tag of a call that the leader holds back because its user is paused. */
static uint64_t begin_with_paused_call(void)
{
    begin_with_users();
    t->shares.max[SHARE_WORK] = USER_WORK_PERCENT;
    call_as(OTHER_KEY, 2);
    trio_settle(t);
    t->fuel = SCRIPT_FUEL_MAX;
    call_as(BUSY_KEY, 2);
    const uint64_t paused = call_as(BUSY_KEY, 2);

    trio_settle(t);
    t->fuel = 0;
    IS(count(paused), 0);
    return paused;
}

static void a_paused_user_delays_no_other_and_keeps_no_server_busy(void)
{
    const uint64_t paused = begin_with_paused_call(), other = call_as(OTHER_KEY, 2);

    trio_settle(t);
    IS(code(other), 0);
    IS(count(paused), 0);
    OK(!replica_again(trio_replica(t, 1)));
    trio_pass(t, 150);
    IS(code(paused), 0);
    end();
}

static void a_paused_request_goes_to_the_next_leader(void)
{
    const uint64_t paused = begin_with_paused_call();

    IS(replica_transfer(trio_replica(t, 1), trio_now(t), 3), 0);
    trio_settle(t);
    OK(trio_status(t, 3).serving);
    IS(code(paused), 0);
    IS(trio_replica(t, 1)->writes.queue.count, 0);
    end();
}

static void a_leader_that_stops_drops_its_paused_requests(void)
{
    const uint64_t paused = begin_with_paused_call();

    trio_crash(t, 1);
    trio_lead(t, 3);
    trio_settle(t);
    IS(code(paused), 0);
    OK(trio_restart(t, 1));
    end();
}

static void lower_all_to_level_3(void)
{
    for (uint32_t id = 1; id <= 3; id++)
        lower_to_level_3(&trio_replica(t, id)->machine, trio_replica(t, id)->resolver);
}

enum { PARENT_BYTES = 1 << 19, CHILDREN_AT_ONCE = UNAPPLIED_COST_MAX / PARENT_BYTES };

/* Server 1 gets more expensive requests than it may resolve, and can apply none of them. */
static void pile_up_expensive_requests(void)
{
    static const char data[PARENT_BYTES];

    begin(3);
    lower_all_to_level_3();
    trio_write(t, 1, "/marks", bytes_of(data, sizeof data));
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = node_bit(1);
    for (int i = 0; i < 2 * CHILDREN_AT_ONCE; i++) trio_mark(t, 1);
    for (int i = 0; i < 100; i++) trio_turn(t, 1);
}

static void expensive_requests_wait_until_earlier_ones_are_applied(void)
{
    pile_up_expensive_requests();
    const struct replica *leader = trio_replica(t, 1);

    OK(leader->resolver->zxid - leader->machine.zxid <=
       CHILDREN_AT_ONCE + WRITE_BALANCE_BYTES / PARENT_BYTES);
    OK(!replica_again(leader));
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = 0;
    trio_settle(t);
    IS(trio_marks(t, 1), 2 * CHILDREN_AT_ONCE);
    end();
}

static void so_do_small_transactions_that_together_change_many_nodes(void)
{
    enum { NODES = 50, REQUESTS = 600 };
    const struct want child = { .kind = WANT_CREATE,
                                .path = BYTES_LIT("/marks/m-"),
                                .flags = TX_SEQUENTIAL,
                                .version = -1 };
    struct buf wants = { 0 };

    begin(3);
    trio_write(t, 1, "/marks", BYTES_LIT(""));
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = node_bit(1);
    for (int i = 0; i < NODES; i++) want_encode(&wants, &child);
    for (int i = 0; i < REQUESTS; i++)
        trio_submit(t, 1,
                    &(struct request){ .kind = REQUEST_WRITE,
                                       .wants_count = NODES,
                                       .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    for (int i = 0; i < 50; i++) trio_turn(t, 1);
    const struct replica *leader = trio_replica(t, 1);

    OK((leader->resolver->zxid - leader->machine.zxid) < REQUESTS * 2 / 3);
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = 0;
    trio_settle(t);
    IS(trio_marks(t, 1), REQUESTS * NODES);
    end();
}

static void and_writes_that_together_acknowledge_many_results(void)
{
    enum { STEP = 50, WRITES = 300, RESULTS = STEP * WRITES + 1 };
    struct buf want = { 0 };

    begin(3);
    trio_write(t, 1, "/marks", BYTES_LIT(""));
    want_encode(&want, &(struct want){
                           .kind = WANT_SET, .path = BYTES_LIT("/marks"), .version = -1 });
    struct request q = { .kind = REQUEST_WRITE,
                         .session = trio_open(t, 1, 60000),
                         .single = true,
                         .wants_count = 1,
                         .wants = buf_bytes(&want) };

    while (++q.seq <= RESULTS) trio_submit(t, 1, &q);
    trio_settle(t);
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = node_bit(1);
    for (q.ack = STEP; q.ack < RESULTS; q.ack += STEP, q.seq++) trio_submit(t, 1, &q);
    for (int i = 0; i < 50; i++) trio_turn(t, 1);
    const struct replica *leader = trio_replica(t, 1);
    const uint64_t unapplied = leader->resolver->zxid - leader->machine.zxid;

    OK(unapplied > WRITES / 2 && unapplied < WRITES);
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = 0;
    trio_settle(t);
    buf_fini(&want);
    end();
}

static void and_large_values_long_before_they_fill_the_window(void)
{
    enum { WRITES = WINDOW_BYTES_MAX / PARENT_BYTES };
    static const char data[PARENT_BYTES];
    struct buf want = { 0 };

    begin(3);
    trio_write(t, 1, "/marks", BYTES_LIT(""));
    const struct replica *leader = trio_replica(t, 1);
    const uint64_t zxid = leader->machine.zxid;

    want_encode(&want, &(struct want){ .kind = WANT_SET,
                                       .path = BYTES_LIT("/marks"),
                                       .data = bytes_of(data, sizeof data),
                                       .version = -1 });
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = node_bit(1);
    for (int i = 0; i < WRITES; i++)
        trio_submit(t, 1,
                    &(struct request){ .kind = REQUEST_WRITE,
                                       .wants_count = 1,
                                       .wants = buf_bytes(&want) });
    for (int i = 0; i < 50; i++) trio_turn(t, 1);
    OK(leader->resolver->zxid - zxid < WRITES / 3);
    t->hold[TRIO_PAXOS + PAXOS_ACCEPT] = 0;
    trio_settle(t);
    IS(leader->machine.zxid, zxid + WRITES);
    buf_fini(&want);
    end();
}

/* That search cannot pause, and users can leave any number of removed quotas in its way. */
static void a_server_indexes_the_quotas_before_its_first_request(void)
{
    begin(3);
    for (uint32_t id = 1; id <= 3; id++)
        OK(trio_replica(t, id)->machine.applied->quota_keys != NULL);
    end();
}

static void all_servers_apply_a_slow_batch_at_once_and_a_quick_one_when_they_need_it(void)
{
    static const char data[PARENT_BYTES];
    const uint32_t children = TX_STEP_COST_MAX / PARENT_BYTES;
    const struct want child = { .kind = WANT_CREATE,
                                .path = BYTES_LIT("/marks/m-"),
                                .flags = TX_SEQUENTIAL,
                                .version = -1 };
    struct buf wants = { 0 };

    begin(3);
    lower_all_to_level_3();
    trio_write(t, 1, "/marks", bytes_of(data, sizeof data));
    const uint64_t zxid = trio_replica(t, 1)->machine.zxid;
    const uint64_t announced = t->sent[TRIO_PAXOS + PAXOS_VOTED];

    for (uint32_t i = 0; i < children; i++) want_encode(&wants, &child);
    trio_submit(t, 1,
                &(struct request){ .kind = REQUEST_WRITE,
                                   .wants_count = children,
                                   .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    trio_settle(t);
    for (uint32_t id = 1; id <= 3; id++) IS(trio_marks(t, id), children);
    IS(t->nodes[0].flushed_at_zxid, zxid);
    IS(t->sent[TRIO_PAXOS + PAXOS_VOTED], announced);

    trio_mark(t, 1);
    trio_settle(t);
    IS(trio_marks(t, 1), children + 1);
    IS(trio_marks(t, 2) + trio_marks(t, 3), 2 * children);
    IS(t->nodes[0].flushed_at_zxid, zxid);
    end();
}

static void a_former_leader_no_longer_waits_for_its_expensive_requests(void)
{
    pile_up_expensive_requests();
    OK(backlog_size(&trio_replica(t, 1)->resolver->gate.unapplied) >= UNAPPLIED_COST_MAX);
    t->cut = node_bit(1);
    trio_pass(t, 2000);
    IS(backlog_size(&trio_replica(t, 1)->resolver->gate.unapplied), 0);
    end();
}

static uint64_t create_child_as(uint64_t key, const char *path)
{
    const struct want w = { .kind = WANT_CREATE, .path = bytes_str(path), .version = -1 };
    struct buf wants = { 0 };

    want_encode(&wants, &w);
    t->flow = flow_of((2 * key + 1) << FLOW_USER_SHIFT, 1);
    const uint64_t tag = trio_submit(t, 1,
                                     &(struct request){ .kind = REQUEST_WRITE,
                                                        .by = key,
                                                        .wants_count = 1,
                                                        .wants = buf_bytes(&wants) });

    buf_fini(&wants);
    trio_settle(t);
    return tag;
}

/* The rig never flushes, so the limit stands in for the flush. */
static void who_changes_large_nodes_waits_for_the_flush_and_others_do_not(void)
{
    static const char data[PARENT_BYTES];

    begin_with_users();
    struct resolver *r = replica_resolver(trio_replica(t, 1));

    r->permissions.mode = ACCESS_OPEN;
    lower_all_to_level_3();
    trio_write(t, 1, "/large", bytes_of(data, sizeof data));
    r->permissions.mode = ACCESS_CLOSED;
    r->gate.unflushed_bytes_max = PARENT_BYTES;
    IS(code(create_child_as(BUSY_KEY, "/large/1")), 0);
    uint64_t paused = create_child_as(BUSY_KEY, "/large/2");

    for (int i = 0; i < WRITE_BALANCE_BYTES / PARENT_BYTES && count(paused) == 1; i++) {
        char path[32];

        snprintf(path, sizeof path, "/large/more-%d", i);
        paused = create_child_as(BUSY_KEY, path);
    }

    IS(code(create_child_as(OTHER_KEY, "/small")), 0);
    trio_pass(t, 500);
    IS(count(paused), 0);
    OK(!replica_again(trio_replica(t, 1)));
    r->gate.unflushed_bytes_max = SIZE_MAX;
    trio_pass(t, TICK_MS);
    IS(code(paused), 0);
    end();
}

static bool links_are_congested;

static nodes_set congested_links(void *ctx)
{
    (void) ctx;
    return links_are_congested ? node_bit(2) | node_bit(3) : 0;
}

static void begin_with_free_links(void)
{
    begin(3);
    links_are_congested = false;
    trio_replica(t, 1)->io.congested = congested_links;
}

static nodes_set own_log_is_behind(void *ctx)
{
    (void) ctx;
    return node_bit(1);
}

static void a_leader_whose_log_is_far_behind_takes_no_requests(void)
{
    begin(3);
    trio_replica(t, 1)->io.congested = own_log_is_behind;
    const uint64_t tag = trio_create(t, 1, "/x");

    trio_pass(t, 10 * TICK_MS);
    IS(count(tag), 0);
    trio_replica(t, 1)->io.congested = NULL;
    trio_pass(t, TICK_MS);
    IS(code(tag), 0);
    end();
}

/* The links have room for one turn of the leader, and are congested after it. */
static void turn_and_congest(void)
{
    links_are_congested = false;
    trio_turn(t, 1);
    links_are_congested = true;
}

static void submit_want(const struct want *w)
{
    struct request q = { .kind = REQUEST_WRITE, .wants_count = 1 };
    struct buf wants = { 0 };

    want_encode(&wants, w);
    q.wants = buf_bytes(&wants);
    trio_submit(t, 1, &q);
    buf_fini(&wants);
}

static void create_with_ttl(const char *path, uint64_t ttl_ms)
{
    submit_want(&(struct want){
        .kind = WANT_CREATE_AS, .path = bytes_str(path), .ttl_ms = ttl_ms });
    trio_settle(t);
}

static void nodes_expire_while_requests_congest_the_links_before_every_tick(void)
{
    begin_with_free_links();
    create_with_ttl("/brief", 5 * TICK_MS);
    OK(trio_exists(t, 1, "/brief"));
    for (int i = 0; i < 10; i++) {
        trio_mark(t, 1);
        turn_and_congest();
        trio_pass(t, TICK_MS);
    }
    OK(!trio_exists(t, 1, "/brief"));
    end();
}

/* --- a full window --- */

static void submit_large_write(void)
{
    static const char data[BATCH_BYTES_AIM];
    const struct want w = { .kind = WANT_SET,
                            .path = BYTES_LIT("/large"),
                            .data = bytes_of(data, sizeof data),
                            .version = -1 };

    submit_want(&w);
}

/* Large writes refill the window as fast as one slot in each tick is chosen. */
static void pass_with_full_window(uint32_t ticks)
{
    hold_all(ACCEPTED);
    for (uint32_t i = 0; i < ticks; i++) {
        while (trio_replica(t, 1)->writes.queue.count < 3) {
            submit_large_write();
            trio_settle(t);
        }
        const uint64_t chosen = trio_status(t, 1).chosen;

        while (trio_status(t, 1).chosen == chosen && trio_deliver(t, 2, 1, ACCEPTED))
            continue;
        trio_turn(t, 1);
        trio_pass(t, TICK_MS);
    }
}

/* Returns a session. */
static uint64_t begin_with_full_window(void)
{
    begin(2);
    const uint64_t session = trio_open(t, 1, 60000);

    trio_write(t, 1, "/large", BYTES_LIT(""));
    create_with_ttl("/brief", 5 * TICK_MS);
    pass_with_full_window(1);
    return session;
}

static void nodes_expire_while_requests_keep_the_window_full(void)
{
    begin_with_full_window();
    pass_with_full_window(WINDOW_MAX + 20);
    OK(!trio_exists(t, 1, "/brief"));
    end();
}

static void the_renewal_of_an_unknown_session_waits_for_no_open_slot(void)
{
    begin_with_full_window();
    const uint64_t past = trio_read(t, 1, 1), future = trio_read(t, 1, UINT64_MAX);

    trio_settle(t);
    IS(code(past), ERR_SESSION_EXPIRED);
    IS(code(future), ERR_SESSION_EXPIRED);
    end();
}

static void the_renewal_of_an_ending_session_stops_no_reads_while_the_window_is_full(void)
{
    const uint64_t session = begin_with_full_window();

    trio_close(t, 1, session);
    pass_with_full_window(6);
    trio_read(t, 1, session);
    const uint64_t read = trio_read(t, 1, 0);

    pass_with_full_window(WINDOW_MAX + 20);
    IS(count(read), 1);
    end();
}

static void (*run_of_rig)(struct scripts *, const struct script_call *, struct tx *,
                          struct script_result *);

static void run_with_large_result(struct scripts *s, const struct script_call *call,
                                  struct tx *tx, struct script_result *out)
{
    static const char filler[BATCH_BYTES_AIM];

    run_of_rig(s, call, tx, out);
    if (out->outcome != SCRIPT_WAIT) buf_put(&out->value, filler, sizeof filler);
}

static void a_request_gets_a_slot_while_woken_calls_keep_the_window_full(void)
{
    begin(2);
    run_of_rig = t->scripts.run;
    t->scripts.run = run_with_large_result;
    const uint64_t session = trio_open(t, 1, 60000);

    for (uint64_t seq = 1; seq <= 20; seq++) trio_call(t, 1, session, seq, "/x");
    trio_settle(t);
    hold_all(ACCEPTED);
    for (uint32_t i = 1; i < WINDOW_MAX; i++) {
        trio_mark(t, 1);
        trio_settle(t);
    }
    trio_create(t, 1, "/x");
    trio_settle(t);
    uint64_t tag = 0;

    for (int i = 0; i < 8; i++) {
        if (i == 0 || i == 3) tag = trio_mark(t, 1); /* after the first, calls are ahead */
        OK(trio_deliver(t, 2, 1, ACCEPTED));
        trio_turn(t, 1);
        trio_pass(t, TICK_MS);
    }
    IS(trio_replica(t, 1)->writes.queue.count, 0);
    release();
    IS(code(tag), 0);
    end();
}

int main(void)
{
    TEST(nodes_expire_while_requests_keep_the_window_full);
    TEST(the_renewal_of_an_unknown_session_waits_for_no_open_slot);
    TEST(the_renewal_of_an_ending_session_stops_no_reads_while_the_window_is_full);
    TEST(who_changes_large_nodes_waits_for_the_flush_and_others_do_not);
    TEST(expensive_requests_wait_until_earlier_ones_are_applied);
    TEST(so_do_small_transactions_that_together_change_many_nodes);
    TEST(and_writes_that_together_acknowledge_many_results);
    TEST(and_large_values_long_before_they_fill_the_window);
    TEST(a_server_indexes_the_quotas_before_its_first_request);
    TEST(all_servers_apply_a_slow_batch_at_once_and_a_quick_one_when_they_need_it);
    TEST(a_former_leader_no_longer_waits_for_its_expensive_requests);
    TEST(expensive_calls_end_the_iteration);
    TEST(calls_that_wake_each_other_share_the_turns_with_a_burst_of_requests);
    TEST(sessions_end_in_time_while_calls_use_up_every_turn);
    TEST(a_call_that_waits_for_the_leaders_disk_holds_up_its_own_client_alone);
    TEST(a_paused_user_delays_no_other_and_keeps_no_server_busy);
    TEST(a_paused_request_goes_to_the_next_leader);
    TEST(a_leader_that_stops_drops_its_paused_requests);
    TEST(a_leader_whose_log_is_far_behind_takes_no_requests);
    TEST(nodes_expire_while_requests_congest_the_links_before_every_tick);
    TEST(a_request_gets_a_slot_while_woken_calls_keep_the_window_full);
    return tap_done();
}
