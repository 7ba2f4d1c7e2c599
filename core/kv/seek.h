/* seek.h -- inside of an overlay: the next key of its view. For core/kv/ only.
 *
 * The own changes are merged with what is below. An overlay that remembers jumps over the ranges
 * that it knows to be empty, and records what it has found (gaps.h, runs.h). */
#ifndef CORE_KV_SEEK_H
#define CORE_KV_SEEK_H

#include "core/kv/kv.h"

/* The `seek` of an overlay's view. */
bool overlay_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                  enum kv_direction direction, struct buf *key);

/* In which list a key is loose. */
static inline enum kv_loose loose_of(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'n' ? KV_LOOSE_NODES : KV_LOOSE_OTHERS;
}

/* Brings what is loose into key order, at least all keys that start with `prefix`. */
void overlay_order(struct kv_overlay *o, struct bytes prefix);

/* The key comes to be there, or goes; what was found is not to be relied on any more. */
void seek_note(struct kv_overlay *o, struct bytes key, bool there);
void seek_forget(struct kv_overlay *o);

/* G1 and G2 of gaps.h, R1 and R2 of runs.h. */
void seek_check(struct kv_overlay *o);

#endif
