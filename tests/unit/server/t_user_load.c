/* t_user_load.c -- which requests a server takes from a user who is at a limit.
 *
 * Method: connections without sockets, whose requests are counted but never answered. */
#include "core/access/user_pace.h"
#include "core/base/errors.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/early_io.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/query_queue.h"
#include "core/server/clients/request_slots.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/clock.h"
#include "tests/lib/server/load_rig.h"
#include "tests/lib/tap.h"

/* Every login is that of the user `greedy`. */
struct bytes __wrap_conn_limited_user(const struct conn *c);
struct bytes __wrap_conn_limited_user(const struct conn *c)
{
    (void) c;
    return BYTES_LIT("greedy");
}

/* Counts a request as dispatch.c does. */
static void hold_request(struct conn *c, size_t held_bytes)
{
    c->jobs++;
    c->job_bytes += held_bytes;
    service.jobs.count++;
    service.jobs.bytes += held_bytes;
    load_update(c);
}

/* A ZooKeeper `multi` of 1 KB grows to this size if its ACLs use the scheme `auth`. */
static void small_requests_that_expand_leave_room_for_other_users(void)
{
    enum { EXPANDED_BYTES = 330000 };

    begin();
    for (struct conn *c = greedy; c < greedy + CONNECTIONS; c++) {
        while (load_may_take(c, LOAD_SMALL_BYTES) && slots_are_free(c))
            hold_request(c, EXPANDED_BYTES);
    }
    OK(service.jobs.bytes > USER_REQUEST_BYTES_MAX);
    OK(load_may_take(&modest, LOAD_SMALL_BYTES) && slots_are_free(&modest));
    end();
}

/* Counts the request unless the server rejects it. */
static bool takes(struct conn *c, size_t bytes, enum job_kind renewal)
{
    if (!slots_are_free(c)) return false;
    c->renewals += renewal == JOB_RENEWS;
    hold_request(c, bytes);
    if (slots_may_keep(&(struct job){ .conn = c, .kind = renewal, .renew = renewal != 0 }))
        return true;
    c->renewals -= renewal == JOB_RENEWS;
    c->jobs--;
    c->job_bytes -= bytes;
    service.jobs.count--;
    service.jobs.bytes -= bytes;
    load_update(c);
    return false;
}

static bool may_call(struct conn *c, size_t bytes)
{
    return slots_are_free(c) &&
           slots_have_call_room(&(struct job){ .conn = c, .held = bytes });
}

static void fill_server_as_twenty_users(size_t call_bytes)
{
    for (int i = 0; i < 20; i++) {
        struct conn *c = &greedy[i];

        load_assign(c, user_load_of(&service, bytes_of(&(char){ (char) ('a' + i) }, 1)));
        while (may_call(c, call_bytes)) {
            c->calls++;
            c->call_bytes += call_bytes;
            hold_request(c, call_bytes);
        }
    }
}

static void users_who_fill_the_server_together_leave_room_for_renewals_and_other_users(void)
{
    for (size_t bytes = 100; bytes <= 1000000; bytes *= 100) {
        begin();
        fill_server_as_twenty_users(bytes);
        OK(service.jobs.count >= PENDING_COUNT_MAX / 8 * 7 ||
           service.jobs.bytes >= PENDING_BYTES_MAX / 8 * 7);
        for (int i = 0; i < 5; i++) {
            while (takes(&greedy[i], bytes, 0)) continue;
            OK(takes(&greedy[i], 20, JOB_RENEWS));
        }
        OK(takes(&modest, 100, 0));
        OK(may_call(&modest, 100));
        end();
    }
}

static void a_second_hello_cannot_move_requests_to_a_user_without_room(void)
{
    const char *why;

    begin();
    hold_request(&greedy[0], USER_REQUEST_BYTES_MAX);
    hold_request(&modest, REQUEST_BYTES_MAX);
    IS(admission_decide(&modest, &why), ERR_BUSY);
    OK(modest.load.user != greedy[0].load.user);
    load_assign(&greedy[0], NULL);
    IS(admission_decide(&modest, &why), 0);
    end();
}

/* The first user could take the same part of the free slots again and again. */
static void nor_to_a_user_who_may_take_no_more_slots_of_a_full_server(void)
{
    const char *why;

    for (unsigned is_call = 0; is_call <= 1; is_call++) {
        begin();
        modest.admission.admitted = true;
        modest.calls = is_call;
        hold_request(&modest, 0);
        greedy[0].calls = is_call * 500;
        for (int i = 0; i < 500; i++) hold_request(&greedy[0], 0);
        service.jobs.count = PENDING_COUNT_MAX / 16 * 15 - 1000;
        IS(admission_decide(&modest, &why), ERR_BUSY);
        service.jobs.count = PENDING_COUNT_MAX / 2;
        IS(admission_decide(&modest, &why), 0);
        end();
    }
}

static void a_user_at_its_limit_can_still_log_in(void)
{
    const char *why;

    begin();
    hold_request(&greedy[0], USER_REQUEST_BYTES_MAX);
    hold_request(&modest, LOAD_SMALL_BYTES);
    IS(admission_decide(&modest, &why), 0);
    end();
}

static void without_a_user_reads_wait_while_much_output_awaits_its_flush(void)
{
    const struct job read = { .conn = &modest, .class = JOB_READ },
                     write = { .conn = &modest, .class = JOB_WRITE };

    begin();
    load_assign(&modest, NULL);
    service.is_flush_behind = true;
    service.out_bytes = SERVICE_OUT_MAX / 2;
    OK(load_may_answer(&read));
    service.out_bytes++;
    OK(!load_may_answer(&read) && !list_empty(&modest.wake));
    OK(load_may_answer(&write));
    service.is_flush_behind = false;
    OK(load_may_answer(&read));
    end();
}

static void each_user_may_pass_the_read_budget_a_few_times_per_iteration(void)
{
    int reads = 0;

    begin();
    shares_next_turn(&service.shares);
    for (int i = 0; i < CONNECTIONS; i++) reads += load_early_read_bytes(&greedy[i]) > 0;
    IS(reads, LOAD_EARLY_CONNS + LOAD_EXTRA_READS);
    OK(load_early_read_bytes(&modest) > 0);
    shares_next_turn(&service.shares);
    OK(load_early_read_bytes(&greedy[0]) > 0);
    end();
}

/* A few bytes could complete a large message. */
static void only_a_few_users_may_continue_a_message_early(void)
{
    char name[16];

    begin();
    shares_next_turn(&service.shares);
    for (int i = 0; i < CONNECTIONS; i++) {
        snprintf(name, sizeof name, "user%d", i);
        load_assign(&greedy[i], user_load_of(&service, bytes_str(name)));
        greedy[i].in.len = 1;
        for (int k = 0; k < 2; k++)
            IS(load_early_read_bytes(&greedy[i]) > 0, i < LOAD_EXTRA_READERS);
        greedy[i].in.len = 0;
        IS(load_early_read_bytes(&greedy[i]), LOAD_SMALL_BYTES);
    }
    end();
}

static void administrators_may_pass_the_read_budget_of_a_closed_server(void)
{
    static const struct config closed = { .access = ACCESS_CLOSED };
    int reads = 0;

    begin();
    load_assign(&modest, NULL);
    IS(load_early_read_bytes(&modest), 0);
    service.config = &closed;
    for (int i = 0; i < CONNECTIONS; i++) reads += load_early_read_bytes(&modest) > 0;
    IS(reads, LOAD_EXTRA_READS);
    end();
}

static void small_records_make_a_users_reads_small_while_others_wait(void)
{
    begin();
    load_note_many_records(&greedy[0]);
    shares_next_turn(&service.shares);
    OK(!load_reads_little(&greedy[1]));
    service.reads.behind = true;
    OK(load_reads_little(&greedy[1]) && !load_reads_little(&modest));
    service.loads.now_ms += 1000;
    OK(!load_reads_little(&greedy[1]));
    end();
}

static void new_connections_may_read_early_although_their_account_is_spent(void)
{
    static uv_loop_t loop = { .time = 5000 };
    int reads = 0;

    begin();
    service.loop = &loop;
    conn_spend(&greedy[0], SHARE_USER_COST * SHARE_UNIT_BYTES);
    for (int i = 0; i < CONNECTIONS; i++) {
        greedy[i].admission.admitted = false;
        IS(load_early_read_bytes(&greedy[i]), 0);
        greedy[i].opened_ms = uv_now(&loop);
    }
    for (int i = 0; i < CONNECTIONS; i++) reads += load_early_read_bytes(&greedy[0]) > 0;
    IS(reads, LOAD_LOGIN_READS);
    for (int i = 0; i < CONNECTIONS; i++) reads += load_early_read_bytes(&greedy[i]) > 0;
    IS(reads, LOAD_ALL_LOGIN_READS);
    end();
}

static void output_counts_until_its_connection_closes(void)
{
    begin();
    modest.out.pending.len = CONN_OUT_MAX + 1;
    conn_doom(&modest);
    conn_count_output(&modest);
    IS(service.out_bytes, CONN_OUT_MAX + 1);
    IS(modest.load.user->usage.used[SHARE_OUTPUT_BYTES], CONN_OUT_MAX + 1);
    end();
}

static struct queries queries;

struct queries *__wrap_driver_queries(struct driver *d);
struct queries *__wrap_driver_queries(struct driver *d)
{
    (void) d;
    return &queries;
}

/* The user's output is full, so the query leaves the queue without running. */
static void waiting_queries_advance_in_an_iteration_that_new_requests_have_spent(void)
{
    struct job query = { .conn = &modest, .class = JOB_READ };

    begin();
    list_init(&service.queries);
    list_init(&modest.queries);
    list_init(&modest.confirmed);
    list_init(&query.member);
    service.user_shares.max[SHARE_OUTPUT_BYTES] = modest.out_counted = 1;
    load_update(&modest);
    service.shares.spent = SHARE_TURN_COST;
    query_queue_due(&query);
    OK(query_queue_again(&service));
    query_queue_turn(&service);
    OK(!query_queue_again(&service));
    end();
}

static uint64_t iteration_ms; /* since the iteration began */

static uint64_t fake_clock_ms(void)
{
    return service.loads.now_ms + iteration_ms;
}

static void begin_paced(void)
{
    begin();
    iteration_ms = 0;
    service.user_shares.clock_ms = fake_clock_ms;
    service.user_shares.max[SHARE_WORK] = 50;
}

static void the_pause_for_expensive_input_begins_after_its_decoding(void)
{
    begin_paced();
    load_charge_bulk(&modest, 1);
    iteration_ms = 200;
    load_charge_bulk(&greedy[0], 1000000);
    service.loads.now_ms += iteration_ms;
    OK(!load_may_take(&greedy[1], LOAD_LARGE_BYTES + 1));
    service.loads.now_ms += 200;
    OK(load_may_take(&greedy[1], LOAD_LARGE_BYTES + 1));
    end();
}

static void expensive_input_delays_only_large_messages_and_reports_of_its_user(void)
{
    begin_paced();
    load_charge_bulk(&greedy[0], 1000000);
    OK(load_may_report(&greedy[1])); /* no other user is active */
    load_charge_bulk(&modest, 1);
    load_charge_bulk(&greedy[0], 1000000);
    OK(load_may_take(&greedy[1], LOAD_LARGE_BYTES));
    OK(!load_may_take(&greedy[1], LOAD_LARGE_BYTES + 1));
    OK(!load_may_report(&greedy[2]) && !load_may_take(&greedy[2], 0));
    OK(load_may_report(&modest) && load_may_take(&modest, LOAD_LARGE_BYTES + 1));
    service.loads.now_ms += 200;
    OK(load_may_take(&greedy[2], 0) && load_may_report(&greedy[2]));
    end();
}

static int reports_of_modest, reports_of_greedy;

/* The connection has endless reports, each of which takes a tick of the CPU clock. */
static void report_until_paused(struct conn *c)
{
    while (load_may_take(c, 0) && load_may_report(c)) {
        load_reported(c, 10);
        ++*(c == &modest ? &reports_of_modest : &reports_of_greedy);
    }
}

static void the_reports_of_all_users_share_an_iteration_in_turns(void)
{
    uv_loop_t loop = { 0 };

    begin();
    service.loop = &loop;
    for (int i = 0; i < CONNECTIONS; i++) report_until_paused(&greedy[i]);
    OK(load_may_take(&modest, 0)); /* other requests pass */
    report_until_paused(&modest);
    OK(reports_of_greedy == 1 && reports_of_modest == 0);
    for (int turn = 0; turn < 10; turn++) {
        OK(user_loads_again(&service));
        user_loads_turn(&service, report_until_paused);
        OK(!user_loads_again(&service));
        shares_next_turn(&service.shares);
        report_until_paused(&greedy[0]); /* as new input */
    }
    IS(reports_of_modest, 5);
    IS(reports_of_greedy, 1 + 5 + 10);
    end();
}

static void a_slow_report_pauses_its_user_whatever_its_size(void)
{
    begin_paced();
    load_charge_bulk(&modest, 1);
    load_reported(&greedy[0], 30);
    shares_next_turn(&service.shares);
    OK(load_may_report(&modest) && !load_may_report(&greedy[1]));
    end();
}

static void after_a_slow_read_all_users_wait_and_slow_readers_longer(void)
{
    const struct job slow = { .conn = greedy, .class = JOB_READ },
                     other = { .conn = greedy + 1, .class = JOB_READ };
    const struct job cheap = { .conn = &modest, .class = JOB_READ },
                     call = { .conn = &modest, .class = JOB_CALL };

    begin();
    give_each_connection_a_user();
    service.loads.now_ms = clock_now().now_ms;
    load_charge_read(&other, 0, 0, PACE_LONG_MS);
    OK(load_may_answer(&slow));
    load_charge_read(&slow, 0, 0, PACE_VERY_LONG_MS - PACE_LONG_MS);
    OK(!load_may_answer(&cheap) && load_may_answer(&call));
    shares_next_turn(&service.shares);
    OK(load_may_answer(&cheap) && !load_may_answer(&other) && service.user_shares.pausing);
    service.loads.now_ms = clock_now().now_ms + 100;
    OK(load_may_answer(&other));
    end();
}

static struct work_clock resuming_clock;

static void work_and_pause_again(struct conn *c)
{
    resuming_clock.cpu_ms += METER_SLICE_CPU_MS / 2;
    conn_spend(c, 0);
    c->load.user->usage.used[SHARE_REQUEST_BYTES] = USER_REQUEST_BYTES_MAX;
    OK(!load_may_take(c, REQUEST_BYTES_MAX));
}

static void paused_users_resume_in_turn_and_a_few_at_a_time(void)
{
    uv_loop_t loop = { 0 };

    begin();
    service.loop = &loop;
    service.meter.cpu = &resuming_clock;
    give_each_connection_a_user();
    for (int i = 0; i < CONNECTIONS; i++) work_and_pause_again(&greedy[i]);
    for (int turn = 0; turn < CONNECTIONS / 2; turn++) {
        for (int i = 0; i < CONNECTIONS; i++)
            greedy[i].load.user->usage.used[SHARE_REQUEST_BYTES] = 0;
        shares_next_turn(&service.shares);
        user_loads_turn(&service, work_and_pause_again);
    }
    for (int i = 0; i < CONNECTIONS; i++) IS(greedy[i].work, 2);
    end();
}

static void early_reads_of_each_size_have_a_total(void)
{
    begin();
    load_charge_input(&service, LOAD_EXTRA_READ_BYTES, 100);
    IS(load_early_read_bytes(&modest), LOAD_SMALL_BYTES);
    load_charge_input(&service, LOAD_SMALL_BYTES, 100);
    IS(load_early_read_bytes(&greedy[0]), 0);
    shares_next_turn(&service.shares);
    OK(load_early_read_bytes(&greedy[0]) > 0);
    end();
}

static void a_modest_user_is_served_after_three_busy_ones_have_spent_the_turn(void)
{
    static const char *const busy[] = { "one", "two", "three" };

    begin();
    shares_next_turn(&service.shares);
    for (int i = 0; i < 3; i++) {
        load_assign(&greedy[i], user_load_of(&service, bytes_str(busy[i])));
        conn_spend(&greedy[i], SHARE_USER_COST * SHARE_UNIT_BYTES);
    }
    OK(shares_are_over(&service.shares, false) && !conn_is_tired(&modest, false));
    conn_spend(&modest, SHARE_MODEST_COST * SHARE_UNIT_BYTES);
    OK(conn_is_tired(&modest, false) && !conn_is_tired(&greedy[3], false));
    service.shares.spent = 2 * SHARE_TURN_COST;
    OK(conn_is_tired(&greedy[3], false));
    end();
}

static void only_repeated_replays_pause_a_user_and_reports_do_not_pause_them(void)
{
    begin();
    service.user_shares.max[SHARE_WORK] = 50;
    service.loads.now_ms = clock_now().now_ms;
    pace_note_active(&service.user_shares, &modest.load.user->usage,
                     service.loads.now_ms + 600000);
    load_charge_bulk(&greedy[0], 1000000);
    for (uint64_t zxid = 1; zxid < 10; zxid++)
        load_charge_replay(&greedy[0], zxid, 1000000);
    OK(load_may_replay(&greedy[0]));
    load_charge_replay(&greedy[1], 5, 1000000);
    OK(!load_may_replay(&greedy[0]) && load_may_replay(&modest));
    end();
}

static void only_those_who_hold_output_wait_for_a_late_flush(void)
{
    begin();
    load_assign(&greedy[1], NULL);
    service.is_flush_behind = true;
    service.out_bytes = greedy[0].out_counted = SERVICE_BULK_MAX + 1;
    load_update(&greedy[0]);
    OK(load_outruns_flush(&greedy[2], SERVICE_BULK_MAX));
    OK(!load_outruns_flush(&modest, SERVICE_BULK_MAX));
    OK(!load_outruns_flush(&greedy[1], SERVICE_BULK_MAX));
    load_assign(&greedy[0], NULL);
    OK(!load_outruns_flush(&greedy[2], SERVICE_BULK_MAX));
    OK(load_outruns_flush(&greedy[1], SERVICE_BULK_MAX));
    end();
}

static void queued_attaches_leave_room_for_renewals_and_other_users(void)
{
    for (size_t bytes = 20; bytes <= 20000; bytes *= 1000) {
        begin();
        fill_server_as_twenty_users(bytes);
        for (int i = 20; i < CONNECTIONS; i++) {
            while (takes(&greedy[i], bytes, JOB_ATTACHES)) continue;
        }
        for (int i = 0; i < 10; i++) OK(takes(&modest, 10000, 0));
        OK(takes(&greedy[21], 20, JOB_RENEWS));
        end();
    }
}

static void a_flood_of_renewals_leaves_slots_for_those_of_others(void)
{
    begin();
    fill_server_as_twenty_users(100);
    while (takes(&greedy[0], 0, JOB_ATTACHES)) continue;
    while (takes(&greedy[20], 0, JOB_RENEWS)) continue;
    OK(takes(&greedy[21], 0, JOB_RENEWS)); /* of the same user */
    for (struct conn *c = greedy + 20; c < greedy + CONNECTIONS; c++) {
        while (takes(c, 0, JOB_RENEWS)) continue;
    }
    for (int i = 0; i < 50; i++) OK(takes(&greedy[0], 0, JOB_RENEWS));
    OK(may_call(&modest, 100));
    end();
}

static void the_renewal_of_a_closed_connection_counts_until_it_is_confirmed(void)
{
    begin();
    load_orphan_add(&(struct job){ .conn = &modest, .kind = JOB_RENEWS, .tag = 7 });
    IS(modest.load.user->renewals, 1);
    load_orphan_answered(&service, 7);
    IS(modest.load.user->renewals, 0);
    end();
}

static void a_deferred_large_response_is_not_built_again_before_its_turn(void)
{
    const struct job large = { .conn = &greedy[0], .class = JOB_LOCAL, .is_large = true };
    const struct job small = { .conn = &modest, .class = JOB_LOCAL };

    begin();
    service.shares.large_bytes = SHARE_LARGE_TURN_BYTES;
    OK(load_may_answer(&small));
    OK(!load_may_answer(&large) && !list_empty(&service.wakes));
    shares_next_turn(&service.shares);
    OK(load_may_answer(&large));
    end();
}

static void large_responses_wait_while_the_flush_is_far_behind(void)
{
    int passed = 0;

    begin();
    shares_next_turn(&service.shares);
    service.is_flush_behind = true;
    service.out_bytes = USER_OUTPUT_BYTES_MAX + (32 << 20); /* what one user can cause */
    OK(!load_large_must_wait(&modest));
    service.out_bytes = SERVICE_OUT_MAX / 4 * 3;
    for (int i = 0; i < 32; i++) {
        passed += !load_large_must_wait(&modest);
        shares_next_turn(&service.shares);
    }
    IS(passed, 2);
    service.is_flush_behind = false; /* clients that do not read hold up nobody */
    OK(!load_large_must_wait(&modest));
    end();
}

int main(void)
{
    TEST(large_responses_wait_while_the_flush_is_far_behind);
    TEST(a_deferred_large_response_is_not_built_again_before_its_turn);
    TEST(small_requests_that_expand_leave_room_for_other_users);
    TEST(users_who_fill_the_server_together_leave_room_for_renewals_and_other_users);
    TEST(a_second_hello_cannot_move_requests_to_a_user_without_room);
    TEST(nor_to_a_user_who_may_take_no_more_slots_of_a_full_server);
    TEST(a_user_at_its_limit_can_still_log_in);
    TEST(without_a_user_reads_wait_while_much_output_awaits_its_flush);
    TEST(each_user_may_pass_the_read_budget_a_few_times_per_iteration);
    TEST(only_a_few_users_may_continue_a_message_early);
    TEST(output_counts_until_its_connection_closes);
    TEST(new_connections_may_read_early_although_their_account_is_spent);
    TEST(administrators_may_pass_the_read_budget_of_a_closed_server);
    TEST(small_records_make_a_users_reads_small_while_others_wait);
    TEST(waiting_queries_advance_in_an_iteration_that_new_requests_have_spent);
    TEST(expensive_input_delays_only_large_messages_and_reports_of_its_user);
    TEST(the_pause_for_expensive_input_begins_after_its_decoding);
    TEST(a_slow_report_pauses_its_user_whatever_its_size);
    TEST(the_reports_of_all_users_share_an_iteration_in_turns);
    TEST(after_a_slow_read_all_users_wait_and_slow_readers_longer);
    TEST(paused_users_resume_in_turn_and_a_few_at_a_time);
    TEST(early_reads_of_each_size_have_a_total);
    TEST(a_modest_user_is_served_after_three_busy_ones_have_spent_the_turn);
    TEST(only_repeated_replays_pause_a_user_and_reports_do_not_pause_them);
    TEST(only_those_who_hold_output_wait_for_a_late_flush);
    TEST(queued_attaches_leave_room_for_renewals_and_other_users);
    TEST(a_flood_of_renewals_leaves_slots_for_those_of_others);
    TEST(the_renewal_of_a_closed_connection_counts_until_it_is_confirmed);
    return tap_done();
}
