/* t_state_level0.c -- flushes with large values do not outrun the compaction.
 *
 * Method: compactions are off, or the number of files in level 0 is faked. The clock in whole
 * milliseconds stands still unless a test advances it. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/state/rocks.h"
#include "tests/lib/storage/state_rig.h"

enum { MIB = 1 << 20, DIRECTORIES = 7, DIRTY_BYTES = 8000, WAITS_MAX = 60000 };

static const uint8_t filler[MIB];
static struct rocks rocks;
static _Atomic uint64_t now_ms = 1;
static _Atomic int faked_files, wakes;

uint64_t __wrap_os_ms(clockid_t clock);
uint64_t __wrap_os_ms(clockid_t clock)
{
    (void) clock;
    return now_ms;
}

char *__real_rocksdb_property_value(rocksdb_t *db, const char *name);
char *__wrap_rocksdb_property_value(rocksdb_t *db, const char *name);
char *__wrap_rocksdb_property_value(rocksdb_t *db, const char *name)
{
    char text[16];

    if (faked_files == 0) return __real_rocksdb_property_value(db, name);
    snprintf(text, sizeof text, "%d", faked_files);
    return strdup(text);
}

/* --- files --- */

static int level0_files(void)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(rocks.db);
    int count = 0;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++)
        count += rocksdb_livefiles_level(files, i) == 0;
    rocksdb_livefiles_destroy(files);
    return count;
}

/* Each directory has a changed node, and then enough new ones for a file of their own. */
static void write_directories(size_t value_bytes)
{
    static char keys[DIRECTORIES][1 + SORTED_STRETCH_MIN][16];

    for (int d = 0; d < DIRECTORIES; d++) {
        for (int i = 0; i <= SORTED_STRETCH_MIN; i++) {
            const int len =
                snprintf(keys[d][i], sizeof keys[d][i], "n/%d%c%03d", d, '\0', i);
            const struct kv_change change = { .key = bytes_of(keys[d][i], (size_t) len),
                                              .value =
                                                  bytes_of(filler, i ? 1 : value_bytes),
                                              .is_new = i > 0 };

            rocks_gather(&rocks, &change);
        }
    }
    OK(rocks_write(&rocks));
}

static void a_crowded_level_gets_one_file_for_a_flush_with_large_values(void)
{
    const char *const name = "disable_auto_compactions", *const value = "true";
    char *error = NULL;

    scratch_wipe(dir);
    IS(rocks_open(&rocks, dir, why, sizeof why), 0);
    rocksdb_set_options(rocks.db, 1, &name, &value, &error);
    OK(error == NULL);
    for (int i = 0; i < 20 && level0_files() <= LEVEL0_MANY_FILES; i++) {
        OK(!level0_delays_flush(&rocks.level0));
        write_directories(LEVEL0_LARGE_BYTES);
    }
    const int crowded = level0_files();

    write_directories(LEVEL0_LARGE_BYTES);
    IS(level0_files(), crowded + 1);
    OK(level0_delays_flush(&rocks.level0));
    write_directories(LEVEL0_LARGE_BYTES - 1);
    IS(level0_files(), crowded + 1 + 2 * DIRECTORIES);
    OK(!level0_delays_flush(&rocks.level0));
    rocks_close(&rocks);
}

static bool is_delayed_after(int excess, size_t value_bytes, uint64_t ms)
{
    faked_files = LEVEL0_MANY_FILES + excess;
    rocks.gathered.value_bytes_max = value_bytes;
    level0_note_flush(&rocks);
    now_ms += ms;
    level0_look(&rocks);
    return level0_delays_flush(&rocks.level0);
}

static void the_delay_grows_with_the_files_and_the_value_up_to_a_limit(void)
{
    OK(!is_delayed_after(0, MIB, 0));
    OK(is_delayed_after(10, MIB, 10 * LEVEL0_DELAY_MS - 1));
    OK(!is_delayed_after(10, MIB, 10 * LEVEL0_DELAY_MS));
    OK(!is_delayed_after(10, MIB / 10, LEVEL0_DELAY_MS));
    OK(is_delayed_after(1000, MIB, LEVEL0_DELAY_MS_MAX - 1));
    OK(!is_delayed_after(1000, MIB, LEVEL0_DELAY_MS_MAX));
    atomic_store(&rocks.nearly_full, true);
    OK(!is_delayed_after(1000, MIB, 0));
}

/* --- the state --- */

static void count_wake(void *ctx)
{
    (void) ctx;
    wakes++;
}

/* Adds a cell, and returns whether a flush has taken it. */
static bool is_flushed_with(size_t bytes)
{
    char key[32];

    snprintf(key, sizeof key, "k%d", (int) ++slot);
    kv_put(state_applied(s), bytes_str(key), bytes_of(filler, bytes), slot);
    state_turn(s, slot);
    return state_applied(s)->count == 0;
}

static void install_empty_state(void)
{
    state_stage_begin(s);
    state_stage_seal(s);
    for (uint64_t done = 0; done == 0; usleep(1000))
        CHECK(state_staged(s, &done, why, sizeof why) == 0);
    IS(state_install(s, why, sizeof why), 0);
}

/* Returns when the next flush could begin, were it not delayed. */
static void begin_with_delay(bool paces_users)
{
    faked_files = 1000;
    scratch_wipe(dir);
    configure();
    config.dirty_bytes = DIRTY_BYTES;
    config.paces_users = paces_users;
    config.on_flushed = count_wake;
    reopen();
    if (!paces_users) install_empty_state(); /* the setting must outlive the database */
    wakes = 0;
    OK(is_flushed_with(MIB));
    for (int i = 0; i < WAITS_MAX && wakes == 0; i++) usleep(1000);
    IS(wakes, 1);
    settle();
    OK(!is_flushed_with(2 * DIRTY_BYTES));
}

static void the_end_of_a_compaction_wakes_the_loop_for_a_delayed_flush(void)
{
    begin_with_delay(true);
    faked_files = 1;
    for (int i = 0; i < WAITS_MAX && wakes == 1; i++) usleep(1000);
    IS(wakes, 2);
    OK(is_flushed_with(1));
    state_close(s);
}

static void a_delay_outlasts_one_large_transaction_but_not_further_growth(void)
{
    begin_with_delay(true);
    OK(!is_flushed_with(20 * DIRTY_BYTES));
    OK(!is_flushed_with(DIRTY_BYTES / 2));
    OK(is_flushed_with(DIRTY_BYTES / 2));
    state_close(s);
}

static void a_delay_ends_when_many_cells_have_changed(void)
{
    enum { CELLS = 65536 };
    char key[32];

    begin_with_delay(true);
    for (int i = 0; i < CELLS; i++) {
        snprintf(key, sizeof key, "c%d", i);
        kv_put(state_applied(s), bytes_str(key), BYTES_LIT(""), slot);
    }
    OK(is_flushed_with(1));
    state_close(s);
}

static void a_delay_that_can_pause_all_clients_is_brief(void)
{
    begin_with_delay(false);
    now_ms += LEVEL0_BRIEF_DELAY_MS_MAX;
    for (int i = 0; i < WAITS_MAX && wakes == 1; i++) usleep(1000);
    OK(is_flushed_with(1));
    state_close(s);
}

static void a_requested_flush_is_not_delayed(void)
{
    begin_with_delay(true);
    state_flush(s, slot);
    IS(state_applied(s)->count, 0);
    state_close(s);
}

int main(void)
{
    if (!rig_begin("t_state_level0")) return 1;
    TEST(a_crowded_level_gets_one_file_for_a_flush_with_large_values);
    TEST(the_delay_grows_with_the_files_and_the_value_up_to_a_limit);
    TEST(the_end_of_a_compaction_wakes_the_loop_for_a_delayed_flush);
    TEST(a_delay_outlasts_one_large_transaction_but_not_further_growth);
    TEST(a_delay_ends_when_many_cells_have_changed);
    TEST(a_delay_that_can_pause_all_clients_is_brief);
    TEST(a_requested_flush_is_not_delayed);
    rig_end();
    return tap_done();
}
