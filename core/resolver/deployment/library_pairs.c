#include "core/resolver/deployment/library_pairs.h"

void pairs_init(struct library_pairs *p, uint64_t seed)
{
    kv_overlay_init(&p->pairs, NULL, seed);
    kv_overlay_init(&p->lists, NULL, seed);
}

void pairs_fini(struct library_pairs *p)
{
    kv_overlay_fini(&p->pairs);
    kv_overlay_fini(&p->lists);
}

static void put_prefix(struct buf *key, struct bytes library)
{
    buf_clear(key);
    buf_put_bytes_raw(key, library);
    buf_put_u8(key, '/');
}

static uint64_t pairs_write(struct library_pairs *p, struct bytes recipe,
                            struct bytes libraries, bool adds)
{
    struct buf key = { 0 };
    uint64_t count = 0;

    for (struct reader l = reader_of(libraries); reader_left(&l) > 0; count++) {
        put_prefix(&key, read_bytes(&l, SIZE_MAX));
        buf_put_bytes_raw(&key, recipe);
        if (adds) kv_put(&p->pairs, buf_bytes(&key), BYTES_LIT(""), 0);
        else kv_delete(&p->pairs, buf_bytes(&key), 0);
    }
    kv_overlay_order(
        &p->pairs); /* or pairs_next() would sort all of a new leader's pairs */
    buf_fini(&key);
    return count;
}

uint64_t pairs_set(struct library_pairs *p, struct bytes recipe, struct bytes libraries)
{
    struct bytes old = { 0 };
    uint64_t count = 0;

    if (kv_get(&p->lists.view, recipe, &old)) {
        if (bytes_equal(old, libraries)) return 0;
        count = pairs_write(p, recipe, old, false);
    }
    if (libraries.len == 0) kv_delete(&p->lists, recipe, 0);
    else kv_put(&p->lists, recipe, libraries, 0);
    return count + pairs_write(p, recipe, libraries, true);
}

bool pairs_next(struct library_pairs *p, struct bytes library, struct buf *key,
                struct bytes *dependent)
{
    struct buf prefix = { 0 };

    put_prefix(&prefix, library);
    const bool found = kv_next(&p->pairs.view, buf_bytes(&prefix), key);

    if (found) *dependent = bytes_of(key->ptr + prefix.len, key->len - prefix.len);
    buf_fini(&prefix);
    return found;
}
