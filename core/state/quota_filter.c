#include "core/state/quota_filter.h"

#include "core/kv/kv.h"

static bool is_rare(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'q';
}

void quota_filter_fini(struct quota_filter *r)
{
    if (r->loaded) kv_overlay_fini(&r->keys);
    r->loaded = false;
}

static void load(struct quota_filter *r, struct rocks *rocks, uint64_t seed)
{
    const struct bytes prefix = BYTES_LIT("q");
    struct buf at = { 0 }, next = { 0 };
    struct rocks_effort unlimited = { .until_us = UINT64_MAX };

    kv_overlay_init(&r->keys, NULL, seed);
    buf_put_bytes_raw(&at, prefix);
    while (rocks_seek(rocks, prefix, buf_bytes(&at), KV_FORWARD, &unlimited, &next) ==
           KV_FOUND) {
        kv_put(&r->keys, buf_bytes(&next), BYTES_LIT(""), 0);
        buf_clear(&at);
        buf_put_bytes_raw(&at, buf_bytes(&next));
    }
    buf_fini(&at);
    buf_fini(&next);
    r->loaded = true;
}

bool quota_filter_may_have(struct quota_filter *r, struct rocks *rocks, struct bytes key,
                           uint64_t seed, uint64_t hash)
{
    if (!is_rare(key)) return true;
    if (!r->loaded) load(r, rocks, seed);
    return kv_overlay_changes(&r->keys, key, hash);
}

void quota_filter_note(struct quota_filter *r, const struct kv_change *change)
{
    if (!r->loaded || !is_rare(change->key)) return;
    if (change->value.ptr == NULL) kv_delete(&r->keys, change->key, 0);
    else kv_put(&r->keys, change->key, BYTES_LIT(""), 0);
}
