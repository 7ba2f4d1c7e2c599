/* t_feed.c -- watches of many owners over live transactions and over the log: F1..F3.
 *
 * Method: slots are batches in memory, as the log would give them; what owners are told is
 * written down as text, or compared in the storm with a plain list of all that was done.
 * Replay: SEED=<n> ./t_feed */
#include "core/base/rng.h"
#include "tests/unit/watch/feed_fixture.h"

/* --- rules --- */

static void an_armed_watch_hears_of_what_comes(void)
{
    begin();
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    set("/a");
    set("/b");
    set("/a");
    STR(told(), "1@2: 1 changed /a; 1@4: 1 changed /a; ");
    feed_unarm(&feed, 1, 1);
    set("/a");
    STR(told(), "");
    end();
}

static void a_review_fails_a_watch_that_catches_up_and_reports_a_live_one(void)
{
    begin();
    set("/a");
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    IS(arm_since(1, 3, "/a", 1), FEED_LATER);
    feed_review(&feed, 1, 1, is_not_on_a, NULL);
    run();
    set("/a");
    set("/b");
    STR(told(), "1 lagged 1: 1; tag 3 -21; 1@4: 2 changed /b; ");
    end();
}

static void a_watch_that_comes_back_hears_of_what_it_missed_then_ends_its_tag(void)
{
    begin();
    for (int i = 0; i < 3; i++) set("/a"), set("/b");
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    run();
    STR(told(), "1@3: 9 changed /a; 1@5: 9 changed /a; tag 9 0; ");
    set("/a");
    STR(told(), "1@7: 9 changed /a; ");
    end();
}

static void void_batches_are_passed_over(void)
{
    begin();
    set("/a");
    apply(NULL, 0);
    set("/a");
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    run();
    STR(told(), "1@2: 9 changed /a; tag 9 0; ");
    end();
}

static void what_comes_while_one_catches_up_is_told_in_its_turn(void)
{
    begin();
    for (int i = 0; i < 10; i++) set("/b");
    set("/a");
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    turn();
    set("/a");
    STR(told(), "");
    run();
    char want[100];

    snprintf(want, sizeof want, "1@%d: 9 changed /a; 1@%d: 9 changed /a; tag 9 0; ",
             10 + 1, 10 + 2);
    STR(told(), want);
    end();
}

static void a_watch_joins_no_replay_that_has_passed_its_first_event(void)
{
    const char *paths[] = { "/c", "/b", "/a", "/c" };

    begin();
    apply(paths, 4);
    hurried = true;
    IS(arm_since(1, 1, "/a", 1), FEED_LATER);
    turn();
    turn();
    IS(arm_since(1, 2, "/b", 1), FEED_LATER);
    hurried = false;
    run();
    OK(strstr(told(), "1@2: 2 changed /b; ") != NULL);
    end();
}

static void an_owner_that_does_not_read_is_waited_for(void)
{
    begin();
    set("/a");
    set("/a");
    slow = true;
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    turn();
    STR(told(), "");
    slow = false;
    run();
    STR(told(), "1@2: 9 changed /a; tag 9 0; ");
    end();
}

static void a_review_ends_running_and_queued_snapshots(void)
{
    struct feed_wish wish = { .spec = { .owner = 1, .path = BYTES_LIT("/a"), .what = WATCH_TREE },
                              .snapshot = true };

    begin();
    for (; wish.spec.id < 4 * FEED_SNAPSHOTS_AT_ONCE; wish.spec.id++) CHECK(feed_arm(&feed, &wish, zxid) == 0);
    turn();
    feed_review(&feed, 1, 0, is_not_on_a, NULL);
    IS(feed.loaders.count, 0);
    end();
}

static void what_is_no_longer_kept_or_still_to_come_is_lagged(void)
{
    begin();
    for (int i = 0; i < 5; i++) set("/a");
    IS(arm_since(1, 9, "/a", 6), ERR_LAGGED);
    log_first = 4;
    IS(arm_since(1, 9, "/a", 1), FEED_LATER);
    run();
    char want[50];

    snprintf(want, sizeof want, "tag 9 %d; ", ERR_LAGGED);
    STR(told(), want);
    for (int i = 0; i < FEED_HISTORY_SLOTS && slot < SLOTS - 2; i++) apply(NULL, 0);
    if (slot > FEED_HISTORY_SLOTS) IS(arm_since(1, 9, "/a", 1), ERR_LAGGED);
    set("/a");
    STR(told(), "");
    end();
}

static void a_watch_that_cannot_be_told_more_is_gone_alone_and_its_owner_hears(void)
{
    begin();
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    set("/a");
    full = true;
    set("/a");
    full = false;
    set("/a");
    set("/b");
    STR(told(), "1@2: 1 changed /a; 1 lagged 2: 1; 1@5: 2 changed /b; ");
    IS(arm_since(1, 1, "/a", 2), FEED_LATER);
    run();
    STR(told(), "1@3: 1 changed /a; 1@4: 1 changed /a; tag 1 0; ");
    end();
}

static void an_owner_without_room_gets_every_event_later_and_in_order(void)
{
    const char *both[] = { "/a", "/b" };

    begin();
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    slow = true;
    apply(both, 2);
    slow = false;
    set("/a");
    STR(told(), "");
    IS(feed_position(&feed, 1), 0);
    run();
    set("/b");
    STR(told(), "1@1: 1 changed /a; 1@2: 2 changed /b; 1@3: 1 changed /a; 1@4: 2 changed /b; ");
    end();
}

static void owners_that_are_behind_read_only_their_slots_and_each_once(void)
{
    begin();
    for (uint64_t owner = 1; owner <= OWNERS; owner++) IS(arm(owner, 1, "/a"), 0);
    hurried = true;
    for (int i = 0; i < 300; i++) set(i % 100 == 0 ? "/a" : "/b");
    hurried = false;
    run();
    IS(slots_read, 3);
    end();
}

static void only_the_watches_whose_events_the_log_has_lost_lag(void)
{
    begin();
    set("/c");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    slow = true;
    set("/a");
    set("/a");
    slow = false;
    log_first = 3;
    run();
    set("/a");
    set("/b");
    STR(told(), "1 lagged 1: 1; 1@5: 2 changed /b; ");
    end();
}

static void a_review_claims_no_event_that_the_owner_has_yet_to_get(void)
{
    begin();
    set("/c");
    IS(arm(1, 1, "/a"), 0);
    slow = true;
    set("/a");
    set("/c");
    feed_review(&feed, 1, zxid, is_not_on_a, NULL);
    STR(told(), "1 lagged 1: 1; ");
    end();
}

static void giving_up_ends_only_the_watches_with_a_backlog(void)
{
    begin();
    set("/c");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 2, "/b"), 0);
    IS(feed_backlog(&feed, 1), 0);
    slow = true;
    set("/c");
    set("/a");
    IS(arm_since(2, 3, "/a", 1), FEED_LATER);
    IS(feed_backlog(&feed, 1), 1);
    IS(feed_backlog(&feed, 2), 2);
    feed_give_up(&feed, 1);
    feed_give_up(&feed, 2);
    STR(told(), "1 lagged 2: 1; ");
    feed_catch_up(&feed, 1);
    OK(!is_behind(1));
    slow = false;
    run();
    OK(feed_armed(&feed, 1, 2) && !feed_armed(&feed, 2, 3));
    IS(feed_backlog(&feed, 2), 0);
    end();
}

static void an_id_stands_once_and_a_bad_path_not_at_all(void)
{
    begin();
    set("/a");
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    IS(arm(1, 1, "/b"), ERR_BAD_PARAMS);
    IS(arm(2, 1, "/b"), 0);
    IS(arm_since(1, 2, "/a", 1), FEED_LATER);
    IS(arm(1, 2, "/a"), ERR_BAD_PARAMS);
    IS(arm(1, 3, "a"), ERR_BAD_PATH);
    end();
}

static void what_is_forgotten_is_told_nothing_and_ends_no_tag(void)
{
    begin();
    set("/a");
    set("/a");
    IS(arm(1, 1, "/a"), 0);
    IS(arm_since(1, 2, "/a", 1), FEED_LATER);
    IS(arm_since(2, 3, "/a", 1), FEED_LATER);
    feed_forget(&feed, 1);
    run();
    STR(told(), "2@2: 3 changed /a; tag 3 0; ");
    end();
}

/* --- the storm --- */

/* A client, as the library is one: it knows how far it is complete, comes back with that,
 * and must hear every change of its path once. */
static struct client {
    uint64_t complete, heard;
    bool there, armed;
    unsigned path;
} clients[OWNERS + 1];
static struct rng rng;
static uint64_t done[SLOTS * 4];           /* the path + 1 that a zxid changed */

static const char *const paths[PATHS] = { "/a", "/b", "/a/b", "/c", "/d" };

static bool storm_events(void *ctx, uint64_t owner, uint64_t z, const struct changes *ch,
                         const struct watch_firing *f, size_t count)
{
    struct client *c = &clients[owner];

    (void) ctx;
    if (rng_below(&rng, 60) == 0) return false;
    IS(count, 1);
    OK(bytes_equal(changes_at(ch, f->event)->path, bytes_str(paths[c->path])));
    for (uint64_t i = c->complete + 1; i < z; i++) OK(done[i] != c->path + 1);
    OK(z > c->complete);
    c->complete = z;
    c->heard++;
    return true;
}

static void storm_lagged(void *ctx, uint64_t owner, uint64_t z, const uint64_t *ids,
                         size_t count)
{
    struct client *c = &clients[owner];

    (void) ctx;
    IS(count, 1);
    IS(ids[0], owner);
    OK(z >= c->complete);
    for (uint64_t i = c->complete + 1; i <= z; i++) OK(done[i] != c->path + 1);
    c->complete = z;
    c->there = c->armed = false;
}

static void storm_ended(void *ctx, uint64_t tag, int code)
{
    struct client *c = &clients[tag];

    (void) ctx;
    OK(c->there && !c->armed);
    c->armed = code == 0;
    if (code != 0) c->there = false;
    if (code != 0) return;
    for (uint64_t i = c->complete + 1; i <= zxid; i++) OK(done[i] != c->path + 1);
    c->complete = zxid;
}

static void storm_comes(uint64_t owner)
{
    struct client *c = &clients[owner];
    const int code = arm_since(owner, owner, paths[c->path], c->complete);

    OK(code == 0 || code == FEED_LATER || code == ERR_LAGGED);
    if (code == ERR_LAGGED) c->complete = zxid; /* it reads again */
    c->there = code != ERR_LAGGED;
    c->armed = code == 0;
}

static void storm_step(void)
{
    const uint64_t owner = 1 + rng_below(&rng, OWNERS);
    const char *now[3];
    uint32_t count = 0;

    for (uint64_t n = rng_below(&rng, 4); count < n; count++) {
        const unsigned path = (unsigned) rng_below(&rng, PATHS);

        now[count] = paths[path];
        done[zxid + count + 1] = path + 1;
    }
    if (rng_below(&rng, 2) == 0) apply(now, count);
    if (!clients[owner].there) {
        if (rng_below(&rng, 3) == 0) storm_comes(owner);
    } else if (rng_below(&rng, 20) == 0) {
        feed_forget(&feed, owner);
        clients[owner].there = clients[owner].armed = false;
    }
    slow = rng_below(&rng, 4) == 0;
    hurried = rng_below(&rng, 4) == 0;
    if (rng_below(&rng, 3) == 0) turn();
}

static void every_client_hears_of_every_change_once_in_a_storm(void)
{
    uint64_t heard = 0;

    rng_init(&rng, tap_seed(20260711));
    begin();
    feed.io.events = storm_events;
    feed.io.lagged = storm_lagged;
    feed.io.ended = storm_ended;
    for (uint64_t i = 1; i <= OWNERS; i++) {
        clients[i] = (struct client){ .path = (unsigned) rng_below(&rng, PATHS) };
    }
    while (slot < SLOTS - 1) storm_step();
    slow = false;
    run();
    watch_table_check(&feed.watches);
    for (const struct client *c = clients + 1; c <= clients + OWNERS; c++) {
        heard += c->heard;
        for (uint64_t i = c->complete + 1; c->armed && i <= zxid; i++) OK(done[i] != c->path + 1);
    }
    printf("# %" PRIu64 " events told\n", heard);
    OK(heard > SLOTS / 4);
    end();
}

int main(void)
{
    TEST(an_armed_watch_hears_of_what_comes);
    TEST(a_watch_that_comes_back_hears_of_what_it_missed_then_ends_its_tag);
    TEST(void_batches_are_passed_over);
    TEST(what_comes_while_one_catches_up_is_told_in_its_turn);
    TEST(a_watch_joins_no_replay_that_has_passed_its_first_event);
    TEST(an_owner_that_does_not_read_is_waited_for);
    TEST(a_review_ends_running_and_queued_snapshots);
    TEST(what_is_no_longer_kept_or_still_to_come_is_lagged);
    TEST(a_watch_that_cannot_be_told_more_is_gone_alone_and_its_owner_hears);
    TEST(an_owner_without_room_gets_every_event_later_and_in_order);
    TEST(owners_that_are_behind_read_only_their_slots_and_each_once);
    TEST(only_the_watches_whose_events_the_log_has_lost_lag);
    TEST(a_review_claims_no_event_that_the_owner_has_yet_to_get);
    TEST(a_review_fails_a_watch_that_catches_up_and_reports_a_live_one);
    TEST(giving_up_ends_only_the_watches_with_a_backlog);
    TEST(an_id_stands_once_and_a_bad_path_not_at_all);
    TEST(what_is_forgotten_is_told_nothing_and_ends_no_tag);
    TEST(every_client_hears_of_every_change_once_in_a_storm);
    return tap_done();
}
