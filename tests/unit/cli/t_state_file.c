/* A state file shows the same entries as an overlay in memory, across any number of merges. */
#include "cli/backup/state_file.h"
#include "core/base/rng.h"
#include "tests/lib/expect.h"

enum { KEYS = 600, VALUE_BYTES_MAX = 8000 }; /* together more than SPOOL_MEMORY_BYTES */

static struct state_file file;
static struct kv_overlay model;
static struct rng rng;

static struct bytes key_of(uint64_t number)
{
    static char key[16];

    snprintf(key, sizeof key, "n%03u", (unsigned) number);
    return bytes_str(key);
}

static struct bytes any_value(void)
{
    static uint8_t value[VALUE_BYTES_MAX];

    value[0]++;
    return bytes_of(value, rng_below(&rng, 3) == 0 ? 0 : rng_below(&rng, sizeof value));
}

static bool agrees_at(struct bytes key)
{
    const struct bytes prefix = bytes_of(key.ptr, 1 + rng_below(&rng, 3));
    struct bytes got = { 0 }, want = { 0 };
    struct buf a = { 0 }, b = { 0 };
    const bool exists = kv_get(&model.view, key, &want);
    bool agrees = kv_get(&file.changes.view, key, &got) == exists;

    agrees &= !exists || (got.ptr != NULL && bytes_equal(got, want));
    for (enum kv_direction d = KV_FORWARD; d <= KV_BACKWARD; d++) {
        const bool found = kv_seek(&model.view, prefix, key, d, &b);

        agrees &= kv_seek(&file.changes.view, prefix, key, d, &a) == found;
        agrees &= !found || bytes_equal(buf_bytes(&a), buf_bytes(&b));
    }
    buf_fini(&a);
    buf_fini(&b);
    return agrees;
}

static void change_both(struct bytes key)
{
    const struct bytes value = any_value();
    const bool deletes = rng_below(&rng, 4) == 0;
    struct kv_overlay *const both[] = { &model, &file.changes };

    for (size_t i = 0; i < COUNT_OF(both); i++) {
        if (deletes) (void) kv_take(both[i], key, 0);
        else kv_put(both[i], key, value, 0);
    }
}

static void reads_agree_with_a_model_and_the_changes_stay_small(void)
{
    unsigned disagreements = 0;

    rng_init(&rng, tap_seed(1));
    kv_overlay_init(&model, NULL, 1);
    state_file_init(&file);
    file.changes_bytes_max = 400000;
    file.changes.settled = true; /* as machine_init() sets it up */
    kv_overlay_remember(&file.changes);
    for (uint64_t n = 0; n < KEYS; n += 2) {
        const struct bytes value = any_value();

        state_file_add(&file, key_of(n), value);
        kv_put(&model, key_of(n), value, 0);
    }
    IS(state_file_seal(&file, "test"), 0);
    for (int step = 0; step < 3000; step++) {
        change_both(key_of(rng_below(&rng, KEYS)));
        disagreements += state_file_trim(&file, "test") != 0;
        disagreements += file.changes.bytes >= file.changes_bytes_max;
        disagreements += !agrees_at(key_of(rng_below(&rng, KEYS + 1)));
    }
    IS(disagreements, 0);
    OK(file.cells.spool.written > 0);
    state_file_fini(&file);
    kv_overlay_fini(&model);
}

int main(void)
{
    TEST(reads_agree_with_a_model_and_the_changes_stay_small);
    return tap_done();
}
