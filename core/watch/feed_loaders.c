#include <stdlib.h>

#include "core/base/hash.h"
#include "core/watch/feed_inside.h"

struct loader *loader_find(const struct feed *f, uint64_t owner)
{
    if (f->loaders.count == 0) return NULL;
    struct table_link *at = table_chain(&f->loaders, hash_u64(owner, 0));

    while (at != NULL && CONTAINER_OF(at, struct loader, link)->owner != owner)
        at = at->next;
    return at == NULL ? NULL : CONTAINER_OF(at, struct loader, link);
}

struct loader *loader_take(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l != NULL) return l;
    l = mem_zalloc(sizeof *l);
    l->owner = owner;
    list_init(&l->replays);
    list_init(&l->snapshots);
    list_init(&l->ready);
    table_add(&f->loaders, &l->link, hash_u64(owner, 0));
    return l;
}

void loader_settle(struct feed *f, struct loader *l)
{
    if (l->is_behind || l->has_queue || !list_empty(&l->replays) ||
        !list_empty(&l->snapshots))
        return;
    table_remove(&f->loaders, &l->link);
    free(l);
    if (f->loaders.count > 0) return;
    slot_cache_clear(&f->slots);
    f->changes_zxid = 0;
}

bool feed_load_changes(struct feed *f, uint64_t zxid)
{
    uint64_t slot;

    if (f->changes_zxid == zxid) return true;
    if (!history_find(&f->history, zxid - 1, &slot) || slot == 0) return false;
    const struct cached_slot *cached = slot_cache_find(&f->slots, slot);

    if (cached == NULL) {
        struct blob *batch = f->io.batch(f->io.ctx, slot);

        if (batch == NULL) return false;
        cached = slot_cache_add(&f->slots, slot, batch);
    }
    changes_gather(&f->changes, cached_slot_ops(cached, zxid));
    f->changes_zxid = zxid;
    f->changes_ms = cached->time_ms;
    return true;
}
