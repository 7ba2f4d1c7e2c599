/* t_runs.c -- seeks pass each deleted key only a few times, whatever else goes on (core/kv/runs.h).
 *
 * Method: each pattern deletes and seeks KEYS keys, and the overlay counts the deletions that its
 * seeks pass. A storm compares all answers with an array. Replay with: SEED=<n> ./t_runs */
#include "core/base/rng.h"
#include "core/kv/runs.h"
#include "tests/lib/tap.h"

enum { KEYS = 4000, NONE = -1 };

static uint64_t seed;
static struct kv_overlay written, top;
static struct buf found;

static struct bytes key_of(int i)
{
    static uint8_t room[KV_ID_KEY_BYTES];

    return kv_id_key(room, 't', (uint64_t) i);
}

static void put(struct kv_overlay *o, int i)
{
    kv_put(o, key_of(i), BYTES_LIT(""), 0);
}

static void drop(int first, int count)
{
    for (int i = first; i < first + count; i++) kv_delete(&top, key_of(i), 0);
}

static int seek(int from, enum kv_direction direction)
{
    return kv_seek(&top.view, BYTES_LIT("t"), key_of(from), direction, &found)
               ? (int) get_u64_be(found.ptr + 1)
               : NONE;
}

/* The keys 1 to KEYS exist. */
static void begin(void)
{
    kv_overlay_init(&written, NULL, seed);
    kv_overlay_init(&top, &written.view, seed);
    kv_overlay_remember(&top);
    for (int i = 1; i <= KEYS; i++) put(&written, i);
}

static void end(void)
{
    kv_overlay_check(&top);
    kv_overlay_fini(&top);
    kv_overlay_fini(&written);
}

static void end_with_few_passes(int wrong)
{
    IS(wrong, 0);
    OK(top.marks_passed <= 3 * KEYS);
    end();
}

static void several_queues_in_one_family_are_drained_in_turn(void)
{
    enum { QUEUES = 4, EACH = KEYS / QUEUES };
    int wrong = 0;

    begin();
    for (int i = 1; i < EACH; i++) {
        for (int head = 0; head < KEYS; head += EACH) {
            wrong += seek(head, KV_FORWARD) != head + i;
            drop(head + i, 1);
        }
    }
    end_with_few_passes(wrong);
}

static void a_seek_that_begins_before_a_run_jumps_over_it(void)
{
    int wrong = 0;

    begin();
    for (int i = KEYS - 1; i > 0; i--) {
        drop(i, 1);
        wrong += seek(i - 1, KV_FORWARD) != KEYS;
    }
    end_with_few_passes(wrong);
}

static void a_backward_seek_that_begins_behind_a_run_jumps_over_it(void)
{
    int wrong = 0;

    begin();
    for (int i = 2; i <= KEYS; i++) {
        drop(i, 1);
        wrong += seek(i + 1, KV_BACKWARD) != 1;
    }
    end_with_few_passes(wrong);
}

static void keys_that_come_and_go_in_a_run_do_not_make_it_unknown(void)
{
    int wrong = 0;

    begin();
    drop(1, KEYS - 1);
    for (int i = 1; i < KEYS / 2; i++) {
        put(&top, i);
        wrong += seek(0, KV_FORWARD) != i;
        drop(i, 1);
        wrong += seek(0, KV_FORWARD) != KEYS;
    }
    end_with_few_passes(wrong);
}

static void a_transaction_drains_a_queue_without_a_cache(void)
{
    int wrong = 0;

    begin();
    kv_overlay_stop_remembering(&top);
    top.keeps_runs = true;
    for (int i = 1; i <= KEYS; i++) {
        wrong += seek(0, KV_FORWARD) != i;
        drop(i, 1);
    }
    end_with_few_passes(wrong);
}

static void new_keys_split_a_run_only_as_often_as_it_had_deleted_keys(void)
{
    begin();
    drop(KEYS - 99, 100);
    IS(seek(KEYS - 100, KV_FORWARD), NONE);
    for (int i = 1; i <= 1000; i++) put(&top, KEYS + i);
    IS(top.runs->count, 100);
    end();
}

/* An empty view in which every seek takes a millisecond. */
static bool slow_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    (void) prefix, (void) from, (void) direction, (void) key;
    v->far->took_us += 1000;
    return false;
}

static bool get_nothing(struct kv_view *v, struct bytes key, uint64_t hash,
                        struct bytes *value)
{
    (void) v, (void) key, (void) hash, (void) value;
    return false;
}

static void time_alone_leaves_a_run_only_from_the_second_slow_seek(void)
{
    struct kv_far far = { 0 };
    struct kv_view slow = {
        .seed = seed, .get = get_nothing, .seek = slow_seek, .far = &far
    };

    kv_overlay_init(&top, &slow, seed);
    kv_overlay_remember(&top);
    IS(seek(20, KV_FORWARD), NONE);
    OK(top.runs == NULL);
    IS(seek(10, KV_FORWARD), NONE);
    OK(top.runs != NULL);
    put(&top, 15);
    IS(seek(10, KV_FORWARD), 15);
    kv_overlay_check(&top);
    kv_overlay_fini(&top);
}

static void a_run_that_is_older_than_the_cache_hides_no_new_key(void)
{
    begin();
    kv_overlay_stop_remembering(&top);
    top.keeps_runs = true;
    drop(1, 100);
    IS(seek(0, KV_FORWARD), 101);
    kv_overlay_remember(&top);
    put(&top, 50);
    IS(seek(0, KV_FORWARD), 50);
    end();
}

static void the_runs_take_bounded_memory(void)
{
    enum { MANY = 100000 };

    begin();
    drop(1, MANY);
    IS(seek(0, KV_FORWARD), NONE);
    for (int i = 1; i <= MANY / 2; i++) put(&top, i);
    OK(top.runs->count > 1000 && top.runs->bytes <= RUNS_BYTES_MAX / 2);
    end();
}

static void a_storm_agrees_with_an_array(void)
{
    static bool exists[KEYS + 2];
    struct rng rng;
    int wrong = 0;

    begin();
    rng_init(&rng, seed);
    for (int i = 1; i <= KEYS; i++) exists[i] = true;
    for (int step = 0; step < 20000; step++) {
        const int at = 1 + (int) rng_below(&rng, KEYS), way = step % 2 == 0 ? 1 : -1;
        const int deleted = step % 32 == 0 ? (int) rng_below(&rng, 400) : 0;
        int from = 1 + (int) rng_below(&rng, KEYS), next = from + way;

        for (int i = at; i < at + deleted && i <= KEYS; i++) drop(i, 1), exists[i] = false;
        if (step % 3 == 0) put(&top, at), exists[at] = true;
        while (next >= 1 && next <= KEYS && !exists[next]) next += way;
        wrong +=
            seek(from, way > 0 ? KV_FORWARD : KV_BACKWARD) != (exists[next] ? next : NONE);
        if (step % 1000 == 0) kv_overlay_check(&top);
    }
    IS(wrong, 0);
    OK(top.runs != NULL);
    end();
}

int main(void)
{
    seed = tap_seed(1);
    TEST(several_queues_in_one_family_are_drained_in_turn);
    TEST(a_seek_that_begins_before_a_run_jumps_over_it);
    TEST(a_backward_seek_that_begins_behind_a_run_jumps_over_it);
    TEST(keys_that_come_and_go_in_a_run_do_not_make_it_unknown);
    TEST(a_transaction_drains_a_queue_without_a_cache);
    TEST(new_keys_split_a_run_only_as_often_as_it_had_deleted_keys);
    TEST(time_alone_leaves_a_run_only_from_the_second_slow_seek);
    TEST(a_run_that_is_older_than_the_cache_hides_no_new_key);
    TEST(the_runs_take_bounded_memory);
    TEST(a_storm_agrees_with_an_array);
    buf_fini(&found);
    return tap_done();
}
