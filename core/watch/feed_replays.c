#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/scheduler/tuning.h"
#include "core/watch/feed_inside.h"

static void enlist(struct feed *f, struct replay *r)
{
    if (list_empty(&r->of_group))
        list_push(&f->io.wake_replays(f->io.ctx, r->loader->owner)->replays, &r->of_group);
}

static struct replay *replay_new(struct feed *f, struct loader *l, uint64_t passed)
{
    struct replay *r = mem_zalloc(sizeof *r);

    r->loader = l;
    r->passed = passed;
    r->run = watch_run_new();
    list_init(&r->of_group);
    list_init(&r->of_loader);
    enlist(f, r);
    return r;
}

/* Joins watches of the owner that have not passed its first event. The replay that was joined
 * last is tried first, which keeps the watches of one tag together. */
void replay_join(struct feed *f, struct watch_spec spec, uint64_t passed, uint64_t tag)
{
    struct loader *l = loader_take(f, spec.owner);
    struct replay *r = NULL;

    for (struct list *at = l->replays.prev; r == NULL && at != &l->replays; at = at->prev) {
        struct replay *other = CONTAINER_OF(at, struct replay, of_loader);

        if (other->passed <= spec.since && !other->run->failed) r = other;
    }
    if (r == NULL) r = replay_new(f, l, passed);
    list_remove(&r->of_loader);
    list_push(&l->replays, &r->of_loader);
    spec.run = r->run;
    CHECK(watch_add(&f->watches, &spec));
    if (r->tag == tag && r->tags.len > 0) return;
    buf_put_u64(&r->tags, tag);
    r->tag = tag;
}

void replay_free(struct feed *f, struct replay *r)
{
    list_remove(&r->of_group);
    list_remove(&r->of_loader);
    loader_settle(f, r->loader);
    watch_run_let_go(r->run);
    buf_fini(&r->tags);
    free(r);
}

void replays_suspend(struct loader *l)
{
    LIST_EACH(at, &l->replays)
    list_remove(&CONTAINER_OF(at, struct replay, of_loader)->of_group);
}

void feed_resume_replays(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l == NULL) return;
    CHECK(!l->is_behind);
    LIST_EACH(at, &l->replays) enlist(f, CONTAINER_OF(at, struct replay, of_loader));
}

/* --- one transaction --- */

struct pass {
    struct feed *f;
    uint64_t zxid;
    uint64_t steps; /* of the deliveries */
};

/* The owner's replays get this transaction in a later step. Matching it again costs as much as its
 * first deliveries, so those are not deferred for lack of time. */
static bool defers(void *ctx, uint64_t owner, uint64_t steps, size_t bytes)
{
    struct pass *p = ctx;
    const bool has_room = p->f->io.has_room(p->f->io.ctx, owner, bytes);

    if (has_room && p->steps < 8 * SLICE_WATCH_STEPS) {
        p->steps += steps + bytes / WATCH_STEP_BYTES;
        return false;
    }
    struct loader *l = loader_find(p->f, owner);

    LIST_EACH(at, &l->replays)
    {
        struct replay *r = CONTAINER_OF(at, struct replay, of_loader);

        if (r->run->now) r->passed = p->zxid - 1;
        r->run->now = false;
    }
    if (!has_room) replays_suspend(l);
    return true;
}

static void deliver(void *ctx, uint64_t owner, uint64_t zxid, const struct changes *changes,
                    const struct watch_firing *firings, size_t count)
{
    struct feed *f = ((struct pass *) ctx)->f;

    if (f->io.events(f->io.ctx, owner, zxid, changes, firings, count)) return;
    LIST_EACH(at, &loader_find(f, owner)->replays)
    {
        struct watch_run *run = CONTAINER_OF(at, struct replay, of_loader)->run;

        run->failed |= run->now; /* nothing may be told behind a gap */
    }
}

static uint64_t fire(struct feed *f, uint64_t zxid)
{
    struct pass p = { .f = f, .zxid = zxid };
    const struct watch_delivery d = { .audience = WATCH_FIRE_RUNS,
                                      .changes = &f->changes,
                                      .zxid = zxid,
                                      .defers = defers,
                                      .each = deliver,
                                      .ctx = &p };

    f->audience = d.audience;
    return WATCH_DELIVERY_STEPS + watch_fire(&f->watches, &d) + p.steps;
}

/* --- one step --- */

/* The one that is furthest behind, so that it reaches the others and they go together. In every
 * second step it is the first in the list, so that new replays cannot starve the older ones. */
static uint64_t next_position(struct replay_group *g)
{
    uint64_t passed = LIST_FIRST(&g->replays, struct replay, of_group)->passed;

    if (g->steps++ % 2 == 1) return passed;
    LIST_EACH(at, &g->replays)
    {
        const struct replay *r = CONTAINER_OF(at, struct replay, of_group);

        if (r->passed < passed) passed = r->passed;
    }
    return passed;
}

/* Fires what follows `*passed` in its slot, while there is time. False: the log no longer has it. */
static bool replay_slot(struct feed *f, uint64_t *passed)
{
    uint64_t slot;

    if (!history_find(&f->history, *passed, &slot)) return false;
    while (slot != 0 && *passed < history_zxid(&f->history, slot)) {
        if (!feed_load_changes(f, *passed + 1)) return false;
        if (!f->io.has_time(f->io.ctx, fire(f, ++*passed))) break;
    }
    return true;
}

static void advance(struct feed *f, struct replay_group *g)
{
    uint64_t passed = next_position(g);

    LIST_EACH(at, &g->replays)
    {
        struct replay *r = CONTAINER_OF(at, struct replay, of_group);

        r->run->now = r->passed == passed;
    }
    const bool is_kept = replay_slot(f, &passed);

    LIST_EACH(at, &g->replays)
    {
        struct replay *r = CONTAINER_OF(at, struct replay, of_group);

        if (!r->run->now) continue;
        r->run->now = false;
        r->run->failed |= !is_kept;
        r->passed = passed;
    }
}

/* Its watches become live, or end. Returns the steps, among them a node's read for each response. */
static uint64_t replay_end(struct feed *f, struct replay *r)
{
    const uint64_t owner = r->loader->owner, steps = watch_count_of(&f->watches, owner);
    const size_t tag_bytes = r->tags.len;
    struct reader tags = reader_of(buf_bytes(&r->tags));

    if (r->run->failed) watch_run_drop(&f->watches, owner, r->run);
    while (reader_left(&tags) > 0)
        f->io.ended(f->io.ctx, read_u64(&tags), r->run->failed ? ERR_LAGGED : 0);
    replay_free(f, r);
    watch_unpark(&f->watches, owner);
    return steps + WATCH_DELIVERY_STEPS * tag_bytes;
}

void feed_replay(struct feed *f, struct replay_group *g)
{
    if (list_empty(&g->replays)) return;
    advance(f, g);
    const uint64_t newest = history_zxid(&f->history, f->history.slot_last);

    LIST_EACH_SAFE(at, after, &g->replays)
    {
        struct replay *r = CONTAINER_OF(at, struct replay, of_group);

        if (!r->run->failed && r->passed < newest) continue;
        if (!f->io.has_room(f->io.ctx, r->loader->owner, 0)) list_remove(at);
        else if (!f->io.has_time(f->io.ctx, replay_end(f, r))) return;
    }
}
