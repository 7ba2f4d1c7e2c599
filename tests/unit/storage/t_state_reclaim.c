/* t_state_reclaim.c -- on a full disk, deleted and overwritten values free their space.
 *
 * Method: the test reports the log as full and measures the state's table files.
 * tests/cluster/storage/full_disk_reclaim.py covers file systems that are really full. */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "tests/lib/storage/state_rig.h"

enum { VALUES = 8, VALUE_BYTES = 500000, TICKS_MAX = 10000 };

static char large[VALUE_BYTES + 1];

static uint64_t bytes_of_files(const char *pattern)
{
    char path[400];
    uint64_t bytes = 0;
    struct stat file;
    glob_t found;

    snprintf(path, sizeof path, "%s/%s", dir, pattern);
    (void) glob(path, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        if (stat(found.gl_pathv[i], &file) == 0) bytes += (uint64_t) file.st_size;
    }
    globfree(&found);
    return bytes;
}

static uint64_t values_on_disk(void)
{
    return bytes_of_files("*.sst") / VALUE_BYTES;
}

/* Sets every `step`-th key of a kind to `value`, or deletes it if `value` is NULL. */
static void change(char kind, int step, const char *value)
{
    char key[32];

    snprintf(key, sizeof key, "%llu", (unsigned long long) ++slot);
    put("mapplied", key);
    for (int i = 0; i < VALUES; i += step) {
        snprintf(key, sizeof key, "%c%d", kind, i);
        if (value != NULL) put(key, value);
        else kv_delete(state_applied(s), bytes_str(key), slot);
    }
}

static void start_with_large_values(char kind)
{
    fresh();
    change(kind, 1, large);
    flush();
    IS(values_on_disk(), VALUES);
}

static bool tick(void)
{
    const bool active = state_reclaim(s, true);

    state_turn(s, slot);
    usleep(1000);
    return active;
}

static bool shrinks_to(uint64_t values)
{
    for (int i = 0; i < TICKS_MAX; i++) {
        if (!tick() && values_on_disk() == values) return true;
    }
    return false;
}

static void deleting_a_few_large_nodes_frees_their_space(void)
{
    start_with_large_values('n');
    OK(shrinks_to(VALUES)); /* the reclaim that follows a start */
    change('n', 2, NULL);
    OK(shrinks_to(VALUES / 2));
    OK(!has("n0") && holds("n1", large));
    state_close(s);
}

/* The event loop would wait for the locks that such a thread holds. */
static void no_thread_compacts_at_a_lower_priority(void)
{
    glob_t threads;

    start_with_large_values('n');
    change('n', 2, NULL);
    OK(shrinks_to(VALUES / 2));
    IS(glob("/proc/self/task/*", 0, NULL, &threads), 0);
    OK(threads.gl_pathc > 2);
    for (size_t i = 0; i < threads.gl_pathc; i++) {
        const id_t id = (id_t) atoi(strrchr(threads.gl_pathv[i], '/') + 1);

        OK(getpriority(PRIO_PROCESS, id) <= getpriority(PRIO_PROCESS, 0));
    }
    globfree(&threads);
    state_close(s);
}

static void overwriting_large_values_frees_their_space(void)
{
    start_with_large_values('r');
    OK(shrinks_to(VALUES));
    change('r', 2, "small");
    OK(shrinks_to(VALUES / 2));
    OK(holds("r0", "small") && holds("r1", large));
    state_close(s);
}

static void values_deleted_before_a_restart_are_freed(void)
{
    start_with_large_values('n');
    change('n', 1, NULL);
    state_close(s);
    reopen();
    IS(values_on_disk(), VALUES);
    OK(shrinks_to(0));
    OK(!state_differs(s));
    state_close(s);
}

static void an_idle_iterator_keeps_no_deleted_value_on_disk(void)
{
    struct buf key = { 0 };

    start_with_large_values('n');
    change('n', 2, NULL);
    flush();
    settle();
    OK(kv_seek(view(), BYTES_LIT("n"), BYTES_LIT("n"), KV_FORWARD, &key));
    OK(shrinks_to(VALUES / 2));
    buf_fini(&key);
    state_close(s);
}

static void a_reclaim_waits_for_an_open_copy(void)
{
    start_with_large_values('n');
    change('n', 1, NULL);
    flush();
    state_copy_open(s);
    OK(!tick());
    state_copy_close(s);
    OK(shrinks_to(0));
    state_close(s);
}

static void the_reserve_has_room_to_rewrite_a_small_state(void)
{
    fresh();
    for (char kind = 'n'; kind <= 'r'; kind++) {
        change(kind, 1, large);
        flush();
    }
    state_close(s);
    reopen();
    state_close(s);
    OK(bytes_of_files("reserve.tmp") > bytes_of_files("*.sst"));
}

static void change_numbered(struct bytes prefix, int number, size_t value_bytes)
{
    struct buf key = { 0 };

    buf_put_bytes_raw(&key, prefix);
    buf_printf(&key, "%04d", number);
    if (value_bytes == 0) kv_delete(state_applied(s), buf_bytes(&key), slot + 1);
    else kv_put(state_applied(s), buf_bytes(&key), bytes_of(large, value_bytes), slot + 1);
    buf_fini(&key);
}

static int count_keys(struct bytes prefix)
{
    struct buf key = { 0 };
    int count = 0;

    while (kv_next(view(), prefix, &key)) count++;
    buf_fini(&key);
    return count;
}

static void delete_across_the_state(struct bytes prefix)
{
    enum { KEYS = 4096, KEYS_OF_A_FILE = 128, BYTES = 32000, STEP = 8 };
    uint64_t peak = 0;

    fresh();
    for (int i = 0; i < KEYS; i++) {
        change_numbered(prefix, i, BYTES);
        if (i % KEYS_OF_A_FILE < KEYS_OF_A_FILE - 1) continue;
        slot++;
        flush();
    }
    const uint64_t all = values_on_disk(), left = all - all / STEP + 1;

    OK(shrinks_to(all));
    for (int i = 0; i < KEYS; i += STEP) change_numbered(prefix, i, 0);
    change('z', VALUES, "small");
    put("e", ""); /* a reclaim rewrites the first key of a file */
    flush();
    for (int i = 0; i < 10 * TICKS_MAX && (tick() || values_on_disk() > left); i++)
        peak = values_on_disk() > peak ? values_on_disk() : peak;
    OK(values_on_disk() <= left);
    OK(peak < all + all * 2 / 3);
    state_close(s);
    reopen();
    OK(holds("e", "") && holds("z0", "small"));
    IS(count_keys(prefix), KEYS - KEYS / STEP);
    state_close(s);
}

/* Deleted siblings get a file of their own (sorted.h). */
static void a_small_file_with_distant_keys_does_not_rewrite_the_whole_state_at_once(void)
{
    delete_across_the_state(BYTES_LIT("e/"));
    delete_across_the_state(BYTES_LIT("n/a\0"));
}

int main(void)
{
    if (!rig_begin("t_state_reclaim")) return 1;
    memset(large, 'x', VALUE_BYTES);
    TEST(deleting_a_few_large_nodes_frees_their_space);
    TEST(no_thread_compacts_at_a_lower_priority);
    TEST(overwriting_large_values_frees_their_space);
    TEST(values_deleted_before_a_restart_are_freed);
    TEST(an_idle_iterator_keeps_no_deleted_value_on_disk);
    TEST(a_reclaim_waits_for_an_open_copy);
    TEST(the_reserve_has_room_to_rewrite_a_small_state);
    TEST(a_small_file_with_distant_keys_does_not_rewrite_the_whole_state_at_once);
    rig_end();
    return tap_done();
}
