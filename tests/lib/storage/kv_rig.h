/* kv_rig.h -- two overlays, one on the other, and changes as text; for the tests of core/kv.
 * A test program includes it once and has its own. */
#ifndef TESTS_LIB_KV_RIG_H
#define TESTS_LIB_KV_RIG_H

#include "core/kv/kv.h"
#include "tests/lib/tap.h"

static uint64_t seed;
static struct kv_overlay low, high;

static inline void begin(void)
{
    kv_overlay_init(&low, NULL, seed);
    kv_overlay_init(&high, &low.view, seed + 1);
}

static inline void end(void)
{
    kv_overlay_fini(&high);
    kv_overlay_fini(&low);
}

static inline void fresh(void)
{
    end();
    begin();
}

static inline void put(struct kv_overlay *o, const char *key, const char *value)
{
    kv_put(o, bytes_str(key), bytes_str(value), 1);
}

static inline void put_new(struct kv_overlay *o, const char *key, const char *value)
{
    kv_put_new(o, bytes_str(key), bytes_str(value), 1);
}

static inline void drop(struct kv_overlay *o, const char *key)
{
    kv_delete(o, bytes_str(key), 1);
}

/* The value as text, "-" when there is none. */
static inline const char *get(struct kv_overlay *o, const char *key)
{
    static char text[64];
    struct bytes value;

    if (!kv_get(&o->view, bytes_str(key), &value)) return "-";
    snprintf(text, sizeof text, "%.*s", (int) value.len, (const char *) value.ptr);
    return text;
}

#endif
