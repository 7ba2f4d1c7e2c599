#include "core/machine/resolver/deployment/library_pairs.h"

#include "core/machine/migration_state.h"
#include "core/tree/path.h"

enum { SWEEP_PAIRS_MAX = 32768 };

void pairs_init(struct library_pairs *p, uint64_t seed)
{
    *p = (struct library_pairs){ 0 };
    kv_overlay_init(&p->pairs, NULL, seed);
    kv_overlay_init(&p->present, NULL, seed);
}

void pairs_fini(struct library_pairs *p)
{
    kv_overlay_fini(&p->pairs);
    kv_overlay_fini(&p->present);
    buf_fini(&p->swept);
}

static void put_prefix(struct buf *key, struct bytes library)
{
    buf_clear(key);
    buf_put_bytes_raw(key, library);
    buf_put_u8(key, '/');
}

void pairs_add(struct library_pairs *p, struct bytes recipe, struct bytes libraries)
{
    struct buf key = { 0 };

    for (struct reader l = reader_of(libraries); reader_left(&l) > 0; p->sweeps_due += 2) {
        put_prefix(&key, read_bytes(&l, SIZE_MAX));
        buf_put_bytes_raw(&key, recipe);
        kv_put(&p->pairs, buf_bytes(&key), BYTES_LIT(""), 0);
    }
    buf_fini(&key);
}

void pairs_set_present(struct library_pairs *p, struct bytes recipe, bool is_present)
{
    if (is_present) kv_put(&p->present, recipe, BYTES_LIT(""), 0);
    else kv_delete(&p->present, recipe, 0);
}

bool pairs_is_present(struct library_pairs *p, struct bytes recipe)
{
    struct bytes unused;

    return kv_get(&p->present.view, recipe, &unused);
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

uint64_t pairs_sweep(struct library_pairs *p, struct kv_view *state)
{
    uint64_t visits = 0;

    for (int i = 0; i < SWEEP_PAIRS_MAX && p->sweeps_due > 0; i++, p->sweeps_due--) {
        if (!kv_next(&p->pairs.view, BYTES_LIT(""), &p->swept)) continue;
        const struct bytes recipe = path_name(buf_bytes(&p->swept));

        visits++;
        if (!pairs_is_present(p, recipe) &&
            (state == NULL || !migration_is_on(state, recipe)))
            kv_delete(&p->pairs, buf_bytes(&p->swept), 0);
    }
    return visits;
}
