/* t_kv.c -- what a view answers for a key: its own changes first, then what lies below. */
#include "tests/lib/storage/kv_rig.h"

static void what_was_put_is_read_back(void)
{
    fresh();
    put(&low, "a", "1");
    STR(get(&low, "a"), "1");
    STR(get(&low, "b"), "-");
}

static void an_empty_value_is_a_value(void)
{
    struct bytes value = { 0 };

    fresh();
    kv_put(&low, BYTES_LIT("a"), (struct bytes){ 0 }, 1);
    OK(kv_get(&low.view, BYTES_LIT("a"), &value));
    OK(value.ptr != NULL);
    IS(value.len, 0);
}

static void a_later_put_replaces_whatever_its_size(void)
{
    const char *const values[] = { "short", "longer than it was", "same size as befor",
                                   "s" };

    fresh();
    put(&low, "b", "beside");
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        put(&low, "a", values[i]);
        STR(get(&low, "a"), values[i]);
        kv_overlay_check(&low);
    }
    IS(low.count, 2);
    STR(get(&low, "b"), "beside");
}

static void a_value_may_be_put_from_where_it_lies(void)
{
    struct bytes value;

    fresh();
    put(&low, "a", "0123456789");
    OK(kv_get(&low.view, BYTES_LIT("a"), &value));
    kv_put(&low, BYTES_LIT("a"), bytes_of(value.ptr + 4, 6), 1);
    STR(get(&low, "a"), "456789");
}

static void what_is_below_shows_through(void)
{
    fresh();
    put(&low, "a", "1");
    STR(get(&high, "a"), "1");
}

static void a_change_hides_what_is_below(void)
{
    fresh();
    put(&low, "a", "1");
    put(&high, "a", "2");
    STR(get(&high, "a"), "2");
    STR(get(&low, "a"), "1");
}

static void a_deletion_hides_what_is_below(void)
{
    fresh();
    put(&low, "a", "1");
    drop(&high, "a");
    STR(get(&high, "a"), "-");
    STR(get(&low, "a"), "1");
}

static void a_deletion_with_nothing_below_leaves_nothing(void)
{
    fresh();
    put(&low, "a", "1");
    drop(&low, "a");
    IS(low.count, 0);
    IS(low.bytes, 0);
}

static void a_deletion_of_its_own_entry_is_kept_for_what_is_below(void)
{
    fresh();
    put(&high, "a", "1");
    drop(&high, "a");
    IS(high.count, 1);
    put(&low, "a", "2");
    STR(get(&high, "a"), "-");
}

static void a_deleted_key_can_be_put_again(void)
{
    fresh();
    put(&low, "a", "1");
    drop(&high, "a");
    put(&high, "a", "2");
    STR(get(&high, "a"), "2");
}

static void a_key_is_taken_only_where_the_view_has_it(void)
{
    fresh();
    put(&low, "below", "1");
    put(&high, "own", "1");
    OK(kv_take(&high, BYTES_LIT("below"), 1));
    OK(kv_take(&high, BYTES_LIT("own"), 1));
    OK(!kv_take(&high, BYTES_LIT("below"), 1));
    OK(!kv_take(&high, BYTES_LIT("own"), 1));
    high.digesting = true;
    OK(!kv_take(&high, BYTES_LIT("never"), 1));
    IS(high.digest, 0);
    STR(get(&high, "below"), "-");
    STR(get(&low, "below"), "1");
    kv_overlay_check(&high);
}

/* K4 */
static void a_new_key_leaves_a_settled_overlay_without_a_mark(void)
{
    fresh();
    high.settled = true;
    put_new(&high, "a", "1");
    put(&high, "a", "a value that does not fit where the first one lies, so it is moved");
    drop(&high, "a");
    STR(get(&high, "a"), "-");
    IS(high.count, 0);
    kv_overlay_check(&high);
}

static void a_new_key_leaves_a_mark_where_what_is_below_may_change(void)
{
    fresh();
    put_new(&high, "a", "1");
    put(&low, "a", "1");
    drop(&high, "a");
    STR(get(&high, "a"), "-");
    kv_overlay_check(&high);
}

static void a_new_key_that_was_deleted_below_stays_hidden(void)
{
    fresh();
    high.settled = true;
    put(&low, "a", "1");
    drop(&high, "a");
    put_new(&high, "a", "2");
    drop(&high, "a");
    STR(get(&high, "a"), "-");
    kv_overlay_check(&high);
}

static void keys_with_the_same_hash_are_told_apart_by_every_byte(void)
{
    uint8_t bytes[41] = { 0 };
    struct kv_overlay one;
    struct bytes value;

    kv_overlay_init(&one, NULL, 1);
    for (size_t len = 1; len < sizeof bytes; len++) {
        const struct bytes key = bytes_of(bytes, len);
        const uint64_t hash = kv_hash(key, 1);

        kv_put(&one, key, BYTES_LIT(""), 0);
        OK(one.view.get(&one.view, key, hash, &value));
        OK(!one.view.get(&one.view, bytes_of(bytes, len + 1), hash, &value));
        for (size_t at = 0; at < len; at++) {
            bytes[at] = 1;
            OK(!one.view.get(&one.view, key, hash, &value));
            bytes[at] = 0;
        }
    }
    kv_overlay_fini(&one);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(keys_with_the_same_hash_are_told_apart_by_every_byte);
    TEST(what_was_put_is_read_back);
    TEST(an_empty_value_is_a_value);
    TEST(a_later_put_replaces_whatever_its_size);
    TEST(a_value_may_be_put_from_where_it_lies);
    TEST(what_is_below_shows_through);
    TEST(a_change_hides_what_is_below);
    TEST(a_deletion_hides_what_is_below);
    TEST(a_deletion_with_nothing_below_leaves_nothing);
    TEST(a_deletion_of_its_own_entry_is_kept_for_what_is_below);
    TEST(a_deleted_key_can_be_put_again);
    TEST(a_key_is_taken_only_where_the_view_has_it);
    TEST(a_new_key_leaves_a_settled_overlay_without_a_mark);
    TEST(a_new_key_leaves_a_mark_where_what_is_below_may_change);
    TEST(a_new_key_that_was_deleted_below_stays_hidden);
    end();
    return tap_done();
}
