/* t_kv_digest.c -- a digest stands for a history of changes, on every server alike. */
#include "tests/lib/storage/kv_rig.h"

static void a_digest_tells_changes_their_order_and_deletions_apart(void)
{
    uint64_t digests[4];

    for (int i = 0; i < 4; i++) {
        fresh();
        high.digesting = true;
        put(&high, i == 1 ? "b" : "a", "");
        if (i == 2) drop(&high, "b");
        else put(&high, i == 1 ? "a" : "b", i == 3 ? "x" : "");
        digests[i] = high.digest;
        for (int j = 0; j < i; j++) OK(digests[j] != digests[i]);
    }
}

static void a_digest_does_not_depend_on_the_seed(void)
{
    struct kv_overlay other;

    fresh();
    kv_overlay_init(&other, &low.view, seed + 77);
    high.digesting = other.digesting = true;
    for (int i = 0; i < 50; i++) {
        char key[8];

        snprintf(key, sizeof key, "%d", i % 20);
        put(&high, key, "v");
        put(&other, key, "v");
    }
    OK(high.digest == other.digest);
    low.digesting = true;
    kv_overlay_move(&high, &low, 2);
    uint64_t digest = low.digest;
    fresh();
    low.digesting = true;
    kv_overlay_move(&other, &low, 2);
    OK(low.digest == digest);
    kv_overlay_fini(&other);
}

static void no_digest_is_kept_unless_asked_for(void)
{
    fresh();
    put(&high, "a", "1");
    IS(high.digest, 0);
}

int main(void)
{
    seed = tap_seed(1);
    begin();
    TEST(a_digest_tells_changes_their_order_and_deletions_apart);
    TEST(a_digest_does_not_depend_on_the_seed);
    TEST(no_digest_is_kept_unless_asked_for);
    end();
    return tap_done();
}
