/* state_rig.h -- one state in a scratch directory of its own; for the tests of core/state.
 *
 * Header only: each program has its own. */
#ifndef TESTS_LIB_STATE_RIG_H
#define TESTS_LIB_STATE_RIG_H

#include <unistd.h>

#include "core/state/state.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

static char scratch[256], dir[300];
static struct state_config config;
static struct state *s;
static char why[512];
static uint64_t slot;

static inline void configure(void)
{
    config = (struct state_config){ .dir = dir,
                                    .cache_bytes = 20000,
                                    .dirty_bytes = 8000,
                                    .seed = 5 };
    slot = 0;
}

static inline void reopen(void)
{
    IS(state_open(&config, &s, why, sizeof why), 0);
}

static inline void fresh(void)
{
    scratch_wipe(dir);
    configure();
    reopen();
}

static inline struct kv_view *view(void)
{
    return &state_applied(s)->view;
}

static inline void put(const char *key, const char *value)
{
    kv_put(state_applied(s), bytes_str(key), bytes_str(value), slot);
}

static inline bool holds(const char *key, const char *value)
{
    struct bytes got;

    return kv_get(view(), bytes_str(key), &got) && bytes_equal(got, bytes_str(value));
}

static inline bool has(const char *key)
{
    struct bytes got;

    return kv_get(view(), bytes_str(key), &got);
}

static inline void flush(void)
{
    state_flush(s, slot);
    while (state_flushed(s) < slot) {
        state_turn(s, slot);
        usleep(500);
    }
}

/* Turns until nothing is on its way any more. */
static inline void settle(void)
{
    for (int i = 0; i < 400; i++) {
        state_turn(s, slot);
        usleep(100);
    }
}

/* False: there is no room for it. */
static inline bool rig_begin(const char *name)
{
    if (!scratch_make(scratch, sizeof scratch, name)) return false;
    snprintf(dir, sizeof dir, "%s/state", scratch);
    return true;
}

static inline void rig_end(void)
{
    scratch_wipe(dir);
    rmdir(scratch);
}

#endif
