/* t_share.c -- what one connection may take of what all share, one rule a test. */
#include "core/server/clients/share.h"
#include "core/tree/tx_meter.h"
#include "tests/lib/tap.h"

static struct shares all;
static struct share greedy, modest;

static void fresh(void)
{
    all = (struct shares){ 0 };
    greedy = modest = (struct share){ 0 };
    shares_next_turn(&all);
}

static void spend_slice(struct share *s)
{
    while (!share_is_over(&all, s)) share_spend(&all, s, 0);
}

static void a_slice_ends_and_leaves_the_turn_to_others(void)
{
    fresh();
    spend_slice(&greedy);
    OK(!share_is_over(&all, &modest));
    OK(!shares_are_over(&all, false));
    share_spend(&all, &modest, 0);
    OK(!share_is_over(&all, &modest));
    OK(share_is_over(&all, &greedy));
}

static void a_turn_ends_for_all(void)
{
    fresh();
    for (int i = 0; i < SHARE_TURN_COST / SHARE_SLICE_COST; i++) {
        OK(!shares_are_over(&all, false));
        greedy = (struct share){ 0 };
        spend_slice(&greedy);
    }
    OK(shares_are_over(&all, false));
    OK(!share_is_over(&all, &modest)); /* it has had nothing yet */
}

static void who_comes_last_has_half_of_the_turn(void)
{
    fresh();
    share_spend(&all, &greedy, (SHARE_TURN_COST / 2 - 1) * SHARE_UNIT_BYTES);
    OK(shares_are_over(&all, true));
    OK(!shares_are_over(&all, false));
}

static void the_next_turn_gives_everybody_a_slice_again(void)
{
    fresh();
    share_spend(&all, &greedy, SHARE_TURN_COST * SHARE_UNIT_BYTES);
    OK(share_is_over(&all, &greedy));
    shares_next_turn(&all);
    OK(!share_is_over(&all, &greedy));
    OK(!shares_are_over(&all, true));
}

static void a_long_answer_costs_more_than_a_short_one(void)
{
    fresh();
    share_spend(&all, &modest, 10);
    IS(modest.spent, 1);
    share_spend(&all, &greedy, 100 * SHARE_UNIT_BYTES);
    IS(greedy.spent, 101);
}

/* However many ask for all that they can get, one that comes finds something. */
static void those_who_ask_for_much_leave_room_for_one_that_comes(void)
{
    enum { MAX = 10000, MANY = 40 };
    uint64_t held[MANY] = { 0 }, used = 0;

    for (int round = 0; round < MAX; round++) {
        for (int i = 0; i < MANY; i++) {
            if (held[i] >= share_of(MAX, used, SHARE_JOBS_MIN)) continue;
            held[i]++;
            used++;
        }
    }
    OK(used < MAX);
    OK(share_of(MAX, used, SHARE_JOBS_MIN) >= SHARE_JOBS_MIN);
    for (int i = 1; i < MANY; i++) OK(held[i] + 1 >= held[0] && held[i] <= held[0] + 1);
    IS(share_of(MAX, MAX, 5), 5);
    IS(share_of(MAX, MAX + 100, 0), 0);
}

static void one_user_cannot_spend_the_turn_of_others(void)
{
    struct share user = { 0 };

    fresh();
    share_of_user_spend(&all, &user, share_spend(&all, &modest, 0));
    OK(!share_of_user_is_over(&all, &user));
    for (int i = 0; i < 3; i++) share_of_user_spend(&all, &user, share_spend(&all, &greedy, 1 << 20));
    OK(share_of_user_is_over(&all, &user));
    OK(!shares_are_over(&all, true));
    shares_next_turn(&all);
    OK(!share_of_user_is_over(&all, &user));
}

/* Each one asks in each turn, and the first in line asks again as soon as it is served. */
static void connections_take_turns_at_large_responses(void)
{
    enum { COUNT = 50, ROUNDS = 4, OF_A_TURN = 2 };
    uint64_t tickets[COUNT] = { 0 };
    int served[COUNT] = { 0 };

    fresh();
    for (int turn = 0; turn < ROUNDS * COUNT / OF_A_TURN; turn++) {
        for (int i = 0; i < COUNT; i++) {
            if (share_large_must_wait(&all, &tickets[i])) continue;
            share_large_spend(&all, &tickets[i], SHARE_LARGE_TURN_BYTES / OF_A_TURN);
            served[i]++;
        }
        IS(all.large_bytes, SHARE_LARGE_TURN_BYTES);
        shares_next_turn(&all);
    }
    for (int i = 0; i < COUNT; i++) OK(served[i] >= ROUNDS - 1 && served[i] <= ROUNDS + 1);
}

static void a_connection_that_stops_asking_delays_large_responses_by_one_turn(void)
{
    uint64_t first = 0, gone = 0, later = 0;

    fresh();
    share_large_spend(&all, &first, SHARE_LARGE_TURN_BYTES);
    OK(share_large_must_wait(&all, &gone));
    shares_next_turn(&all);
    OK(share_large_must_wait(&all, &later));
    shares_next_turn(&all);
    OK(!share_large_must_wait(&all, &later));
}

static void free_events_reach_any_number_of_connections(void)
{
    struct event_pool pool = { 0 };

    event_pool_refill(&pool, 1, true);
    for (int i = 0; i < EVENT_POOL_STEPS; i++) {
        struct share one = { 0 };

        if (!event_pool_take(&pool, &one, 9, 18)) break;
        pool.unbilled++;
    }
    IS(pool.unbilled, EVENT_POOL_STEPS);
}

static void the_connection_that_took_most_events_is_refused_first(void)
{
    struct event_pool pool = { 0 };

    fresh();
    event_pool_refill(&pool, 1, false);
    for (int i = 0; i < EVENT_POOL_STEPS && event_pool_take(&pool, &greedy, 100, 0); i++) continue;
    OK(pool.used > EVENT_POOL_STEPS / 4 && pool.used < EVENT_POOL_STEPS / 2);
    OK(event_pool_take(&pool, &modest, EVENT_POOL_STEPS / 8, 0));
}

static void a_pool_in_debt_refuses_free_events_and_refills_slowly_beside_other_users(void)
{
    struct event_pool pool = { 0 };

    fresh();
    event_pool_refill(&pool, 1, true);
    event_pool_charge(&pool, &greedy, EVENT_POOL_STEPS + EVENT_POOL_DEBT_STEPS);
    OK(!event_pool_take(&pool, &modest, 1, 18));
    event_pool_refill(&pool, 2, true);
    IS(pool.size - pool.used, EVENT_POOL_REFILL_STEPS);
    event_pool_refill(&pool, 3, false);
    IS(pool.size - pool.used, EVENT_POOL_STEPS);
}

static void an_expensive_transaction_leaves_a_part_of_the_pool_and_all_free_events(void)
{
    struct event_pool pool = { 0 };
    struct share one = { 0 }, other = { 0 };

    event_pool_refill(&pool, 1, false);
    event_pool_shrink(&pool, &(struct shares){ .applied_cost = TX_COST_MAX / 2 }, false);
    OK(!event_pool_take(&pool, &one, EVENT_POOL_STEPS_MIN / 2 + 1, 0));
    OK(event_pool_take(&pool, &one, EVENT_POOL_STEPS_MIN / 2, 0));
    event_pool_refill(&pool, 2, false);
    event_pool_shrink(&pool, &(struct shares){ .applied_cost = 0 }, false);
    OK(event_pool_take(&pool, &one, EVENT_POOL_STEPS / 2, 0));
    event_pool_shrink(&pool, &(struct shares){ .applied_cost = UINT64_MAX }, false);
    OK(event_pool_take(&pool, &other, 10, 10));
}

int main(void)
{
    TEST(a_slice_ends_and_leaves_the_turn_to_others);
    TEST(a_turn_ends_for_all);
    TEST(one_user_cannot_spend_the_turn_of_others);
    TEST(connections_take_turns_at_large_responses);
    TEST(a_connection_that_stops_asking_delays_large_responses_by_one_turn);
    TEST(who_comes_last_has_half_of_the_turn);
    TEST(the_next_turn_gives_everybody_a_slice_again);
    TEST(a_long_answer_costs_more_than_a_short_one);
    TEST(those_who_ask_for_much_leave_room_for_one_that_comes);
    TEST(free_events_reach_any_number_of_connections);
    TEST(the_connection_that_took_most_events_is_refused_first);
    TEST(a_pool_in_debt_refuses_free_events_and_refills_slowly_beside_other_users);
    TEST(an_expensive_transaction_leaves_a_part_of_the_pool_and_all_free_events);
    return tap_done();
}
