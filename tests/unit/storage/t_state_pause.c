/* t_state_pause.c -- seeks that pause among deletions in memory and in RocksDB (core/kv/pause.h).
 *
 * Method: random runs of keys are written, deleted and flushed, and compared with an array. A slice
 * of one microsecond makes seeks pause wherever they can. Replay with: SEED=<n> ./t_state_pause */
#include <stdlib.h>

#include "core/base/rng.h"
#include "core/kv/pause.h"
#include "tests/lib/storage/state_rig.h"

enum { KEYS = 2000, ROUNDS = 60 };

static struct rng rng;
static bool is_live[KEYS];
static struct buf found;
static uint64_t pauses;

static struct bytes key_of(int i)
{
    static char key[16];

    return bytes_of(key, (size_t) snprintf(key, sizeof key, "t%05d", i));
}

static int index_of(struct bytes key)
{
    char text[16];

    snprintf(text, sizeof text, "%.*s", (int) key.len - 1, (const char *) key.ptr + 1);
    return (int) strtol(text, NULL, 10);
}

static void change(int first, int count, bool lives)
{
    for (int i = first; i < first + count && i < KEYS; i++) {
        if (lives) kv_put(state_applied(s), key_of(i), BYTES_LIT("v"), slot);
        else kv_delete(state_applied(s), key_of(i), slot);
        is_live[i] = lives;
    }
}

static void watch_pauses(void)
{
    kv_overlay_remember(state_applied(s));
    state_applied(s)->pauses = true;
    view()->far->slice_us = 1;
}

static void begin(void)
{
    scratch_wipe(dir);
    configure();
    config.dirty_bytes = 1 << 20;
    reopen();
    watch_pauses();
    slot = 1;
    pauses = 0;
    change(0, KEYS, true);
    flush();
}

static void restart(void)
{
    state_close(s);
    reopen();
    watch_pauses();
}

/* -1 or KEYS if there is none. */
static int next_live(int from, int way)
{
    do from += way;
    while (from >= 0 && from < KEYS && !is_live[from]);
    return from;
}

static enum kv_step step_from(int from, int way)
{
    return kv_seek_step(view(), BYTES_LIT("t"), key_of(from),
                        way > 0 ? KV_FORWARD : KV_BACKWARD, 0, &found);
}

/* Each pause must be further than the previous one, and must not be past the live key. An ordinary seek
 * in between takes the place of the family's recent gap. */
static bool seek_agrees(int from, int way)
{
    const int expected = next_live(from, way);
    enum kv_step step;

    for (int reached = from; (step = step_from(from, way)) == KV_PAUSED; pauses++) {
        const int at = index_of(buf_bytes(&found));

        if (way * at <= way * reached || way * at > way * expected) return false;
        reached = at;
        (void) kv_seek(view(), BYTES_LIT("t"), BYTES_LIT("t "), KV_FORWARD, &found);
    }
    if (expected < 0 || expected == KEYS) return step == KV_NONE;
    return step == KV_FOUND && index_of(buf_bytes(&found)) == expected;
}

static void a_seek_pauses_among_tombstones_in_both_directions(void)
{
    begin();
    slot++;
    change(10, KEYS - 20, false);
    for (int way = -1; way <= 1; way += 2) {
        restart();
        pauses = 0;
        OK(seek_agrees(way > 0 ? 9 : KEYS - 10, way));
        OK(pauses >= 10);
    }
    state_close(s);
}

static void a_seek_pauses_among_deletions_in_memory(void)
{
    begin();
    change(10, KEYS - 20, false);
    OK(seek_agrees(9, 1));
    OK(pauses >= 10);
    state_close(s);
}

static void work_that_starts_again_after_each_pause_ends(void)
{
    enum { RUN = 20, TRIES_MAX = 20000 };
    bool is_paused = true;
    uint32_t tries = 0;
    int count = 0;

    begin();
    for (int i = 0; i < KEYS; i += RUN) change(i + 1, RUN - 1, false);
    for (; is_paused && tries < TRIES_MAX; tries++) {
        struct kv_pausable pausable;
        struct kv_view *v = kv_pausable_init(&pausable, view(), tries, &is_paused);

        is_paused = false;
        buf_clear(&found);
        for (count = 0; kv_next(v, BYTES_LIT("t"), &found);) count++;
    }
    OK(!is_paused && tries > 1);
    IS(count, KEYS / RUN);
    state_close(s);
}

static void random_seeks_agree_with_the_model(void)
{
    int wrong = 0;

    begin();
    for (int round = 0; round < ROUNDS; round++) {
        slot++;
        for (int i = 0; i < 4; i++) {
            const bool lives = rng_below(&rng, 2) == 0;
            const uint64_t count_max = lives && rng_below(&rng, 2) == 0 ? 3 : KEYS / 4;

            change((int) rng_below(&rng, KEYS), 1 + (int) rng_below(&rng, count_max),
                   lives);
            (void) step_from((int) rng_below(&rng, KEYS),
                             1); /* its gap sees the next change */
        }
        if (rng_below(&rng, 10) == 0) restart();
        else if (rng_below(&rng, 2) == 0) state_flush(s, slot);
        for (int i = 0; i < 10; i++) {
            wrong += !seek_agrees((int) rng_below(&rng, KEYS), i % 2 == 0 ? 1 : -1);
            state_turn(s, slot);
        }
        kv_overlay_check(state_applied(s));
    }
    IS(wrong, 0);
    OK(pauses > 0);
    state_close(s);
}

static void
a_key_that_comes_and_goes_in_front_of_a_paused_seek_does_not_undo_its_progress(void)
{
    int tries = 0;

    begin();
    state_applied(s)->settled = true; /* so those keys leave no deletions */
    change(1, KEYS - 2, false);
    for (; step_from(0, 1) == KV_PAUSED && tries < 4 * KEYS; tries++) {
        /* A slice may end after one piece of a split run, so the splits must be rarer. */
        for (int i = 0; i < 2 && tries % 8 == 0; i++) {
            char key[32];

            snprintf(key, sizeof key, "t00000-%05d-%d", tries, i);
            kv_put_new(state_applied(s), bytes_str(key), BYTES_LIT(""), slot);
            kv_delete(state_applied(s), bytes_str(key), slot);
        }
    }
    IS(index_of(buf_bytes(&found)), KEYS - 1);
    state_close(s);
}

static void a_seek_passes_no_tombstones_far_beyond_a_nearer_key_in_memory(void)
{
    begin();
    slot++;
    change(0, KEYS, false);
    restart();
    change(1, 1, true);
    OK(kv_seek(view(), BYTES_LIT("t"), key_of(0), KV_FORWARD, &found));
    IS(index_of(buf_bytes(&found)), 1);
    OK(view()->far->deleted < KEYS / 10);
    state_close(s);
}

/* Each seek begins just before the tombstones that the previous one has passed. */
static void a_seek_that_runs_into_known_tombstones_jumps_over_them(void)
{
    begin();
    slot++;
    change(100, KEYS - 101, false);
    restart();
    for (int i = 99; i > 0; i--) {
        OK(kv_seek(view(), BYTES_LIT("t"), key_of(i), KV_FORWARD, &found));
        IS(index_of(buf_bytes(&found)), KEYS - 1);
        slot++;
        change(i, 1, false);
        if (i % 10 == 0) flush();
    }
    OK(view()->far->deleted < KEYS + 100 * 2 * 128);
    state_close(s);
}

static int count_keys(void)
{
    struct buf key = { 0 };
    int count = 0;

    while (kv_next(view(), BYTES_LIT("t"), &key)) count++;
    return count;
}

static void a_repeated_listing_loads_no_large_values(void)
{
    enum { LARGE = 50 };
    static const uint8_t value[20000];

    begin();
    slot++;
    change(LARGE, KEYS, false);
    for (int i = 0; i < LARGE; i++)
        kv_put(state_applied(s), key_of(i), bytes_of(value, sizeof value), slot);
    restart();
    IS(count_keys(), LARGE);
    const uint64_t reads = view()->far->reads;

    IS(count_keys(), LARGE);
    IS(view()->far->reads, reads);
    slot++;
    change(10, 5, false);
    flush();
    change(12, 1, true);
    IS(count_keys(), LARGE - 4);
    kv_overlay_check(state_applied(s));
    state_close(s);
}

int main(void)
{
    rng_init(&rng, tap_seed(1));
    if (!rig_begin("t_state_pause")) return 1;
    TEST(a_seek_pauses_among_tombstones_in_both_directions);
    TEST(a_seek_pauses_among_deletions_in_memory);
    TEST(work_that_starts_again_after_each_pause_ends);
    TEST(random_seeks_agree_with_the_model);
    TEST(a_key_that_comes_and_goes_in_front_of_a_paused_seek_does_not_undo_its_progress);
    TEST(a_seek_passes_no_tombstones_far_beyond_a_nearer_key_in_memory);
    TEST(a_seek_that_runs_into_known_tombstones_jumps_over_them);
    TEST(a_repeated_listing_loads_no_large_values);
    buf_fini(&found);
    rig_end();
    return tap_done();
}
