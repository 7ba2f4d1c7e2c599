/* t_hot_paths.c -- frequently requested paths are reported, whatever other paths are requested. */
#include <stdio.h>
#include <string.h>

#include "core/base/rng.h"
#include "core/server/clients/hot_paths.h"
#include "tests/lib/tap.h"

static struct hot_paths busy;

static const struct hot_path *told(const struct hot_paths_window *w, const char *path)
{
    for (uint32_t i = 0; i < w->count; i++) {
        if (bytes_equal(bytes_of(w->at[i].path, w->at[i].len), bytes_str(path)))
            return &w->at[i];
    }
    return NULL;
}

static void note(const char *path, uint64_t now_ms)
{
    hot_paths_note(&busy, bytes_str(path), now_ms);
}

static void a_path_counts_by_its_first_three_names(void)
{
    busy = (struct hot_paths){ 0 };
    for (int i = 0; i < 100 * HOT_PATHS_SAMPLE; i++) note("/a/b/c/d/e", 1);
    for (int i = 0; i < 10 * HOT_PATHS_SAMPLE; i++) note("/a/b/c", 1);
    for (int i = 0; i < 10 * HOT_PATHS_SAMPLE; i++) note("lock.acquire", 1);
    const struct hot_paths_window *w = hot_paths_report(&busy, 2);
    OK(w->count == 1);
    OK(told(w, "/a/b/c") != NULL);
    OK(told(w, "/a/b/c")->asked == 110);
}

static void a_crowd_of_rare_paths_hides_no_busy_one(void)
{
    struct rng rng;
    char path[64];

    rng_init(&rng, 7);
    busy = (struct hot_paths){ 0 };
    for (int i = 0; i < 400000; i++) {
        snprintf(path, sizeof path, "/rare/%llu",
                 (unsigned long long) rng_below(&rng, 100000));
        note(rng_below(&rng, 10) == 0 ? "/busy/one" : path, 1);
    }
    const struct hot_paths_window *w = hot_paths_report(&busy, 2);
    const struct hot_path *one = told(w, "/busy/one");
    OK(w->count == HOT_PATHS_SLOTS);
    OK(one != NULL);
    OK(one->asked > 400000 / 10 / HOT_PATHS_SAMPLE * 8 / 10);
    for (uint32_t i = 0; i < w->count; i++) OK(w->at[i].asked <= one->asked);
}

static void what_is_told_is_the_last_whole_window(void)
{
    busy = (struct hot_paths){ 0 };
    for (int i = 0; i < HOT_PATHS_SAMPLE; i++) note("/old", 1000);
    for (int i = 0; i < HOT_PATHS_SAMPLE; i++) note("/new", 1000 + HOT_PATHS_WINDOW_MS);
    const struct hot_paths_window *w = hot_paths_report(&busy, 1001 + HOT_PATHS_WINDOW_MS);
    OK(w->lasted_ms == HOT_PATHS_WINDOW_MS);
    OK(told(w, "/old") != NULL && told(w, "/new") == NULL);
    w = hot_paths_report(&busy, 1000 + 2 * HOT_PATHS_WINDOW_MS);
    OK(told(w, "/old") == NULL && told(w, "/new") != NULL);
}

int main(void)
{
    TEST(a_path_counts_by_its_first_three_names);
    TEST(a_crowd_of_rare_paths_hides_no_busy_one);
    TEST(what_is_told_is_the_last_whole_window);
    return tap_done();
}
