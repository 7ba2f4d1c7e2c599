/* t_fair.c -- a queue in flows that take turns, one rule a test; then a seeded storm against a
 * plain list. Replay it with:  SEED=<n> ./t_fair */
#include "core/base/check.h"
#include "core/base/rng.h"
#include "core/replica/fair.h"
#include "core/server/loop/flow.h"
#include "tests/lib/tap.h"

enum { ITEMS = 400 };

static struct fair f;
static struct thing {
    struct fair_item item;
    uint32_t origin;
    uint64_t flow, number; /* when it was pushed; 0: it is not in the queue */
} things[ITEMS];
static uint64_t pushed;

static void push(int i, uint32_t origin, uint64_t flow)
{
    things[i].origin = origin;
    things[i].flow = flow;
    things[i].number = ++pushed;
    fair_push(&f, origin, flow, &things[i].item);
}

static int first(void)
{
    struct fair_item *item = fair_first(&f);

    return item == NULL ? -1 : (int)(CONTAINER_OF(item, struct thing, item) - things);
}

static int take_at(uint64_t cost)
{
    int i = first();

    CHECK(i >= 0);
    fair_end(&f, cost);
    things[i].number = 0;
    return i;
}

static int take(void) /* a dear one */
{
    return take_at(FAIR_TURN);
}

static void within_a_flow_the_order_is_kept(void)
{
    for (int i = 0; i < 5; i++) push(i, 1, 7);
    for (int i = 0; i < 5; i++) IS(take(), i);
    IS(first(), -1);
}

static void a_flow_that_rests_is_passed_over_and_keeps_its_order(void)
{
    for (int i = 0; i < 3; i++) push(i, 1, 7);
    push(10, 1, 8);
    fair_rest(&f, 1);
    push(3, 1, 7);
    IS(take(), 10);
    IS(first(), -1);
    fair_remove(&f, &things[1].item);
    things[1].number = 0;
    push(11, 1, 9);
    fair_wake(&f);
    IS(take(), 11);
    IS(take(), 0);
    IS(take(), 2);
    IS(take(), 3);
    IS(first(), -1);
}

static void flows_take_turns(void)
{
    for (int i = 0; i < 10; i++) push(i, 1, 7);
    push(20, 1, 8);
    push(21, 2, 7); /* another origin's is another flow */
    push(22, 1, 8);
    IS(take(), 0);
    IS(take(), 20);
    IS(take(), 21);
    IS(take(), 1);
    IS(take(), 22);
    for (int i = 2; i < 10; i++) IS(take(), i);
    IS(f.count, 0);
}

static uint64_t flow_of(uint64_t user, uint64_t connection)
{
    return user << FAIR_USER_SHIFT | connection;
}

static void who_opens_more_connections_gets_no_more(void)
{
    for (int i = 0; i < 10; i++) push(i, 1 + (uint32_t)i % 3, flow_of(5, (uint64_t)i)); /* at three servers */
    push(20, 1, flow_of(6, 1));
    push(21, 1, flow_of(6, 1));
    push(22, 2, 7); /* nobody's */
    IS(take(), 0);
    IS(take(), 20);
    IS(take(), 22);
    IS(take(), 1);
    IS(take(), 21);
    for (int i = 2; i < 10; i++) IS(take(), i);
    IS(f.count, 0);
    IS(f.crowds.count, 0);
}

static void a_paused_user_is_passed_over_on_all_its_flows(void)
{
    push(0, 1, flow_of(5, 1));
    push(1, 2, flow_of(5, 2));
    push(10, 1, flow_of(6, 1));
    fair_pause(&f);
    push(2, 3, flow_of(5, 3));
    IS(take(), 10);
    IS(first(), -1);
    fair_resume(&f);
    for (int i = 0; i < 3; i++) IS(take(), i);
    IS(f.count, 0);
}

static void the_flows_of_a_user_take_turns_across_pauses(void)
{
    for (int i = 0; i < 4; i++) push(i, 1, flow_of(5, (uint64_t) i / 2));
    IS(take_at(1), 0);
    fair_pause(&f);
    fair_resume(&f);
    IS(take_at(1), 2);
    while (first() >= 0) (void) take();
}

static void within_a_user_connections_take_turns(void)
{
    for (int i = 0; i < 5; i++) push(i, 1, flow_of(5, 1));
    push(20, 1, flow_of(5, 2));
    push(21, 1, flow_of(6, 1));
    IS(take(), 0);
    IS(take(), 21);
    IS(take(), 20);
    for (int i = 1; i < 5; i++) IS(take(), i);
    IS(f.count, 0);
}

/* A turn of cheap things is as long for a crowd of connections as for one. */
static void a_crowd_has_one_turn_for_all(void)
{
    for (int i = 0; i < FAIR_TURN + 8; i++) push(i, 1, flow_of(5, (uint64_t)i));
    push(200, 1, 8);
    for (int i = 0; i < FAIR_TURN; i++) IS(take_at(1), i);
    IS(take_at(1), 200);
    while (first() >= 0) (void)take();
}

static void a_turn_is_some_cheap_things(void)
{
    for (int i = 0; i < FAIR_TURN + 5; i++) push(i, 1, 7);
    push(100, 1, 8);
    for (int i = 0; i < FAIR_TURN; i++) IS(take_at(1), i);
    IS(take_at(1), 100);
    for (int i = FAIR_TURN; i < FAIR_TURN + 5; i++) IS(take_at(1), i);
    push(1, 1, 1); /* a turn that was not used up is nobody's */
    push(2, 1, 2);
    push(3, 1, 2);
    IS(take_at(FAIR_TURN - 1), 1);
    IS(take_at(FAIR_TURN - 1), 2);
    IS(take_at(1), 3);
}

static void whose_turn_it_is_stays_so_until_it_is_removed(void)
{
    push(1, 1, 1);
    push(2, 1, 2);
    for (int i = 10; i < 30; i++) {
        push(i, 1, (uint64_t)i);
        IS(first(), 1);
    }
    IS(take(), 1);
    IS(take(), 2);
    while (first() >= 0) (void)take();
}

static void what_is_removed_is_never_met(void)
{
    for (int i = 0; i < 6; i++) push(i, 1, (uint64_t)i % 2);
    for (int i = 0; i < 6; i += 2) {
        fair_remove(&f, &things[i].item);
        OK(!fair_holds(&things[i].item));
        things[i].number = 0;
    }
    for (int i = 1; i < 6; i += 2) IS(take(), i);
}

/* Nobody waits for more than one thing of each other flow. */
static void push_cheap(int i, uint64_t flow)
{
    push(i, 1, flow);
    fair_hurry(&f, &things[i].item);
}

static void what_looks_cheap_waits_for_one_dear_thing_and_not_for_a_round(void)
{
    for (int i = 0; i < 50; i++) push(i, 1, 1 + (uint64_t) i);
    push_cheap(50, 1); /* it stays behind what its flow has */
    push_cheap(100, 100);
    push_cheap(101, 101);
    IS(take(), 0);
    IS(take_at(1), 100);
    IS(take_at(1), 101);
    for (int i = 1; i <= 50; i++) IS(take(), i);
}

static void what_only_looks_cheap_does_not_stop_the_round(void)
{
    for (int i = 0; i < 3; i++) push(i, 1, 1 + (uint64_t) i);
    push_cheap(100, 100);
    for (int i = 0; i < 3; i++) {
        IS(take(), i);
        push_cheap(101 + i, 101 + (uint64_t) i);
        IS(take(), 100 + i);
    }
    IS(take(), 103);
}

static void an_administrator_passes_users_whose_writes_only_look_cheap(void)
{
    push(0, 1, flow_of_user(0, 1));
    for (int i = 1; i < 50; i++) push_cheap(i, flow_of_user(flow_of(2 * (uint64_t) i, 0), 1));
    IS(take(), 0);
    IS(take(), 1);
    for (int i = 2; i < 50; i++) {
        push_cheap(100, i % 2 == 0 ? 7 : flow_of_admin(flow_of((uint64_t) i, 0), 7));
        IS(take(), i);
        IS(take(), 100);
    }
    IS(first(), -1);
}

static void expensive_attempts_that_are_put_off_end_their_users_turn(void)
{
    for (int i = 0; i < 3; i++) push(i, 1, flow_of(1, (uint64_t) i));
    push(10, 1, flow_of(2, 10));
    fair_rest(&f, FAIR_TURN);
    fair_wake(&f);
    IS(take(), 10);
    for (int i = 0; i < 3; i++) IS(take(), (i + 1) % 3);
}

static void in_a_storm_each_flow_keeps_its_order_and_nothing_is_lost(void)
{
    uint64_t newest[4][8] = { 0 };
    struct rng rng;

    rng_init(&rng, tap_seed(20261124));
    for (int step = 0; step < 100000; step++) {
        int i = (int)rng_below(&rng, ITEMS);
        if (things[i].number == 0) {
            const uint64_t flow = rng_below(&rng, 8);
            push(i, (uint32_t)rng_below(&rng, 4), flow_of(flow % 3, flow));
            if (rng_below(&rng, 2) == 0) fair_hurry(&f, &things[i].item);
            if (rng_below(&rng, 50) == 0) fair_rest(&f, rng_below(&rng, 2 * FAIR_TURN));
            if (rng_below(&rng, 20) == 0 || first() < 0) fair_wake(&f);
        } else if (rng_below(&rng, 3) == 0) {
            fair_remove(&f, &things[i].item);
            things[i].number = 0;
        } else {
            if (first() < 0) fair_wake(&f);
            i = first();
            uint64_t *last = &newest[things[i].origin][things[i].flow % 8];
            CHECK(things[i].number > *last);
            *last = things[i].number;
            (void)take();
        }
    }
    size_t left = 0;
    for (int i = 0; i < ITEMS; i++) left += things[i].number != 0;
    IS(f.count, left);
    fair_wake(&f);
    while (first() >= 0) (void)take();
    IS(f.count, 0);
}

int main(void)
{
    fair_init(&f);
    TEST(within_a_flow_the_order_is_kept);
    TEST(a_flow_that_rests_is_passed_over_and_keeps_its_order);
    TEST(flows_take_turns);
    TEST(who_opens_more_connections_gets_no_more);
    TEST(a_paused_user_is_passed_over_on_all_its_flows);
    TEST(the_flows_of_a_user_take_turns_across_pauses);
    TEST(within_a_user_connections_take_turns);
    TEST(a_crowd_has_one_turn_for_all);
    TEST(a_turn_is_some_cheap_things);
    TEST(whose_turn_it_is_stays_so_until_it_is_removed);
    TEST(what_is_removed_is_never_met);
    TEST(what_looks_cheap_waits_for_one_dear_thing_and_not_for_a_round);
    TEST(what_only_looks_cheap_does_not_stop_the_round);
    TEST(an_administrator_passes_users_whose_writes_only_look_cheap);
    TEST(expensive_attempts_that_are_put_off_end_their_users_turn);
    TEST(in_a_storm_each_flow_keeps_its_order_and_nothing_is_lost);
    fair_fini(&f);
    return tap_done();
}
