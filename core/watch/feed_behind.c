#include "core/watch/feed_inside.h"

void feed_fall_behind(struct feed *f, uint64_t owner, uint64_t position)
{
    struct loader *l = loader_take(f, owner);

    if (l->is_behind) return;
    l->is_behind = true;
    l->position = position;
    f->behind_count++;
    replays_suspend(l);
    f->io.fell_behind(f->io.ctx, owner);
}

void feed_defer(struct feed *f, uint64_t owner)
{
    feed_fall_behind(f, owner, f->zxid);
}

uint64_t feed_position(const struct feed *f, uint64_t owner)
{
    const struct loader *l = loader_find(f, owner);

    return l != NULL && l->is_behind ? l->position : UINT64_MAX;
}

struct late_delivery {
    struct feed *f;
    bool lacks_room;
};

static bool defers(void *ctx, uint64_t owner, uint64_t steps, size_t bytes)
{
    struct late_delivery *c = ctx;

    (void) steps;
    c->lacks_room = !c->f->io.has_room(c->f->io.ctx, owner, bytes);
    return c->lacks_room;
}

static void deliver(void *ctx, uint64_t owner, uint64_t zxid, const struct changes *changes,
                    const struct watch_firing *firings, size_t count)
{
    feed_deliver(((struct late_delivery *) ctx)->f, owner, zxid, changes, firings, count);
}

/* Fires the transaction after the owner's position. Returns its steps, or 0 if there was no room. */
static uint64_t fire_next(struct feed *f, struct loader *l)
{
    struct late_delivery c = { .f = f };
    const struct watch_delivery d = { .audience = WATCH_FIRE_OWNER,
                                      .owner = l->owner,
                                      .changes = &f->changes,
                                      .zxid = l->position + 1,
                                      .defers = defers,
                                      .each = deliver,
                                      .ctx = &c };

    f->audience = d.audience;
    const uint64_t steps = WATCH_DELIVERY_STEPS + watch_fire(&f->watches, &d);

    if (c.lacks_room) return 0;
    l->position++;
    return steps;
}

static bool has_missed_nothing(void *ctx, const struct watch_spec *spec)
{
    (void) ctx;
    return !spec->is_behind;
}

static void end_catch_up(struct feed *f, struct loader *l)
{
    watch_unpark(&f->watches, l->owner);
    l->is_behind = false;
    f->behind_count--;
    loader_settle(f, l);
}

/* The search for the next hit visits the owner's watches, so as many steps must lie between two. */
void feed_catch_up(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l == NULL || !l->is_behind) return;
    const uint64_t search_steps = watch_count_of(&f->watches, owner);

    for (uint64_t unsearched = search_steps, steps = 0;; unsearched += steps) {
        if (unsearched >= search_steps) {
            l->position = watch_next_hit(&f->watches, owner, l->position) - 1;
            unsearched = 0;
        }
        if (l->position >= f->zxid) break;
        if (steps > 0 && !f->io.has_time(f->io.ctx, steps)) return;
        if (!feed_load_changes(f, l->position + 1)) {
            feed_review(f, owner, l->position, has_missed_nothing, NULL);
            break;
        }
        steps = fire_next(f, l);
        if (steps == 0) return;
    }
    end_catch_up(f, l);
}

uint64_t feed_backlog(const struct feed *f, uint64_t owner)
{
    const struct loader *l = loader_find(f, owner);

    if (l == NULL) return 0;
    uint64_t oldest = l->is_behind ? l->position : f->zxid;

    LIST_EACH(at, &l->replays)
    {
        const struct replay *r = CONTAINER_OF(at, struct replay, of_loader);

        if (r->passed < oldest) oldest = r->passed;
    }
    return oldest < f->zxid ? f->zxid - oldest : 0;
}

static bool is_current(void *ctx, const struct watch_spec *spec)
{
    return has_missed_nothing(ctx, spec) && (spec->run == NULL || spec->run->live);
}

void feed_give_up(struct feed *f, uint64_t owner)
{
    feed_review(f, owner, f->zxid, is_current, NULL);
}
