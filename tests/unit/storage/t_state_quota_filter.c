/* t_state_quota_filter.c -- looking up a missing quota needs no disk read, and existing quotas
 * are always found.
 *
 * Method: a state with a tiny cache, compared with a model. Seeded. */
#include "core/base/rng.h"
#include "tests/lib/storage/state_rig.h"

enum { KEYS = 60, STEPS = 1500 };

static const char *key_of(unsigned i)
{
    static char key[32];

    snprintf(key, sizeof key, "q/team-%u/box", i);
    return key;
}

static void what_is_not_there_is_not_looked_for(void)
{
    fresh();
    put("q/a", "1");
    slot++;
    flush();
    settle();
    OK(holds("q/a", "1"));
    const uint64_t before = view()->far->reads;
    for (unsigned i = 0; i < 1000; i++) OK(!has(key_of(i)));
    IS(view()->far->reads, before);
    kv_delete(state_applied(s), BYTES_LIT("q/a"), ++slot);
    flush();
    settle();
    OK(!has("q/a"));
    IS(view()->far->reads, before);
    state_close(s);
}

/* Covers entries that are written, replaced, deleted, being flushed, and loaded after a
 * restart. */
static void what_is_there_is_found(void)
{
    struct rng rng;
    bool there[KEYS] = { false };

    rng_init(&rng, tap_seed(20261224));
    fresh();
    for (int step = 0; step < STEPS; step++) {
        const unsigned i = (unsigned) rng_below(&rng, KEYS);

        slot++;
        if (rng_below(&rng, 3) == 0) {
            there[i] = !there[i];
            if (there[i]) put(key_of(i), "here");
            else kv_delete(state_applied(s), bytes_str(key_of(i)), slot);
        }
        if (rng_below(&rng, 30) == 0) {
            put("m", "new"); /* there is always something to write */
            flush();
        }
        state_turn(s, slot);
        if (rng_below(&rng, 200) == 0) {
            state_flush(s, slot);
            state_close(s);
            reopen();
        }
        const unsigned ask = (unsigned) rng_below(&rng, KEYS);
        OK(has(key_of(ask)) == there[ask]);
    }
    state_close(s);
}

int main(void)
{
    if (!rig_begin("rare")) return tap_done();
    TEST(what_is_not_there_is_not_looked_for);
    TEST(what_is_there_is_found);
    rig_end();
    return tap_done();
}
