/* t_feed_limits.c -- the work of one turn of the feed is bounded, and users share it. */
#include "core/access/user_shares.h"
#include "tests/unit/watch/feed_fixture.h"

static void a_turn_reads_fewer_slots_when_many_watches_catch_up(void)
{
    enum { SLOTS_A_TURN = 4, WATCHERS = FEED_REPLAY_VISITS_A_TURN / SLOTS_A_TURN };
    int turns = 0;

    begin();
    feed.watches_max = WATCHERS;
    for (int i = 0; i <= 3 * SLOTS_A_TURN; i++) set("/b");
    for (uint64_t owner = 1; owner <= WATCHERS; owner++)
        IS(arm_since(owner, 9, "/a", 1), FEED_LATER);
    for (; feed_again(&feed); turns++) turn();
    IS(turns, 3);
    for (uint64_t owner = 1; owner <= WATCHERS; owner++) feed_forget(&feed, owner);
    end();
}

/* The last owner belongs to one user, and all other owners to another. */
static struct user_turns *on_turns(void *ctx, uint64_t owner)
{
    static struct user_turns users[2];

    (void) ctx;
    return &users[owner == OWNERS];
}

static void the_long_replays_of_one_user_do_not_delay_the_replay_of_another(void)
{
    begin();
    feed.io.turns = on_turns;
    for (int i = 0; i < 8 * FEED_SLOTS_A_TURN; i++) set("/b");
    for (uint64_t owner = 1; owner < OWNERS; owner++)
        IS(arm_since(owner, 1, "/a", owner), FEED_LATER);
    IS(arm_since(OWNERS, 2, "/a", zxid - 1), FEED_LATER);
    turn();
    turn();
    STR(told(), "tag 2 0; ");
    end();
}

static void the_many_replays_of_one_user_do_not_shorten_the_turn_of_another(void)
{
    enum { REPLAYS = 8 * FEED_REPLAY_VISITS_A_TURN / FEED_SLOTS_A_TURN };

    begin();
    feed.io.turns = on_turns;
    for (int i = 0; i < REPLAYS + 4 * FEED_SLOTS_A_TURN; i++) set("/b");
    for (uint64_t i = 1; i <= REPLAYS; i++)
        IS(arm_since(1, i, "/a", REPLAYS + 1 - i), FEED_LATER);
    IS(arm_since(OWNERS, 2, "/a", zxid - FEED_SLOTS_A_TURN / 2), FEED_LATER);
    for (int i = 0; i < 4; i++) turn();
    STR(told(), "tag 2 0; ");
    end();
}

static struct user_turns *on_turns_of_three(void *ctx, uint64_t owner)
{
    static struct user_turns users[3];

    (void) ctx;
    return &users[owner - 1];
}

/* Owners 1 and 3 each leave after their turn, and come back. */
static void a_user_who_leaves_does_not_cost_the_next_one_its_turn(void)
{
    begin();
    feed.io.turns = on_turns_of_three;
    feed.turns = 1;
    for (int i = 0; i < 8 * FEED_SLOTS_A_TURN; i++) set("/b");
    IS(arm_since(1, 1, "/a", 1), FEED_LATER);
    IS(arm_since(2, 2, "/a", zxid - 1), FEED_LATER);
    IS(arm_since(3, 3, "/a", 1), FEED_LATER);
    for (uint64_t owner = 1; owner <= 3; owner += 2) {
        turn();
        feed_forget(&feed, owner);
        turn();
        IS(arm_since(owner, owner, "/a", 1), FEED_LATER);
    }
    STR(told(), "tag 2 0; ");
    end();
}

static void a_failed_replay_costs_a_turn_one_step_for_each_watch_of_its_owner(void)
{
    enum { REPLAYS = 4, WATCHES = FEED_REPLAY_STEPS_A_TURN / 2 };
    int turns = 0;

    begin();
    for (int i = 0; i <= REPLAYS; i++) set("/a");
    log_first = slot + 1;
    for (uint64_t i = 1; i <= WATCHES; i++) CHECK(arm(1, REPLAYS + i, "/b") == 0);
    for (uint64_t since = REPLAYS; since > 0; since--)
        IS(arm_since(1, since, "/a", since), FEED_LATER);
    for (; feed_again(&feed); turns++) turn();
    IS(turns, REPLAYS / 2);
    IS(feed_count_of(&feed, 1), WATCHES);
    end();
}

static void an_owner_that_is_waited_for_costs_a_turn_nothing(void)
{
    begin();
    set("/a");
    set("/a");
    slow = true;
    IS(arm_since(1, 1, "/a", 1), FEED_LATER);
    for (uint64_t id = 2; id < 20; id++) {
        const struct feed_wish wish = {
            .spec = { .owner = 2, .id = id, .path = BYTES_LIT("/a"), .what = WATCH_TREE },
            .snapshot = true
        };

        IS(feed_arm(&feed, &wish, zxid), 0);
    }
    turn();
    IS(waits_asked, 2);
    turn();
    OK(!feed_again(&feed));
    IS(waits_asked, 2);
    for (uint64_t id = 2; id < 20; id++) feed_unarm(&feed, 2, id);
    IS(feed.loaders.count, 1);
    end();
}

static size_t arm_until_rejected(uint64_t owner, uint64_t *account)
{
    struct feed_wish wish = { .spec = { .owner = owner,
                                        .path = BYTES_LIT("/a"),
                                        .what = WATCH_DATA,
                                        .account = account },
                              .owner_max = SIZE_MAX };

    while (feed_arm(&feed, &wish, zxid) == 0) wish.spec.id++;
    return feed_count_of(&feed, owner);
}

static void a_full_server_has_room_for_users_with_few_watches(void)
{
    uint64_t large = 0, small = 0;

    begin();
    feed.watches_max = 1600;
    IS(arm_until_rejected(1, &large), 1600);
    IS(arm_until_rejected(2, &small), 100);
    end();
}

static void the_watches_of_a_forgotten_owner_are_freed_over_several_turns(void)
{
    int turns = 0;

    begin();
    feed.watches_max = 3 * FEED_RECLAIMS_A_TURN;
    IS(arm_until_rejected(1, NULL), feed.watches_max);
    feed_forget(&feed, 1);
    for (; feed_again(&feed) && turns < 10; turns++) turn();
    IS(turns, 3);
    IS(feed.watches.paths.count, 0);
    end();
}

static size_t lagged_count;

static void count_lagged(void *ctx, uint64_t owner, uint64_t z, const uint64_t *ids,
                         size_t count)
{
    (void) ctx, (void) owner, (void) z, (void) ids;
    lagged_count += count;
}

static void a_review_ends_watches_at_once_and_frees_them_over_several_turns(void)
{
    uint64_t account = 0;
    int turns = 0;

    begin();
    feed.watches_max = 3 * FEED_RECLAIMS_A_TURN;
    IS(arm_until_rejected(1, &account), feed.watches_max);
    feed.watches_max++;
    IS(arm(1, UINT32_MAX, "/b"), 0);
    feed.io.lagged = count_lagged;
    feed_review(&feed, 1, 0, is_not_on_a, NULL);
    IS(lagged_count, 3 * FEED_RECLAIMS_A_TURN);
    IS(account, 1);
    IS(arm(1, 7, "/a"), 0); /* the ID of an ended watch */
    set("/a");
    set("/b");
    STR(told(), "1@1: 7 changed /a; 1@2: 4294967295 changed /b; ");
    watch_table_check(&feed.watches);
    for (; feed_again(&feed) && turns < 10; turns++) turn();
    IS(turns, 3);
    IS(feed_count_of(&feed, 1), 2);
    end();
}

static bool evict(uint64_t owner, uint32_t visits)
{
    tell("%" PRIu64 " evicted for %" PRIu32, owner, visits);
    feed_forget(&feed, owner);
    return true;
}

static void ending_one_of_several_watches_counts_toward_eviction(void)
{
    begin();
    feed.watches.evicts = evict;
    for (uint64_t id = 0; id < WATCH_FEW; id++) IS(arm(1, id, id == 0 ? "/a" : "/b"), 0);
    poor = 1;
    set("/a");
    STR(told(), "1 lagged 0: 0; ");
    IS(arm(1, 0, "/a"), 0);
    IS(arm(1, WATCH_FEW, "/b"), 0);
    set("/a");
    STR(told(), "1 evicted for 4");
    end();
}

static int arm_on_long_path(uint64_t id, uint64_t name)
{
    char path[2 * FEED_PATH_BYTES + 1];

    snprintf(path, sizeof path, "/%0*" PRIu64, (int) sizeof path - 2, name);
    return arm(1, id, path);
}

static void different_long_paths_fill_a_server_sooner(void)
{
    begin();
    feed.watches_max = 100;
    for (uint64_t id = 0; id < 40; id++) IS(arm_on_long_path(id, 0), 0);
    for (uint64_t id = 101; id < 150; id++) IS(arm_on_long_path(id, id), 0);
    IS(arm_on_long_path(150, 150), ERR_BUSY);
    feed_unarm(&feed, 1, 101);
    IS(arm_on_long_path(150, 150), 0);
    end();
}

static void the_watches_of_an_unaffordable_replay_are_freed_over_several_turns(void)
{
    int turns = 0;

    begin();
    set("/a");
    set("/a");
    struct feed_wish wish = {
        .spec = { .owner = 1, .path = BYTES_LIT("/a"), .what = WATCH_DATA, .since = 1 },
        .resumes = true
    };

    for (; wish.spec.id < 3 * FEED_RECLAIMS_A_TURN; wish.spec.id++)
        CHECK(feed_arm(&feed, &wish, zxid) == FEED_LATER);
    poor = 1;
    for (; feed_again(&feed) && turns < 10; turns++) turn();
    STR(told(), "tag 0 -21; ");
    IS(turns, 3);
    end();
}

static void an_owner_that_cannot_afford_a_transaction_lags_alone(void)
{
    begin();
    set("/a");
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    IS(arm_since(1, 3, "/a", 1), FEED_LATER);
    IS(arm(2, 1, "/a"), 0);
    poor = 1;
    set("/a");
    STR(told(), "1 lagged 2: 1; 2@3: 1 changed /a; ");
    IS(charged[1], 2); /* the watch that catches up was passed over */
    IS(feed_count_of(&feed, 1), 1);
    run();
    STR(told(), "tag 3 -21; ");
    end();
}

static void a_replay_pauses_within_a_slot_and_charges_no_other_owner(void)
{
    enum {
        OTHERS = CONN_WATCHES_MAX / 4,
        TXNS = 2 * FEED_REPLAY_STEPS_A_TURN / OTHERS + 4
    };
    const char *paths[TXNS];
    struct buf all = { 0 }, expected = { 0 };

    begin();
    set("/b");
    for (int i = 0; i < TXNS; i++) paths[i] = "/a";
    apply(paths, TXNS);
    for (uint64_t id = 1; id <= OTHERS; id++) IS(arm(2, id, "/a"), 0);
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    turn();
    OK(charged[1] > 0 && charged[1] < TXNS);
    IS(arm_since(1, 8, "/a", 1), FEED_LATER); /* it must not join the first one now */
    run();
    buf_put_text(&all, told());
    buf_put_u8(&all, '\0');
    for (int i = 0; i < 2 * TXNS; i++) {
        buf_clear(&expected);
        buf_printf(&expected, "1@%d: %d changed /a;%c", 2 + i / 2, 8 + i % 2, '\0');
        OK(strstr((const char *) all.ptr, (const char *) expected.ptr) != NULL);
    }
    IS(charged[1], 2 * TXNS);
    IS(charged[2], 0);
    buf_fini(&all);
    buf_fini(&expected);
    end();
}

static void an_expensive_transaction_pauses_replays_for_another_turn(void)
{
    begin();
    for (int i = 0; i < 3; i++) set("/a");
    for (uint64_t owner = 2; owner <= 5; owner++) {
        for (uint64_t id = 1; id <= FEED_REPLAY_STEPS_A_TURN; id++)
            CHECK(arm(owner, id, "/a") == 0);
    }
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    turn();
    turn();
    STR(told(), "1@2: 9 changed /a; ");
    run();
    STR(told(), "1@3: 9 changed /a; tag 9 0; ");
    for (uint64_t owner = 2; owner <= 5; owner++) feed_forget(&feed, owner);
    end();
}

int main(void)
{
    TEST(a_turn_reads_fewer_slots_when_many_watches_catch_up);
    TEST(the_long_replays_of_one_user_do_not_delay_the_replay_of_another);
    TEST(the_many_replays_of_one_user_do_not_shorten_the_turn_of_another);
    TEST(a_user_who_leaves_does_not_cost_the_next_one_its_turn);
    TEST(a_failed_replay_costs_a_turn_one_step_for_each_watch_of_its_owner);
    TEST(an_owner_that_is_waited_for_costs_a_turn_nothing);
    TEST(a_full_server_has_room_for_users_with_few_watches);
    TEST(the_watches_of_a_forgotten_owner_are_freed_over_several_turns);
    TEST(a_review_ends_watches_at_once_and_frees_them_over_several_turns);
    TEST(ending_one_of_several_watches_counts_toward_eviction);
    TEST(different_long_paths_fill_a_server_sooner);
    TEST(the_watches_of_an_unaffordable_replay_are_freed_over_several_turns);
    TEST(an_owner_that_cannot_afford_a_transaction_lags_alone);
    TEST(a_replay_pauses_within_a_slot_and_charges_no_other_owner);
    TEST(an_expensive_transaction_pauses_replays_for_another_turn);
    return tap_done();
}
