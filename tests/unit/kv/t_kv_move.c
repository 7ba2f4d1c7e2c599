/* t_kv_move.c -- changes leave an overlay: they are dropped, moved to the one below, or handed
 * on to another one. */
#include "tests/lib/storage/kv_rig.h"

static void put_stamped(const char *key, uint64_t stamp)
{
    kv_put(&high, bytes_str(key), BYTES_LIT("v"), stamp);
}

static void clear_shows_what_is_below_again(void)
{
    fresh();
    put(&low, "a", "1");
    put(&high, "a", "2");
    put(&high, "b", "2");
    kv_overlay_clear(&high);
    kv_overlay_check(&high);
    STR(get(&high, "a"), "1");
    STR(get(&high, "b"), "-");
    IS(high.count, 0);
    IS(high.bytes, 0);
}

static void forget_drops_what_is_stamped_so_or_lower(void)
{
    fresh();
    put_stamped("a", 5);
    put_stamped("b", 6);
    put_stamped("c", 7);
    kv_overlay_forget(&high, 6);
    STR(get(&high, "a"), "-");
    STR(get(&high, "b"), "-");
    STR(get(&high, "c"), "v");
    kv_overlay_check(&high);
}

static void forget_keeps_a_key_that_was_changed_again(void)
{
    fresh();
    put_stamped("a", 5);
    put_stamped("a", 7);
    kv_overlay_forget(&high, 6);
    STR(get(&high, "a"), "v");
    kv_overlay_forget(&high, 7);
    STR(get(&high, "a"), "-");
}

static void move_carries_changes_and_deletions_with_the_new_stamp(void)
{
    struct kv_overlay top;

    fresh();
    put(&low, "a", "1");
    put(&high, "b", "1");
    kv_overlay_init(&top, &high.view, seed + 2);
    put(&top, "b", "2");
    put(&top, "c", "2");
    drop(&top, "a");
    kv_overlay_move(&top, &high, 9);
    kv_overlay_check(&top);
    kv_overlay_check(&high);
    IS(top.count, 0);
    STR(get(&high, "a"), "-");
    STR(get(&high, "b"), "2");
    STR(get(&high, "c"), "2");
    kv_overlay_forget(&high, 8);
    STR(get(&high, "c"), "2");
    kv_overlay_forget(&high, 9);
    STR(get(&high, "a"), "1");
    kv_overlay_fini(&top);
}

static void a_deletion_moved_onto_nothing_leaves_nothing(void)
{
    fresh();
    put(&low, "a", "1");
    drop(&high, "a");
    drop(&high, "b");
    kv_overlay_move(&high, &low, 2);
    kv_overlay_check(&low);
    IS(low.count, 0);
}

static void a_key_is_new_no_more_once_it_has_moved_down(void)
{
    fresh();
    high.settled = true;
    put_new(&high, "a", "1");
    kv_overlay_move(&high, &low, 2);
    put(&high, "a", "2");
    drop(&high, "a");
    STR(get(&high, "a"), "-");
    STR(get(&low, "a"), "1");
    kv_overlay_check(&high);
}

static void a_large_value_moves_down_where_it_lies(void)
{
    static char large[100000];
    struct bytes before, after;

    fresh();
    memset(large, 'x', sizeof large - 1);
    put(&high, "large", large);
    put(&high, "small", "value");
    OK(kv_get(&high.view, BYTES_LIT("large"), &before));
    kv_overlay_move(&high, &low, 1);
    kv_overlay_check(&high);
    kv_overlay_check(&low);
    OK(kv_get(&low.view, BYTES_LIT("large"), &after));
    OK(after.ptr == before.ptr);
    STR(get(&low, "small"), "value");
    put(&high, "large", "small by now");
    kv_overlay_move(&high, &low, 2);
    kv_overlay_check(&low);
    STR(get(&low, "large"), "small by now");
}

static void what_is_handed_on_leaves_an_overlay_as_good_as_new(void)
{
    struct kv_overlay other;
    char key[16];

    fresh();
    kv_overlay_init(&other, NULL, seed);
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 1000; i++) {
            snprintf(key, sizeof key, "%d/%d", round, i);
            put(&low, key, "value");
        }
        kv_overlay_clear(&other);
        kv_overlay_hand(&low, &other);
        kv_overlay_check(&low);
        kv_overlay_check(&other);
        IS(low.count, 0);
        IS(other.count, 1000);
        STR(get(&low, key), "-");
        STR(get(&other, key), "value");
    }
    kv_overlay_fini(&other);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(clear_shows_what_is_below_again);
    TEST(forget_drops_what_is_stamped_so_or_lower);
    TEST(forget_keeps_a_key_that_was_changed_again);
    TEST(move_carries_changes_and_deletions_with_the_new_stamp);
    TEST(a_deletion_moved_onto_nothing_leaves_nothing);
    TEST(a_key_is_new_no_more_once_it_has_moved_down);
    TEST(a_large_value_moves_down_where_it_lies);
    TEST(what_is_handed_on_leaves_an_overlay_as_good_as_new);
    end();
    return tap_done();
}
