/* t_event_shares.c -- how users share the work for watch events in one loop iteration. */
#include "core/server/clients/meter.h"
#include "tests/lib/server/load_rig.h"
#include "tests/lib/tap.h"

static uint32_t steps_of_delivery(size_t watches, size_t bytes)
{
    struct conn *c = &greedy[0];
    const uint32_t before = c->event_share.spent;

    OK(meter_afford(c, watches, watches));
    service.meter.steps = 0;
    meter_events_end(c, bytes);
    return c->event_share.spent - before;
}

static void a_delivery_costs_more_for_several_watches_and_in_a_long_burst(void)
{
    begin();
    shares_next_turn(&service.shares);
    IS(steps_of_delivery(1, 640), 9);
    IS(steps_of_delivery(2, 640), 18);
    OK(meter_afford(&greedy[1], EVENT_POOL_STEPS_MIN, 1));
    IS(steps_of_delivery(1, 128), 9);
    IS(steps_of_delivery(1, 640), 9 + 16);
    end();
}

static void the_events_of_all_users_together_are_limited_except_for_the_free_ones(void)
{
    enum { STEPS = EVENT_POOL_STEPS / 4 };
    int served = 0;

    begin();
    shares_next_turn(&service.shares);
    for (int i = 0; i < 26; i++) {
        load_assign(&greedy[i],
                    user_load_of(&service, bytes_of(&(char){ (char) ('a' + i) }, 1)));
        served += meter_afford(&greedy[i], STEPS, 1);
    }
    IS(served, EVENT_ALL_POOLS_STEPS / STEPS - 2); /* each leaves as much as it takes */
    OK(meter_afford(&modest, 1, 1));
    shares_next_turn(&service.shares);
    OK(meter_afford(&greedy[25], STEPS, 1));
    for (int i = 0; i < 3; i++) { /* encoding counts too */
        meter_events_begin(&greedy[i], 0);
        meter_events_end(&greedy[i], (size_t) EVENT_POOL_STEPS * WATCH_STEP_BYTES);
    }
    OK(!meter_afford(&greedy[24], STEPS, 1));
    end();
}

/* Returns the steps that `count` connections get by taking turns. */
static uint64_t take_all_events(struct conn *first, int count)
{
    enum { STEPS = 100 };
    uint64_t total = 0, before;

    do {
        before = total;
        for (int i = 0; i < count; i++)
            total += meter_afford(&first[i], STEPS, 1) ? STEPS : 0;
    } while (total > before);
    return total;
}

static void share_greedy_among_three_users(void)
{
    static const char *const names[] = { "one", "two", "three" };

    for (int i = 0; i < CONNECTIONS; i++)
        load_assign(&greedy[i],
                    user_load_of(&service, bytes_str(names[i * 3 / CONNECTIONS])));
}

static void users_with_many_events_leave_room_for_another_users_burst(void)
{
    begin();
    share_greedy_among_three_users();
    shares_next_turn(&service.shares);
    OK(take_all_events(greedy, CONNECTIONS) > EVENT_POOL_STEPS);
    OK(take_all_events(&modest, 1) > 50000);
    shares_next_turn(&service.shares);
    for (int i = 0; i < CONNECTIONS; i += CONNECTIONS / 3)
        (void) take_all_events(&greedy[i], CONNECTIONS / 3);
    OK(take_all_events(&modest, 1) > 50000);
    end();
}

static void the_events_of_all_active_users_share_one_deadline(void)
{
    struct work_clock clock = { 0 };

    begin();
    share_greedy_among_three_users();
    service.user_shares.max[SHARE_WORK] = 50;
    service.meter.cpu = &clock;
    load_note_active(&modest);
    shares_next_turn(&service.shares);
    OK(meter_afford(&greedy[0], EVENT_POOL_STEPS_MIN, 1));
    clock.cpu_ms = 70;
    OK(take_all_events(greedy + CONNECTIONS / 3, CONNECTIONS / 2) < EVENT_POOL_STEPS / 8);
    OK(meter_afford(&modest, 10000, 1));
    shares_next_turn(&service.shares);
    OK(take_all_events(greedy, CONNECTIONS) > EVENT_POOL_STEPS);
    end();
}

/* Each iteration applies one write, which reaches all watches. Returns the first with a refusal. */
static int iterations_until_lagged(bool is_behind, int users, int iterations_max)
{
    enum { WATCHES = 800 };
    bool is_served = true;
    int count = 0;

    begin();
    if (users == 3) share_greedy_among_three_users();
    service.user_shares.max[SHARE_WORK] = 50;
    service.user_shares.is_behind = is_behind;
    load_note_active(&modest);
    for (; is_served && count < iterations_max; count++) {
        shares_next_turn(&service.shares);
        for (int i = 1; i < CONNECTIONS; i++)
            is_served &= meter_afford(&greedy[i], WATCHES, WATCHES);
        OK(meter_afford(&greedy[0], 1, 1)); /* has a single watch */
        load_note_active(&greedy[0]);
        OK(meter_afford(&modest, 10000, 1));
    }
    end();
    return count;
}

static void a_server_that_is_behind_ends_the_watches_that_keep_it_behind(void)
{
    for (int users = 1; users <= 3; users += 2) {
        const int count = iterations_until_lagged(true, users, 100);

        OK(count > 1 && count <= 10 * users);
        IS(iterations_until_lagged(false, users, 100), 100);
    }
}

/* Returns how many connections get a megabyte of events that their watches make free. */
static int deliver_megabytes(uint64_t steps, size_t watches)
{
    int served = 0;

    shares_next_turn(&service.shares);
    for (int i = 0; i < CONNECTIONS; i++) {
        if (!meter_afford(&greedy[i], steps, watches)) continue;
        meter_events_begin(&greedy[i], 0);
        meter_events_end(&greedy[i], 1 << 20);
        served++;
    }
    return served;
}

static void the_free_events_of_many_users_do_not_add_up(void)
{
    begin();
    OK(deliver_megabytes(1, 1) > 90);
    share_greedy_among_three_users();
    OK(deliver_megabytes(1, 1) < 110);
    give_each_connection_a_user();
    OK(deliver_megabytes(900, 450) < 60);
    OK(meter_afford(&modest, 1, 1));
    end();
}

/* Each connection has one event, whose encoder takes all the steps that it may. */
static uint64_t encode_expensive_events(void)
{
    uint64_t total = 0;

    for (struct conn *c = greedy; c < greedy + CONNECTIONS; c++) {
        if (!meter_afford(c, 1, 1)) continue;
        meter_events_begin(c, 0);
        while (!meter_events_are_over(c)) meter_add(c, 1000);
        total += service.meter.steps;
        meter_events_end(c, 0);
    }
    return total;
}

static void expensive_free_events_of_many_users_do_not_add_up(void)
{
    begin();
    give_each_connection_a_user();
    shares_next_turn(&service.shares);
    OK(encode_expensive_events() < EVENT_ALL_POOLS_STEPS + CONNECTIONS * 2000);
    end();
}

static void one_users_overdue_events_leave_room_for_another_user(void)
{
    struct work_clock clock = { 0 };

    begin();
    service.meter.cpu = &clock;
    shares_next_turn(&service.shares);
    OK(meter_afford(&greedy[0], EVENT_POOL_STEPS_MIN, 1));
    meter_events_begin(&greedy[0], 0);
    clock.cpu_ms = 300; /* during this delivery */
    meter_add(&greedy[0], EVENT_POOL_STEPS_MIN);
    meter_events_end(&greedy[0], 0);
    OK(encode_expensive_events() > 0);
    OK(meter_afford(&modest, 10000, 1));
    end();
}

static void a_users_events_end_by_the_clock_if_steps_miss_their_cost(void)
{
    struct work_clock clock = { 0 };

    begin();
    shares_next_turn(&service.shares);
    service.meter.cpu = &clock;
    OK(meter_afford(&greedy[0], EVENT_POOL_STEPS_MIN, 1));
    OK(meter_afford(&greedy[1], 1000, 1));
    clock.cpu_ms = 300;
    OK(!meter_afford(&greedy[2], 1000, 1));
    OK(meter_afford(&greedy[3], 1, 1) && meter_afford(&modest, 1000, 1));
    shares_next_turn(&service.shares);
    OK(meter_afford(&greedy[2], 1000, 1));
    end();
}

static void many_watches_earn_no_free_events_in_a_long_iteration(void)
{
    static struct work_clock cpu;

    begin();
    service.meter.cpu = &cpu;
    shares_next_turn(&service.shares);
    OK(meter_afford(&greedy[0], EVENT_POOL_STEPS, EVENT_POOL_STEPS));
    cpu.cpu_ms += 150;
    OK(!meter_afford(&greedy[1], EVENT_POOL_STEPS, EVENT_POOL_STEPS));
    OK(meter_afford(&modest, 1, 1));
    end();
}

static void a_user_with_many_affected_watches_is_evicted_from_a_long_iteration(void)
{
    static struct work_clock cpu;

    begin();
    service.meter.cpu = &cpu;
    shares_next_turn(&service.shares);
    OK(meter_may_visit(&greedy[0], 1000000));
    shares_next_turn(&service.shares);
    OK(meter_may_visit(&greedy[0], 100000));
    cpu.cpu_ms += 150;
    OK(meter_may_visit(&greedy[1], 100000));
    OK(!meter_may_visit(&greedy[2], 100000));
    OK(meter_may_visit(&modest, 1000));
    cpu.cpu_ms += 50;
    OK(!meter_may_visit(&modest, 1));
    end();
}

int main(void)
{
    TEST(many_watches_earn_no_free_events_in_a_long_iteration);
    TEST(a_user_with_many_affected_watches_is_evicted_from_a_long_iteration);
    TEST(a_delivery_costs_more_for_several_watches_and_in_a_long_burst);
    TEST(the_events_of_all_users_together_are_limited_except_for_the_free_ones);
    TEST(users_with_many_events_leave_room_for_another_users_burst);
    TEST(the_events_of_all_active_users_share_one_deadline);
    TEST(a_server_that_is_behind_ends_the_watches_that_keep_it_behind);
    TEST(the_free_events_of_many_users_do_not_add_up);
    TEST(expensive_free_events_of_many_users_do_not_add_up);
    TEST(one_users_overdue_events_leave_room_for_another_user);
    TEST(a_users_events_end_by_the_clock_if_steps_miss_their_cost);
    return tap_done();
}
