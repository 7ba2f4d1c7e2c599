/* probe.h -- the search in an overlay's hash table (table.h). For core/kv/ only.
 *
 * A read searches up to four tables, so these functions are inline. */
#ifndef CORE_KV_PROBE_H
#define CORE_KV_PROBE_H

#include "core/kv/order.h"

/* Never 0; the lowest bit of a hash is no loss. */
static inline uint32_t tag_of(uint64_t hash)
{
    return (uint32_t) (hash >> 32) | 1;
}

static inline size_t home_of(const struct kv_table *t, uint32_t tag)
{
    return tag >> t->shift;
}

static inline size_t slot_after(const struct kv_table *t, size_t slot)
{
    return (slot + 1) & (t->size - 1);
}

static inline bool words_equal(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, sizeof(uint64_t)) == 0; /* compiles to one comparison */
}

static inline bool entry_has_key(const struct kv_entry *e, struct bytes key)
{
    size_t left = key.len;

    if (e->key_len != left) return false;
    if (left < 8) {
        while (left > 0 && e->data[left - 1] == key.ptr[left - 1]) left--;
        return left == 0;
    }
    for (; left > 8; left -= 8) {
        if (!words_equal(e->data + left - 8, key.ptr + left - 8)) return false;
    }
    return words_equal(e->data, key.ptr);
}

/* The overlay's own entry of a key whose hash is `hash`, or NULL. */
static inline __attribute__((always_inline)) struct kv_entry *
table_find(const struct kv_table *t, struct bytes key, uint64_t hash)
{
    const uint32_t tag = tag_of(hash);

    if (t->size == 0) return NULL;
    for (size_t at = home_of(t, tag); t->tags[at] != 0; at = slot_after(t, at)) {
        if (t->tags[at] == tag && entry_has_key(t->entries[at], key)) return t->entries[at];
    }
    return NULL;
}

static inline void table_put(struct kv_table *t, uint32_t tag, struct kv_entry *e)
{
    size_t at = home_of(t, tag);

    while (t->tags[at] != 0) at = slot_after(t, at);
    t->tags[at] = tag;
    t->entries[at] = e;
}

/* The table has `count` entries; the key of `e` is not among them. */
static inline void table_insert(struct kv_table *t, size_t count, struct kv_entry *e)
{
    if (2 * (count + 1) > t->size) kv_table_grow(t);
    table_put(t, tag_of(e->hash), e);
}

#endif
