#include "core/watch/slot_cache.h"

#include "core/base/check.h"
#include "core/machine/batch.h"

static void evict(struct slot_cache *c, struct cached_slot *s)
{
    if (s->batch == NULL) return;
    c->bytes -= s->batch->len + s->ops.len;
    blob_unref(s->batch);
    buf_fini(&s->ops);
    s->batch = NULL;
}

void slot_cache_clear(struct slot_cache *c)
{
    for (size_t i = 0; c->bytes > 0; i++) evict(c, &c->at[i]);
}

const struct cached_slot *slot_cache_find(const struct slot_cache *c, uint64_t slot)
{
    const struct cached_slot *s = &c->at[slot % SLOT_CACHE_SLOTS];

    return s->batch != NULL && s->slot == slot ? s : NULL;
}

const struct cached_slot *slot_cache_add(struct slot_cache *c, uint64_t slot,
                                         struct blob *batch)
{
    struct cached_slot *s = &c->at[slot % SLOT_CACHE_SLOTS];
    struct batch b;
    struct txn t;

    evict(c, s);
    if (c->bytes > SLOT_CACHE_BYTES_MAX) slot_cache_clear(c);
    CHECK(batch_decode_head(blob_bytes(batch), &b) == 0);
    *s = (struct cached_slot){
        .slot = slot, .zxid_first = b.zxid_first, .time_ms = b.time_ms, .batch = batch
    };
    for (uint32_t left = b.count; left > 0; left--) {
        CHECK(txn_next(&b, &t) == 0);
        buf_put(&s->ops, &t.ops, sizeof t.ops);
    }
    c->bytes += batch->len + s->ops.len;
    return s;
}

struct bytes cached_slot_ops(const struct cached_slot *s, uint64_t zxid)
{
    CHECK(zxid >= s->zxid_first &&
          zxid - s->zxid_first < s->ops.len / sizeof(struct bytes));
    return ((const struct bytes *) (const void *) s->ops.ptr)[zxid - s->zxid_first];
}
