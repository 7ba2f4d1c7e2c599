#include "core/kv/pause.h"

enum kv_step kv_seek_step(struct kv_view *v, struct bytes prefix, struct bytes from,
                          enum kv_direction direction, uint32_t tries, struct buf *key)
{
    struct kv_far *far = v->far;

    if (far == NULL) return kv_seek(v, prefix, from, direction, key) ? KV_FOUND : KV_NONE;
    far->pause.after_us = far->slice_us * (1 + tries / KV_TRIES_OF_A_SLICE);
    if (far->slice_us > 0 && tries >= KV_TRIES_OF_LONGEST_SLICE)
        far->pause.after_us = KV_LONGEST_SLICE_US;
    far->pause.began_us = far->took_us;
    const bool found = kv_seek(v, prefix, from, direction, key);
    const bool is_paused = far->pause.is_reached;

    far->pause = (struct kv_pause){ 0 };
    return is_paused ? KV_PAUSED : found ? KV_FOUND : KV_NONE;
}

static bool pausable_get(struct kv_view *v, struct bytes key, uint64_t hash,
                         struct bytes *value)
{
    struct kv_view *below = ((struct kv_pausable *) v)->below;

    return below->get(below, key, hash, value);
}

static bool pausable_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                          enum kv_direction direction, struct buf *key)
{
    const struct kv_pausable *p = (struct kv_pausable *) v;

    if (!*p->is_paused &&
        (p->slow_until_us == 0 || kv_slow_seeks_us(v) <= p->slow_until_us)) {
        struct kv_far none = { 0 }, *far = v->far != NULL ? v->far : &none;

        far->pause.slow_until_us = p->slow_until_us;
        const enum kv_step step =
            kv_seek_step(p->below, prefix, from, direction, p->tries, key);

        if (step != KV_PAUSED) return step == KV_FOUND;
    }
    *p->is_paused = true;
    buf_clear(key);
    return false;
}

struct kv_view *kv_pausable_init(struct kv_pausable *p, struct kv_view *below,
                                 uint32_t tries, bool *is_paused)
{
    p->view = (struct kv_view){ below->seed, pausable_get, pausable_seek, below->far };
    p->below = below;
    p->tries = tries;
    p->is_paused = is_paused;
    p->slow_until_us = 0;
    return &p->view;
}
