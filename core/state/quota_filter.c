#include "core/state/quota_filter.h"

#include "core/kv/kv.h"

static bool is_rare(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'q';
}

static void mark(struct quota_filter *r, uint64_t hash)
{
    r->marks[hash % QUOTA_FILTER_BITS / 8] |= (uint8_t) (1u << hash % 8);
}

static void load(struct quota_filter *r, struct rocks *rocks, uint64_t seed)
{
    const struct bytes prefix = BYTES_LIT("q");
    struct buf at = { 0 }, next = { 0 };

    buf_put_bytes_raw(&at, prefix);
    while (rocks_seek(rocks, prefix, buf_bytes(&at), KV_FORWARD, &next)) {
        mark(r, kv_hash(buf_bytes(&next), seed));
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
    return (r->marks[hash % QUOTA_FILTER_BITS / 8] >> hash % 8 & 1) != 0;
}

void quota_filter_note(struct quota_filter *r, struct bytes key, uint64_t hash)
{
    if (is_rare(key)) mark(r, hash);
}
