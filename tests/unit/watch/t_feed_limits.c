/* t_feed_limits.c -- the work of one turn of the feed is bounded, and users share it. */
#include "core/access/user_shares.h"
#include "tests/unit/watch/feed_fixture.h"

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
    feed.watches_max = 3 * FEED_RECLAIMS_A_STEP;
    IS(arm_until_rejected(1, NULL), feed.watches_max);
    feed_forget(&feed, 1);
    for (; has_work() && turns < 10; turns++) turn();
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
    feed.watches_max = 3 * FEED_RECLAIMS_A_STEP;
    IS(arm_until_rejected(1, &account), feed.watches_max);
    feed.watches_max++;
    IS(arm(1, UINT32_MAX, "/b"), 0);
    feed.io.lagged = count_lagged;
    feed_review(&feed, 1, 0, is_not_on_a, NULL);
    IS(lagged_count, 3 * FEED_RECLAIMS_A_STEP);
    IS(account, 1);
    IS(arm(1, 7, "/a"), 0); /* the ID of an ended watch */
    set("/a");
    set("/b");
    STR(told(), "1@1: 7 changed /a; 1@2: 4294967295 changed /b; ");
    watch_table_check(&feed.watches);
    for (; has_work() && turns < 10; turns++) turn();
    IS(turns, 3);
    IS(feed_count_of(&feed, 1), 2);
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

/* One transaction that sets /t/0, /t/1 and so on. */
static void set_many(int count)
{
    struct buf ops = { 0 };
    char path[16];

    for (int i = 0; i < count; i++) {
        snprintf(path, sizeof path, "/t/%d", i);
        op_encode(&ops, &(struct op){ .kind = OP_SET, .path = bytes_str(path) });
    }
    apply_slot(&ops, 1);
    buf_fini(&ops);
}

static void arm_trees(uint64_t owner, uint64_t count, uint64_t since)
{
    struct feed_wish wish = { .spec = { .owner = owner,
                                        .path = BYTES_LIT("/t"),
                                        .what = WATCH_TREE,
                                        .since = since },
                              .resumes = true };

    for (; wish.spec.id < count; wish.spec.id++) CHECK(feed_arm(&feed, &wish, zxid) >= 0);
}

static size_t firings[OWNERS + 1];

static bool count_firings(void *ctx, uint64_t owner, uint64_t z, const struct changes *c,
                          const struct watch_firing *f, size_t count)
{
    (void) ctx, (void) z, (void) c, (void) f;
    firings[owner] += count;
    return true;
}

static void begin_counting(void)
{
    begin();
    feed.io.events = count_firings;
    feed.io.lagged = count_lagged;
    memset(firings, 0, sizeof firings);
    lagged_count = 0;
    set("/other");
}

static void an_owner_with_too_many_firings_in_one_transaction_lags_alone(void)
{
    enum { WATCHES = 60, EVENTS = WATCH_OWNER_STEPS_MAX / WATCHES + 1 };

    begin_counting();
    arm_trees(1, WATCHES, zxid);
    arm_trees(2, 1, zxid);
    arm_trees(3, WATCHES, 0);
    set_many(EVENTS);
    run();
    IS(lagged_count, WATCHES);
    STR(told(), "tag 0 -21; ");
    OK(firings[1] == 0 && firings[2] == EVENTS && firings[3] == 0);
    end();
}

static void a_large_transaction_is_replayed_to_many_owners_in_several_steps(void)
{
    enum { WATCHES = 10, EVENTS = 5000 };

    begin_counting();
    set_many(EVENTS);
    for (uint64_t owner = 1; owner <= OWNERS; owner++) arm_trees(owner, WATCHES, 1);
    turn();
    OK(firings[1] > 0 && firings[OWNERS] == 0);
    run();
    for (uint64_t owner = 1; owner <= OWNERS; owner++) IS(firings[owner], WATCHES * EVENTS);
    end();
}

static void a_path_that_is_hit_very_often_loses_no_event_of_an_owner_that_is_behind(void)
{
    enum { HITS = 3 * WATCH_RANGES_MAX };

    begin_counting();
    IS(arm(1, 1, "/a"), 0);
    slow = true;
    for (int i = 0; i < HITS; i++) apply((const char *[]){ "/a", "/b" }, 2);
    OK(feed.watches.range_bytes <= WATCH_RANGES_MAX * 2 * sizeof(uint64_t));
    slow = false;
    run();
    IS(firings[1], HITS);
    IS(feed.watches.range_bytes, 0);
    end();
}

int main(void)
{
    TEST(a_full_server_has_room_for_users_with_few_watches);
    TEST(the_watches_of_a_forgotten_owner_are_freed_over_several_turns);
    TEST(a_review_ends_watches_at_once_and_frees_them_over_several_turns);
    TEST(different_long_paths_fill_a_server_sooner);
    TEST(an_owner_with_too_many_firings_in_one_transaction_lags_alone);
    TEST(a_large_transaction_is_replayed_to_many_owners_in_several_steps);
    TEST(a_path_that_is_hit_very_often_loses_no_event_of_an_owner_that_is_behind);
    return tap_done();
}
