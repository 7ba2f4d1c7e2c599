/* t_user_load.c -- which requests a server takes from a user who is at a limit.
 *
 * Method: connections without sockets, whose requests are counted but never answered. */
#include "core/base/errors.h"
#include "core/server/clients/admission.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/request_slots.h"
#include "core/server/clients/user_load.h"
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

static void large_output_waits_before_small_output_when_memory_is_short(void)
{
    begin();
    load_assign(&modest, NULL);
    service.out_bytes = SERVICE_OUT_AIM;
    OK(load_may_output(&modest, 1 << 20));
    service.out_bytes++;
    OK(!load_may_output(&modest, 1 << 20) && load_may_output(&modest, 100));
    service.out_bytes = SERVICE_OUT_MAX;
    OK(!load_may_output(&modest, 100));
    user_loads_wake(&service);
    OK(!source_has_work(&service.loads.paused.source));
    service.out_bytes = 0;
    user_loads_wake(&service);
    OK(source_has_work(&service.loads.paused.source));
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

int main(void)
{
    TEST(small_requests_that_expand_leave_room_for_other_users);
    TEST(users_who_fill_the_server_together_leave_room_for_renewals_and_other_users);
    TEST(a_second_hello_cannot_move_requests_to_a_user_without_room);
    TEST(nor_to_a_user_who_may_take_no_more_slots_of_a_full_server);
    TEST(a_user_at_its_limit_can_still_log_in);
    TEST(large_output_waits_before_small_output_when_memory_is_short);
    TEST(output_counts_until_its_connection_closes);
    TEST(queued_attaches_leave_room_for_renewals_and_other_users);
    TEST(a_flood_of_renewals_leaves_slots_for_those_of_others);
    TEST(the_renewal_of_a_closed_connection_counts_until_it_is_confirmed);
    return tap_done();
}
