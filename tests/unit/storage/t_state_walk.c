/* t_state_walk.c -- a walk takes each small value from the seek that has found its key.
 *
 * Method: the state counts its reads from RocksDB. */
#include "core/state/cache.h"
#include "tests/lib/storage/state_rig.h"

enum { VALUE_BYTES = 1000, FEW = 500, MANY = 3 * CACHE_LOANS_BYTES / VALUE_BYTES };

static struct bytes values[MANY];

static const char *value_of(int i)
{
    static char value[VALUE_BYTES + 1];

    snprintf(value, sizeof value, "%0*d", VALUE_BYTES, i);
    return value;
}

static void begin(int count)
{
    char key[32];

    fresh();
    slot = 1;
    for (int i = 0; i < count; i++) {
        snprintf(key, sizeof key, "n/%05d", i);
        put(key, value_of(i));
    }
    put("h", "hot");
    state_close(s);
    reopen();
}

/* Returns the number of reads from RocksDB, seeks included. */
static uint64_t walk(int count)
{
    const uint64_t before = view()->far->reads;
    struct buf key = { 0 };
    char from[32] = "n/";

    for (int i = 0; i < count; i++) {
        OK(kv_seek(view(), BYTES_LIT("n/"), bytes_str(from), KV_FORWARD, &key));
        OK(kv_get(view(), buf_bytes(&key), &values[i]));
        snprintf(from, sizeof from, "n/%05d", i);
    }
    for (int i = 0; i < count; i++) OK(bytes_equal(values[i], bytes_str(value_of(i))));
    buf_fini(&key);
    return view()->far->reads - before;
}

static void a_walk_needs_no_lookup_and_evicts_nothing(void)
{
    begin(FEW);
    OK(holds("h", "hot"));
    for (int round = 0; round < MANY / FEW; round++) {
        OK(walk(FEW) <= FEW); /* the overlay may remember a seek */
        state_turn(s, slot);
    }
    const uint64_t before = view()->far->reads;

    OK(holds("h", "hot"));
    IS(view()->far->reads, before);
    state_close(s);
}

static void the_values_of_a_long_walk_stay_until_the_turn_ends(void)
{
    begin(MANY);
    OK(walk(MANY) > MANY);
    state_close(s);
}

static void a_key_that_a_seek_has_found_shows_later_changes(void)
{
    begin(1);
    for (slot = 2; slot <= 3; slot++) {
        struct buf key = { 0 };

        OK(kv_first(view(), BYTES_LIT("n/"), &key));
        buf_fini(&key);
        if (slot == 2) put("n/00000", "new");
        else kv_delete(state_applied(s), BYTES_LIT("n/00000"), slot);
        flush();
        settle();
        OK(slot == 2 ? holds("n/00000", "new") : !has("n/00000"));
    }
    state_close(s);
}

static void a_directory_that_a_walk_has_left_shows_later_changes(void)
{
    struct buf key = { 0 };

    begin(3);
    OK(kv_first(view(), BYTES_LIT("n/"), &key));
    OK(!kv_first(view(), BYTES_LIT("n/x"), &key));
    slot = 2;
    put("n/00002", "new");
    flush();
    settle();
    OK(kv_seek(view(), BYTES_LIT("n/"), BYTES_LIT("n/00001"), KV_FORWARD, &key));
    OK(holds("n/00002", "new"));
    buf_fini(&key);
    state_close(s);
}

int main(void)
{
    if (!rig_begin("t_state_walk")) return 1;
    TEST(a_walk_needs_no_lookup_and_evicts_nothing);
    TEST(the_values_of_a_long_walk_stay_until_the_turn_ends);
    TEST(a_key_that_a_seek_has_found_shows_later_changes);
    TEST(a_directory_that_a_walk_has_left_shows_later_changes);
    rig_end();
    return tap_done();
}
