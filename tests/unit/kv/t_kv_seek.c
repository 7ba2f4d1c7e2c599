/* t_kv_seek.c -- keys are found in byte order over all layers, within a prefix. */
#include "core/base/rng.h"
#include "core/kv/pause.h"
#include "tests/lib/storage/cold_disk.h"
#include "tests/lib/storage/kv_rig.h"

static struct buf found;

static const char *found_text(bool any)
{
    if (!any) return "-";
    buf_put_u8(&found, 0);
    return (const char *) found.ptr;
}

static const char *after(const char *prefix, const char *from)
{
    return found_text(kv_seek(&high.view, bytes_str(prefix), bytes_str(from), KV_FORWARD,
                              &found));
}

static const char *before(const char *prefix, const char *from)
{
    return found_text(kv_seek(&high.view, bytes_str(prefix), bytes_str(from), KV_BACKWARD,
                              &found));
}

static void seek_goes_in_byte_order_over_both_layers(void)
{
    fresh();
    put(&low, "pa", "");
    put(&high, "pb", "");
    put(&low, "pc", "");
    STR(after("p", "p"), "pa");
    STR(after("p", "pa"), "pb");
    STR(after("p", "pb"), "pc");
    STR(after("p", "pc"), "-");
    STR(before("p", "q"), "pc");
    STR(before("p", "pc"), "pb");
    STR(before("p", "pb"), "pa");
    STR(before("p", "pa"), "-");
}

static void seek_names_a_key_of_both_layers_once(void)
{
    fresh();
    put(&low, "pa", "");
    put(&high, "pa", "");
    STR(after("p", "p"), "pa");
    STR(after("p", "pa"), "-");
    STR(before("p", "q"), "pa");
    STR(before("p", "pa"), "-");
}

static void seek_skips_what_was_deleted(void)
{
    fresh();
    put(&low, "pa", "");
    put(&low, "pb", "");
    put(&low, "pc", "");
    drop(&high, "pa");
    drop(&high, "pab"); /* of nothing */
    drop(&high, "pb");
    STR(after("p", "p"), "pc");
    STR(before("p", "pc"), "-");
}

static void seek_stays_within_its_prefix(void)
{
    fresh();
    put(&low, "o", "");
    put(&high, "q", "");
    STR(after("p", "p"), "-");
    STR(before("p", "q"), "-");
    put(&high, "p", "");
    STR(after("p", "p"), "-"); /* strictly after */
    STR(before("p", "q"), "p");
}

static void first_and_last_include_the_prefix_itself(void)
{
    fresh();
    put(&low, "p", "");
    OK(kv_first(&high.view, BYTES_LIT("p"), &found));
    STR(found_text(true), "p");
    OK(kv_last(&high.view, BYTES_LIT("p"), &found));
    STR(found_text(true), "p");
    OK(!kv_first(&high.view, BYTES_LIT("o"), &found));
    OK(!kv_last(&high.view, BYTES_LIT("o"), &found));
}

static void first_and_last_of_the_empty_prefix_are_of_all(void)
{
    fresh();
    put(&low, "m", "");
    put(&high, "s", "");
    OK(kv_first(&high.view, BYTES_LIT(""), &found));
    STR(found_text(true), "m");
    OK(kv_last(&high.view, BYTES_LIT(""), &found));
    STR(found_text(true), "s");
}

static void the_end_of_a_prefix_is_above_all_that_start_with_it(void)
{
    kv_prefix_end(BYTES_LIT("ab"), &found);
    OK(bytes_equal(buf_bytes(&found), BYTES_LIT("ac")));
    kv_prefix_end(BYTES_LIT("a\xff\xff"), &found);
    OK(bytes_equal(buf_bytes(&found), BYTES_LIT("b")));
    kv_prefix_end(BYTES_LIT(""), &found);
    OK(bytes_equal(buf_bytes(&found), BYTES_LIT("\xff")));
}

static void a_walk_may_delete_what_it_has_passed(void)
{
    struct buf key = { 0 };
    int steps = 0;

    fresh();
    put(&low, "pa", "");
    put(&high, "pb", "");
    put(&low, "pc", "");
    for (; kv_next(&high.view, BYTES_LIT("p"), &key); steps++) {
        kv_delete(&high, buf_bytes(&key), 1);
    }
    IS(steps, 3);
    IS(key.len, 0);
    OK(!kv_next(&high.view, BYTES_LIT("p"), &key));
}

static void the_order_is_right_after_each_kind_of_change(void)
{
    fresh();
    put(&high, "b", "1");
    STR(after("", "a"), "b"); /* in order from here on */
    put(&high, "a2", "1");
    drop(&high, "b");
    put(&high, "c", "1");
    drop(&high, "c");
    put(&high, "b", "a value that does not fit where the first one lies, so it is moved");
    STR(after("", "a"), "a2");
    STR(after("", "a2"), "b");
    STR(after("", "b"), "-");
    kv_overlay_check(&high);
}

/* Far more keys than a table or a chunk of memory begins with, and most of them gone again:
 * whatever is left is found, in order, and nothing else is. */
static void many_keys_come_and_go(void)
{
    enum { MANY = 20000 };
    char key[16], want[16];
    long wrong = 0;

    fresh();
    for (int i = 0; i < MANY; i++) {
        snprintf(key, sizeof key, "%05d", i * 7919 % MANY);
        put(&low, key, key);
        if (i % 5000 == 0) kv_overlay_check(&low);
    }
    for (int i = 0; i < MANY; i++) {
        snprintf(key, sizeof key, "%05d", i * 104729 % MANY);
        if (i * 104729 % MANY % 100 != 0) drop(&low, key);
        if (i % 5000 == 0) kv_overlay_check(&low);
    }
    IS(low.count, MANY / 100);
    buf_clear(&found);
    for (int i = 0; i < MANY; i += 100) {
        snprintf(want, sizeof want, "%05d", i);
        if (!kv_next(&low.view, BYTES_LIT(""), &found)) wrong++;
        else if (!bytes_equal(buf_bytes(&found), bytes_str(want))) wrong++;
    }
    IS(wrong, 0);
    OK(!kv_next(&low.view, BYTES_LIT(""), &found));
    kv_overlay_check(&low);
}

static struct {
    struct kv_view view;
    uint64_t seeks;
} counted;

static bool counted_get(struct kv_view *v, struct bytes key, uint64_t hash, struct bytes *value)
{
    (void) v;
    (void) hash;
    return kv_get(&low.view, key, value);
}

static bool counted_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                         enum kv_direction direction, struct buf *key)
{
    (void) v;
    counted.seeks++;
    return kv_seek(&low.view, prefix, from, direction, key);
}

/* The top layer puts every tenth key again, and deletes the others once more. */
static void a_walk_passes_the_deletions_of_a_lower_layer_once(void)
{
    enum { KEYS = 1000 };
    struct kv_overlay middle, top;
    char key[16];
    int count = 0;

    fresh();
    counted.view = (struct kv_view){ .get = counted_get, .seek = counted_seek };
    kv_overlay_init(&middle, &counted.view, seed);
    kv_overlay_init(&top, &middle.view, seed);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "p%04d", i);
        put(&low, key, "");
        drop(&middle, key);
        if (i % 10 == 0) put(&top, key, "");
        else drop(&top, key);
    }
    buf_clear(&found);
    while (kv_next(&top.view, BYTES_LIT("p"), &found)) count++;
    IS(count, KEYS / 10);
    OK(counted.seeks < 3 * KEYS);
    kv_overlay_fini(&top);
    kv_overlay_fini(&middle);
}

static void the_marks_of_removed_quotas_are_passed_once_and_counted(void)
{
    enum { MARKS = 400 };
    struct kv_far far = { 0 };
    char key[16];

    fresh();
    kv_overlay_remember(&high);
    high.indexes_quotas = true;
    high.view.far = &far;
    put(&low, "qa", "");
    for (int i = 0; i < MARKS; i++) {
        snprintf(key, sizeof key, "qm%03d", i);
        drop(&high, key);
    }
    for (int i = 0; i < 100; i++) { /* each seek starts outside the gap of the previous one */
        snprintf(key, sizeof key, "qz%03d", i);
        STR(before("q", key), "qa");
    }
    IS(high.marks_passed, MARKS);
    OK(far.took_us > 0);
    put(&high, "qb", "");
    drop(&high, "qa");
    STR(after("q", "q"), "qb");
    kv_overlay_clear(&high);
    STR(before("q", "r"), "qa");
}

static void a_seek_past_many_applied_deletions_counts_as_slow(void)
{
    struct kv_far far = { 0 };
    char key[16];

    fresh();
    kv_overlay_remember(&high);
    high.pauses = true;
    high.view.far = &far;
    put(&low, "pz", "");
    for (int i = 0; i < 1000; i++) {
        snprintf(key, sizeof key, "pm%03d", i);
        drop(&high, key);
    }
    STR(after("p", "pm990"), "pz");
    IS(far.slow_seeks_us, 0);
    STR(after("p", "p"), "pz");
    OK(far.slow_seeks_us >= 250);

    /* A prefix of many directories is not remembered, so each seek pays again. */
    for (int i = 0; i < 1000; i++) {
        snprintf(key, sizeof key, "n/a/%03d", i);
        drop(&high, key);
    }
    put(&low, "n/a/z", "");
    struct kv_overlay top;
    struct buf next = { 0 };

    kv_overlay_init(&top, &high.view, high.view.seed);
    for (int round = 0; round < 2; round++) {
        far.slow_seeks_us = 0;
        OK(kv_first(round == 0 ? &high.view : &top.view, BYTES_LIT("n/a/"), &next));
        OK(far.slow_seeks_us >= 250);
    }
    buf_fini(&next);
    kv_overlay_fini(&top);
}

/* Random seeks and changes on three layers, where the disk pauses on every second key that it finds. */
static void a_seek_that_pauses_on_a_live_key_does_not_pass_it(void)
{
    enum { KEYS = 26, STEPS = 20000 };
    static struct cold_disk disk;
    struct kv_overlay applied, pending;
    struct kv_overlay model;
    struct buf expected = { 0 };
    struct rng rng;
    int wrong = 0;

    fresh();
    rng_init(&rng, seed);
    cold_disk_init(&disk, &low.view);
    disk.far.slice_us = 1;
    disk.pause_every = 2;
    kv_overlay_init(&applied, &disk.view, seed);
    kv_overlay_init(&pending, &applied.view, seed);
    kv_overlay_init(&model, NULL, seed);
    kv_overlay_remember(&applied);
    kv_overlay_remember(&pending);
    applied.pauses = true;
    for (int i = 0; i < STEPS; i++) {
        const char key[] = { 'p', (char) ('a' + rng_below(&rng, KEYS)), 0 };
        const enum kv_direction way = rng_below(&rng, 2) == 0 ? KV_FORWARD : KV_BACKWARD;
        enum kv_step step;

        do step = kv_seek_step(&pending.view, BYTES_LIT("p"), bytes_str(key), way, 0, &found);
        while (step == KV_PAUSED);
        const bool exists = kv_seek(&model.view, BYTES_LIT("p"), bytes_str(key), way, &expected);

        wrong += exists != (step == KV_FOUND) || (exists && !bytes_equal(buf_bytes(&found), buf_bytes(&expected)));
        if (i % 7 == 0) put(&pending, key, ""), put(&model, key, "");
        if (i % 7 == 3) drop(&pending, key), drop(&model, key);
        if (i % 20 == 0) kv_overlay_move(&pending, &applied, 0);
        if (i % 100 == 0) kv_overlay_move(&applied, &low, 0);
    }
    IS(wrong, 0);
    kv_overlay_fini(&pending);
    kv_overlay_fini(&applied);
    kv_overlay_fini(&model);
    buf_fini(&expected);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(seek_goes_in_byte_order_over_both_layers);
    TEST(seek_names_a_key_of_both_layers_once);
    TEST(seek_skips_what_was_deleted);
    TEST(a_walk_passes_the_deletions_of_a_lower_layer_once);
    TEST(seek_stays_within_its_prefix);
    TEST(first_and_last_include_the_prefix_itself);
    TEST(first_and_last_of_the_empty_prefix_are_of_all);
    TEST(the_end_of_a_prefix_is_above_all_that_start_with_it);
    TEST(a_walk_may_delete_what_it_has_passed);
    TEST(the_order_is_right_after_each_kind_of_change);
    TEST(many_keys_come_and_go);
    TEST(the_marks_of_removed_quotas_are_passed_once_and_counted);
    TEST(a_seek_past_many_applied_deletions_counts_as_slow);
    TEST(a_seek_that_pauses_on_a_live_key_does_not_pass_it);
    end();
    buf_fini(&found);
    return tap_done();
}
