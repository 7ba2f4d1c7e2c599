/* t_state_scrub.c -- the background scrub reports corruption exactly when the on-disk state
 * differs from what was written.
 *
 * Method: small states that are scrubbed continuously. Between two starts, the test changes an
 * entry directly through RocksDB, so that all block checksums stay valid. Replay: SEED=<n>
 * ./t_state_scrub */
#include <rocksdb/c.h>
#include <stdlib.h>

#include "core/base/rng.h"
#include "tests/lib/storage/state_rig.h"

enum { CELLS = 400, ROUNDS = 60, LOOKS_MAX = 4000, READS_MS = 20 };

static struct rng rng;

static void put_cell(int i, const char *value)
{
    char key[32];

    snprintf(key, sizeof key, "n/%03d", i);
    put(key, value);
}

static void begin(void)
{
    scratch_wipe(dir);
    configure();
    config.audit_ms = 1;
    reopen();
    for (slot = 1; slot <= 3; slot++) {
        put("m", slot == 1 ? "1" : slot == 2 ? "2" : "3");
        for (int i = 0; i < CELLS; i++) put_cell(i, slot == 2 ? "two" : "a value");
        flush();
    }
    slot--;
}

/* Waits long enough for several scrub passes. */
static bool is_found(void)
{
    for (int i = 0; i < LOOKS_MAX && !state_differs(s); i++) usleep(500);
    return state_differs(s);
}

static bool stays_right(void)
{
    usleep(READS_MS * 1000);
    return !state_differs(s);
}

/* A NULL value deletes the entry. */
static void change_by_hand(const char *key, const char *value)
{
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
    char *error = NULL;
    rocksdb_t *db = rocksdb_open(options, dir, &error);

    OK(error == NULL);
    if (value != NULL)
        rocksdb_put(db, writing, key, strlen(key), value, strlen(value), &error);
    else rocksdb_delete(db, writing, key, strlen(key), &error);
    OK(error == NULL);
    rocksdb_close(db);
    rocksdb_writeoptions_destroy(writing);
    rocksdb_options_destroy(options);
}

static bool is_found_after(const char *key, const char *value)
{
    begin();
    OK(stays_right());
    state_close(s);
    reopen();
    OK(stays_right());
    state_close(s);
    change_by_hand(key, value);
    reopen();
    const bool found = is_found();
    state_close(s);
    return found;
}

static void a_value_that_was_changed_is_found(void)
{
    OK(is_found_after("n/017", "a value?"));
}

static void a_cell_that_is_missing_is_found(void)
{
    OK(is_found_after("n/399", NULL));
}

static void a_cell_that_nobody_wrote_is_found(void)
{
    OK(is_found_after("n/4", "a value"));
}

static void a_change_is_found_though_the_cell_was_written_again(void)
{
    begin();
    state_close(s);
    change_by_hand("n/200", "wrong");
    config.audit_ms = 1000000; /* the write comes before the scrub */
    reopen();
    slot++;
    put("m", "4");
    put_cell(200, "right");
    flush();
    state_close(s);
    config.audit_ms = 1;
    reopen();
    OK(is_found());
    state_close(s);
}

/* Each start reads only one chunk, as on a server that restarts frequently. */
static void a_large_state_is_read_by_several_starts(void)
{
    enum { LARGE = 100, LARGE_BYTES = 100000, STARTS_MAX = 5 };
    char *value = malloc(LARGE_BYTES + 1);
    int starts = 0;
    bool found = false;

    begin();
    memset(value, 'v', LARGE_BYTES);
    value[LARGE_BYTES] = '\0';
    slot++;
    put("m", "4");
    for (int i = 0; i < LARGE; i++) put_cell(i, value);
    flush();
    state_close(s);
    change_by_hand("n/399", "wrong");
    config.audit_ms = UINT64_MAX / 2;
    for (; starts < STARTS_MAX && !found; starts++) {
        reopen();
        /* A chunk takes about 10 ms; a missed chunk is read at the next start. */
        usleep(100000);
        found = state_differs(s);
        state_close(s);
    }
    OK(found);
    OK(starts > 1);
    free(value);
}

static void a_state_that_is_never_to_be_read_is_not(void)
{
    begin();
    state_close(s);
    change_by_hand("n/017", "wrong");
    config.audit_ms = UINT64_MAX;
    reopen();
    OK(stays_right());
    state_close(s);
}

/* A1, with writes, deletions and restarts at any point of a scrub. */
static void what_was_written_is_never_found_to_differ(void)
{
    char at[32];

    begin();
    for (int round = 0; round < ROUNDS; round++) {
        slot++;
        snprintf(at, sizeof at, "%llu", (unsigned long long) slot);
        put("m", at);
        for (int i = 0; i < 50; i++) {
            const int cell = (int) rng_below(&rng, 2 * CELLS);
            char key[32];

            snprintf(key, sizeof key, "n/%03d", cell);
            if (rng_below(&rng, 3) > 0) put_cell(cell, at);
            else kv_delete(state_applied(s), bytes_str(key), slot);
        }
        flush();
        if (round % 10 == 9) {
            state_close(s);
            reopen();
        }
    }
    OK(stays_right());
    state_close(s);
}

/* An older version does not update the stored sum. */
static void what_an_older_program_wrote_is_taken_as_it_is(void)
{
    begin();
    state_close(s);
    change_by_hand("n/017", "written by the older one");
    change_by_hand("m", "4"); /* every write changes this entry */
    reopen();
    OK(stays_right());
    state_close(s);
    change_by_hand("n/017", "and this was not");
    reopen();
    OK(is_found());
    state_close(s);
}

/* For tests/cluster/storage/scrub.py: changes the last byte of each cell that holds this text. */
static int change_cells(const char *state, const char *text)
{
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();
    rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
    char *error = NULL;
    int changed = 0;
    rocksdb_t *db = rocksdb_open(options, state, &error);

    if (db == NULL) return 2;
    rocksdb_iterator_t *it = rocksdb_create_iterator(db, reading);
    for (rocksdb_iter_seek_to_first(it); rocksdb_iter_valid(it); rocksdb_iter_next(it)) {
        char value[4096];
        size_t len, key_len;
        const char *at = rocksdb_iter_value(it, &len),
                   *key = rocksdb_iter_key(it, &key_len);

        if (len > sizeof value || memmem(at, len, text, strlen(text)) == NULL) continue;
        memcpy(value, at, len);
        value[len - 1] ^= 1;
        rocksdb_put(db, writing, key, key_len, value, len, &error);
        changed++;
    }
    rocksdb_iter_destroy(it);
    rocksdb_close(db);
    rocksdb_writeoptions_destroy(writing);
    rocksdb_readoptions_destroy(reading);
    rocksdb_options_destroy(options);
    printf("%d\n", changed);
    return error == NULL && changed > 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
    if (argc == 3) return change_cells(argv[1], argv[2]);
    rng_init(&rng, tap_seed(20261224));
    if (!rig_begin("t_state_audit")) return 1;
    TEST(a_value_that_was_changed_is_found);
    TEST(a_cell_that_is_missing_is_found);
    TEST(a_cell_that_nobody_wrote_is_found);
    TEST(a_change_is_found_though_the_cell_was_written_again);
    TEST(a_large_state_is_read_by_several_starts);
    TEST(a_state_that_is_never_to_be_read_is_not);
    TEST(what_was_written_is_never_found_to_differ);
    TEST(what_an_older_program_wrote_is_taken_as_it_is);
    rig_end();
    return tap_done();
}
