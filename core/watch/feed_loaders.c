#include <stdlib.h>

#include "core/access/user_shares.h"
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
    l->turns = f->io.turns == NULL ? NULL : f->io.turns(f->io.ctx, owner);
    list_init(&l->paging);
    list_init(&l->replays);
    list_init(&l->snapshots);
    list_init(&l->ready);
    list_push(&f->awake, &l->awake);
    table_add(&f->loaders, &l->link, hash_u64(owner, 0));
    return l;
}

void loader_settle(struct feed *f, struct loader *l)
{
    if (!loader_is_awake(l) || (list_empty(&l->ready) && !loader_may_dequeue(l)))
        user_turns_remove(l->turns, &f->paging, &l->paging);
    else if (list_empty(&l->paging)) user_turns_push(l->turns, &f->paging, &l->paging);
    if (!list_empty(&l->replays) || !list_empty(&l->snapshots) || l->has_queue) return;
    list_remove(&l->awake);
    table_remove(&f->loaders, &l->link);
    free(l);
}

bool loader_waits(struct feed *f, struct loader *l)
{
    if (!f->io.waits(f->io.ctx, l->owner)) return false;
    list_remove(&l->awake);
    user_turns_remove(l->turns, &f->paging, &l->paging);
    LIST_EACH(at, &l->replays)
    list_remove(&CONTAINER_OF(at, struct replay, of_loader)->all);
    return true;
}

void feed_wake(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l == NULL || loader_is_awake(l)) return;
    list_push(&f->awake, &l->awake);
    LIST_EACH(at, &l->replays)
    {
        list_push(&f->replays, &CONTAINER_OF(at, struct replay, of_loader)->all);
    }
    loader_settle(f, l);
}
