/* t_kv_storm.c -- a seeded storm of random changes on three stacked overlays, beside naive
 * sorted arrays that hold the same. Replay a failing one with: SEED=<n> ./t_kv_storm */
#include "core/base/rng.h"
#include "core/kv/kv.h"
#include "tests/lib/tap.h"

static uint64_t seed;
static struct buf found;

enum { LAYERS = 3, KEYS = 64, STEPS = 20000 };

/* What one layer holds of each key: the keys are numbered in byte order. */
enum held { NOTHING, VALUE, DELETED };
struct model {
    enum held held[KEYS];
    uint64_t value[KEYS], stamp[KEYS];
};

static struct model models[LAYERS];
static struct kv_overlay layers[LAYERS];
static struct rng rng;

static struct bytes storm_key(size_t index, char room[8])
{
    /* Three prefixes of different lengths, so that seeks have borders to respect. */
    const char *prefix = index < 20 ? "a" : index < 40 ? "ab" : "b";

    return bytes_of(room, (size_t) snprintf(room, 8, "%s%02zu", prefix, index));
}

static bool model_get(int layer, size_t index, uint64_t *value)
{
    for (; layer >= 0; layer--) {
        if (models[layer].held[index] == NOTHING) continue;
        *value = models[layer].value[index];
        return models[layer].held[index] == VALUE;
    }
    return false;
}

static void storm_change(int layer, uint64_t stamp)
{
    size_t index = rng_below(&rng, KEYS);
    struct model *m = &models[layer];
    char room[8];
    uint8_t value[200] = { 0 };

    m->stamp[index] = stamp;
    if (rng_below(&rng, 3) == 0) {
        m->held[index] = layer == 0 ? NOTHING : DELETED;
        kv_delete(&layers[layer], storm_key(index, room), stamp);
    } else {
        m->held[index] = VALUE;
        m->value[index] = rng_next(&rng);
        put_u64(value, m->value[index]);
        kv_put(&layers[layer], storm_key(index, room),
               bytes_of(value, 8 + rng_below(&rng, sizeof value - 8)), stamp);
    }
}

static void storm_move(int layer, uint64_t stamp)
{
    struct model *from = &models[layer], *to = &models[layer - 1];

    for (size_t i = 0; i < KEYS; i++) {
        if (from->held[i] == NOTHING) continue;
        to->held[i] = layer == 1 && from->held[i] == DELETED ? NOTHING : from->held[i];
        to->value[i] = from->value[i];
        to->stamp[i] = stamp;
    }
    *from = (struct model){ 0 };
    kv_overlay_move(&layers[layer], &layers[layer - 1], stamp);
}

static void storm_forget(int layer, uint64_t stamp)
{
    for (size_t i = 0; i < KEYS; i++) {
        if (models[layer].stamp[i] <= stamp) models[layer].held[i] = NOTHING;
    }
    kv_overlay_forget(&layers[layer], stamp);
}

static bool same_get(int layer, size_t index)
{
    char room[8];
    struct bytes got;
    uint64_t want = 0;
    bool exists = kv_get(&layers[layer].view, storm_key(index, room), &got);

    if (exists != model_get(layer, index, &want)) return false;
    return !exists || get_u64(got.ptr) == want;
}

/* One seek from key `index` within its prefix, against a walk of the model. */
static bool same_seek(int layer, size_t index, struct bytes prefix, enum kv_direction way)
{
    char room[8], other[8];
    uint64_t value;
    size_t at = index;
    bool want = false, got;

    while (!want) {
        struct bytes key;

        if (at == (way == KV_FORWARD ? (size_t) KEYS - 1 : 0)) break;
        at = way == KV_FORWARD ? at + 1 : at - 1;
        key = storm_key(at, other);
        if (key.len < prefix.len || memcmp(key.ptr, prefix.ptr, prefix.len) != 0) break;
        want = model_get(layer, at, &value);
    }
    got = kv_seek(&layers[layer].view, prefix, storm_key(index, room), way, &found);
    if (got != want) return false;
    return !got || bytes_equal(buf_bytes(&found), storm_key(at, other));
}

static void storm_step(uint64_t stamp)
{
    int layer = (int) rng_below(&rng, LAYERS);
    uint64_t dice = rng_below(&rng, 100);

    if (dice < 90) {
        storm_change(layer, stamp);
    } else if (dice < 95 && layer > 0) {
        storm_move(layer, stamp);
    } else if (dice < 98) {
        storm_forget(layer, stamp - rng_below(&rng, 200));
    } else if (layer > 0) {
        models[layer] = (struct model){ 0 };
        kv_overlay_clear(&layers[layer]);
    }
}

static bool storm_agrees(void)
{
    int layer = (int) rng_below(&rng, LAYERS);
    size_t index = rng_below(&rng, KEYS);
    char room[8];
    struct bytes key = storm_key(index, room);
    struct bytes prefix = bytes_of(key.ptr, rng_below(&rng, key.len));

    kv_overlay_check(&layers[layer]);
    return same_get(layer, index) && same_seek(layer, index, prefix, KV_FORWARD) &&
           same_seek(layer, index, prefix, KV_BACKWARD);
}

static void stacked_overlays_agree_with_a_naive_model(void)
{
    long wrong = 0;

    rng_init(&rng, seed);
    for (int i = 0; i < LAYERS; i++) {
        kv_overlay_init(&layers[i], i == 0 ? NULL : &layers[i - 1].view, rng_next(&rng));
    }
    for (uint64_t step = 1; step <= STEPS; step++) {
        storm_step(1000 + step / 10);
        if (!storm_agrees()) wrong++;
    }
    IS(wrong, 0);
    for (int i = LAYERS - 1; i >= 0; i--) kv_overlay_fini(&layers[i]);
}

int main(void)
{
    seed = tap_seed(1);
    TEST(stacked_overlays_agree_with_a_naive_model);
    buf_fini(&found);
    return tap_done();
}
