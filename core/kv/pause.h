/* pause.h -- seeks that stop among deleted keys, and continue in a later loop iteration.
 *
 * A seek passes every deleted key before the next live one. Until a compaction, there is no limit
 * on their number or on the size of their old values. So a seek on behalf of a client pauses after
 * `kv_far.slice_us`. The applied overlay remembers how far it came (runs.h), and the same seek
 * continues there. Pure: the lowest layer measures the time. */
#ifndef CORE_KV_PAUSE_H
#define CORE_KV_PAUSE_H

#include "core/kv/kv.h"

enum {
    KV_TRIES_OF_A_SLICE = 64,
    KV_TRIES_OF_LONGEST_SLICE = 14 * KV_TRIES_OF_A_SLICE,
    KV_LONGEST_SLICE_US = 150000
};

enum kv_step {
    KV_NONE = 0,
    KV_FOUND,
    KV_PAUSED, /* no key lies between `from` and `key`, which may itself be deleted */
};

/* As kv_seek(). `tries` counts the earlier attempts of the caller's work. The slice grows with them,
 * so that work ends even if it needs more runs than are remembered. */
enum kv_step kv_seek_step(struct kv_view *v, struct bytes prefix, struct bytes from,
                          enum kv_direction direction, uint32_t tries, struct buf *key);

/* A view for work that can be discarded and repeated. A seek that pauses sets `*is_paused`. While
 * that is set, seeks find nothing, so nothing that was computed from this view may be kept. */
struct kv_pausable {
    struct kv_view view;
    struct kv_view *below;
    uint32_t tries;
    bool *is_paused;
    /* Optional. Seeks also pause above this kv_slow_seeks_us(). Short seeks keep no progress, so the
     * work must then fail or end early. */
    uint64_t slow_until_us;
};

struct kv_view *kv_pausable_init(struct kv_pausable *p, struct kv_view *below,
                                 uint32_t tries, bool *is_paused);

#endif
