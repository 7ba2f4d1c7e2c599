#include <stdlib.h>

#include "core/base/check.h"
#include "core/tree/node.h"
#include "core/watch/feed_inside.h"

/* Until its turn, a snapshot takes no more memory or time than any other watch. */
void feed_snapshot_begin(struct feed *f, struct watch_spec spec)
{
    struct loader *l = loader_take(f, spec.owner);

    spec.queued = l->has_queue = true;
    CHECK(watch_add(&f->watches, &spec));
    f->io.wake(f->io.ctx, spec.owner);
}

static void loader_dequeue(struct feed *f, struct loader *l)
{
    struct watch_spec spec;

    l->has_queue = watch_dequeue(&f->watches, l->owner, &spec);
    if (!l->has_queue) return;
    struct snapshot *s = mem_alloc(sizeof *s);

    *s = (struct snapshot){ .loader = l,
                            .id = spec.id,
                            .value = spec.value,
                            .run = spec.run,
                            .number = ++f->snapshots_ever };
    walk_init(&s->walk, spec.path, spec.what == WATCH_TREE);
    s->run->walk = &s->walk;
    list_push(&l->snapshots, &s->of_loader);
    list_push(&l->ready, &s->queue);
    l->snapshots_count++;
}

void feed_snapshot_free(struct feed *f, struct snapshot *s)
{
    list_remove(&s->queue);
    list_remove(&s->of_loader);
    s->loader->snapshots_count--;
    if (loader_may_dequeue(s->loader)) f->io.wake(f->io.ctx, s->loader->owner);
    loader_settle(f, s->loader);
    watch_run_let_go(s->run);
    walk_fini(&s->walk);
    free(s);
}

/* False: it was the last one. */
static bool page_tell(struct feed *f, struct snapshot *s, struct kv_view *view,
                      uint64_t zxid)
{
    const uint64_t began_us = kv_took_us(view);
    size_t bytes = 0;
    bool more = true;
    struct node n;

    for (int i = 0; i < f->page_nodes && bytes < FEED_PAGE_BYTES; i++) {
        const enum walk_step step = walk_next(&s->walk, view, &n);
        const struct bytes path = buf_bytes(&s->walk.passed);

        more = step != WALK_END;
        if (step != WALK_NODE) break;
        if (n.acl.len > 0 && f->io.denies != NULL &&
            f->io.denies(s->loader->owner, path, &n))
            s->walk.has_left = true;
        else f->io.node(f->io.ctx, s->loader->owner, path, n.mzxid, s->value, n.data);
        bytes += path.len + (s->value ? n.data.len : n.data.len / 16) +
                 n.acl.len / 16; /* it was loaded */
        if (kv_took_us(view) - began_us >= FEED_PAGE_US) break;
    }
    f->io.page(f->io.ctx, s->loader->owner, s->id, zxid, more);
    return more;
}

static bool page_waits(struct feed *f, struct snapshot *s)
{
    const bool asked = !s->read && f->io.ahead != NULL &&
                       f->io.ahead(f->io.ctx, s->number, &s->walk, f->page_nodes);

    s->read = false;
    return asked;
}

/* The disk answers about in order, so the search is short. */
void feed_page_is_read(struct feed *f, uint64_t snapshot)
{
    LIST_EACH(at, &f->asked)
    {
        struct snapshot *s = CONTAINER_OF(at, struct snapshot, queue);

        if (s->number != snapshot) continue;
        s->read = true;
        list_remove(&s->queue);
        list_push(&s->loader->ready, &s->queue);
        f->io.wake(f->io.ctx, s->loader->owner);
        return;
    }
}

bool feed_has_page(const struct feed *f, uint64_t owner)
{
    const struct loader *l = loader_find(f, owner);

    return l != NULL && (!list_empty(&l->ready) || loader_may_dequeue(l));
}

/* The owner's snapshots take turns. */
void feed_send_page(struct feed *f, uint64_t owner, struct kv_view *view, uint64_t zxid)
{
    struct loader *l = loader_find(f, owner);

    CHECK(l != NULL && !l->is_behind);
    while (loader_may_dequeue(l)) loader_dequeue(f, l);
    if (list_empty(&l->ready)) {
        loader_settle(f, l);
        return;
    }
    struct snapshot *s = LIST_FIRST(&l->ready, struct snapshot, queue);
    const bool waits = page_waits(f, s);

    list_remove(&s->queue);
    list_push(waits ? &f->asked : &l->ready, &s->queue);
    if (!waits && !page_tell(f, s, view, zxid)) feed_snapshot_free(f, s);
}
