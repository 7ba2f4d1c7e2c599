/* What a transaction fires. Only the last of three passes multiplies watches by events. It does
 * so for one owner at a time, and only if the caller does not defer that owner.
 *
 *     1. Each event finds the watched paths that it hits.
 *     2. The watches of those paths are grouped by owner, which gives each owner's cost.
 *     3. An owner's watches are merged with the hits of their paths into firings. */
#include <stdlib.h>
#include <string.h>

#include "core/base/check.h"
#include "core/base/limits.h"
#include "core/watch/watch_inside.h"

/* Links are indexes from 1, and 0 ends a list. */

struct hit { /* hits are numbered in the order of W2 */
    uint32_t event;
    uint32_t next; /* of the same path */
};

struct hit_path {
    struct watch_path *path; /* only until pass 2 ends */
    uint32_t first, last, count;
    uint32_t above; /* of a tree: the hit path of the nearest watched tree around it */
    size_t bytes, data_bytes; /* of the events' paths and values */
};

struct found { /* watches of one owner and path, in adjacent places */
    uint32_t watch, end;
    uint32_t hit;  /* the first of its path */
    uint32_t next; /* of the same group */
};

struct group {
    uint64_t handle;
    struct watch_owner *owner; /* only until pass 2 ends */
    uint32_t first, last;
    uint64_t steps;
    size_t bytes, data_bytes;
    size_t watches; /* all that the owner has */
};

struct cursor { /* one path of the current owner */
    uint32_t hit;
    uint32_t begin, end; /* its watches that can still fire, in t->members */
};

struct matching {
    struct watch_table *t;
    const struct watch_delivery *d;
    uint64_t steps;
};

#define ITEMS(buf, type) ((type *) (void *) (buf).ptr)
#define COUNT(buf, type) ((uint32_t) ((buf).len / sizeof(type)))

static struct hit *hit_at(const struct watch_table *t, uint32_t link)
{
    return &ITEMS(t->hits, struct hit)[link - 1];
}

static struct hit_path *hit_path_of(const struct watch_table *t, const struct watch_path *p)
{
    return &ITEMS(t->hit_paths, struct hit_path)[p->hit - 1];
}

static struct found *found_at(const struct watch_table *t, uint32_t link)
{
    return &ITEMS(t->found, struct found)[link - 1];
}

/* The kinds of watch that the event fires. */
static unsigned concerned(const struct event *e)
{
    switch (e->kind) {
    case EVENT_CREATED:
    case EVENT_CHANGED:
        return WATCH_DATA | WATCH_TREE;
    case EVENT_CHILDREN:
        return WATCH_CHILDREN;
    case EVENT_DELETED:
        break;
    }
    return WATCH_DATA | WATCH_CHILDREN | WATCH_TREE;
}

/* Whether it is the watch's turn to hear of this transaction. */
static inline bool listens(const struct watch *w, const struct matching *m)
{
    if (m->d->zxid <= w->since) return false;
    switch (m->d->audience) {
    case WATCH_FIRE_RUNS:
        return watch_is_resuming(w) && w->run->now && !w->run->failed;
    case WATCH_FIRE_OWNER:
        return w->owner->handle == m->d->owner && watch_is_behind(w);
    case WATCH_FIRE_LIVE:
        break;
    }
    return true;
}

static const struct walk *walk_of(const struct watch *w)
{
    return w->run == NULL ? NULL : w->run->walk;
}

/* --- pass 1: hits --- */

static void path_hit(const struct matching *m, struct watch_path *p, uint32_t event)
{
    struct watch_table *t = m->t;
    const struct event *e = changes_at(m->d->changes, event);

    if (p == NULL || (p->what & concerned(e)) == 0) return;
    buf_put(&t->hits, &(struct hit){ .event = event }, sizeof(struct hit));
    const uint32_t link = COUNT(t->hits, struct hit);

    if (p->hit == 0) {
        const struct hit_path first = { .path = p, .first = link };

        buf_put(&t->hit_paths, &first, sizeof first);
        p->hit = COUNT(t->hit_paths, struct hit_path);
    }
    struct hit_path *h = hit_path_of(t, p);

    if (h->count++ > 0) hit_at(t, h->last)->next = link;
    h->last = link;
    h->bytes += e->path.len;
    h->data_bytes += e->data.len;
}

/* `above` is a prefix of `path`, or NULL. If an earlier event has shown that it is a prefix of `p`
 * too, only the rest is compared. Otherwise nested trees would cost their depth times their length. */
static bool is_tree_at(const struct watch_table *t, const struct watch_path *p, struct bytes path,
                       const struct watch_path *above)
{
    const bool is_known = above != NULL && p->hit != 0 && hit_path_of(t, p)->above == above->hit;
    const size_t same = is_known ? above->len : 0;

    return p->tree && p->len == path.len &&
           memcmp(p->bytes + same, path.ptr + same, path.len - same) == 0;
}

/* Returns the tree at `path`, or `above` if it has no watch. */
static const struct watch_path *tree_hit(struct matching *m, struct bytes path, uint64_t hash,
                                         const struct watch_path *above, uint32_t event)
{
    for (struct table_link *at = table_chain(&m->t->paths, hash); at != NULL; at = at->next) {
        struct watch_path *p = CONTAINER_OF(at, struct watch_path, link);

        if (at->hash != hash || !is_tree_at(m->t, p, path, above)) continue;
        path_hit(m, p, event);
        hit_path_of(m->t, p)->above = above == NULL ? 0 : above->hit;
        return p;
    }
    return above;
}

struct prefix {
    uint64_t hash;
    size_t len;
};

/* The root, then each path on the way down to `path` that can have a watch. Returns their number. */
static size_t prefixes_of(const struct watch_table *t, struct bytes path, struct prefix *all)
{
    size_t count = 1;

    CHECK(path.len <= LONG_PATH_BYTES_MAX);
    all[0] = (struct prefix){ t->seed, 1 };
    for (size_t at = 1; at < path.len && at < t->tree_len_max; at++, count++) {
        all[count].hash = watch_hash_part(path, &at, all[count - 1].hash);
        all[count].len = at;
    }
    return count;
}

static void trees_hit(struct matching *m, struct bytes path, uint32_t event)
{
    enum { AHEAD = 16, LEVELS_FREE = 32 };
    struct prefix all[1 + LONG_PATH_BYTES_MAX];
    const size_t count = prefixes_of(m->t, path, all);
    const struct watch_path *above = NULL;

    m->steps += count - 1 + (count > LEVELS_FREE ? count : 0);
    for (size_t i = 0; i < count; i++) {
        /* In a large table each lookup misses the processor's cache. This lets the misses overlap. */
        if (i + AHEAD < count) __builtin_prefetch(table_chain(&m->t->paths, all[i + AHEAD].hash));
        above = tree_hit(m, bytes_of(path.ptr, all[i].len), all[i].hash, above, event);
    }
}

static void event_hit(struct matching *m, uint32_t event)
{
    const struct event *e = changes_at(m->d->changes, event);

    m->steps += 1 + e->path.len / WATCH_STEP_BYTES;
    path_hit(m, watch_path_find(m->t, e->path, watch_hash_path(m->t, e->path, false), false), event);
    if (m->t->trees > 0 && e->kind != EVENT_CHILDREN) trees_hit(m, e->path, event);
}

/* --- pass 2: groups --- */

static struct group *group_of(struct watch_table *t, struct watch_owner *o)
{
    if (o->group == 0) {
        const struct group g = { .handle = o->handle, .owner = o, .watches = o->count };

        buf_put(&t->groups, &g, sizeof g);
        o->group = COUNT(t->groups, struct group);
    }
    return &ITEMS(t->groups, struct group)[o->group - 1];
}

static void found_add(struct watch_table *t, struct group *g, uint32_t place, uint32_t hit)
{
    if (g->first != 0 && found_at(t, g->last)->end == place && found_at(t, g->last)->hit == hit) {
        found_at(t, g->last)->end++;
        return;
    }
    buf_put(&t->found, &(struct found){ place, place + 1, hit, 0 }, sizeof(struct found));
    const uint32_t link = COUNT(t->found, struct found);

    if (g->first == 0) g->first = link;
    else found_at(t, g->last)->next = link;
    g->last = link;
}

/* An event is sent once, however many watches of the owner it fires. */
static inline void group_add(struct matching *m, uint32_t place, const struct hit_path *h)
{
    const struct watch *w = watch_at(m->t, place);
    struct group *g = group_of(m->t, w->owner);

    if (g->first == 0 || found_at(m->t, g->last)->hit != h->first)
        g->bytes += h->bytes + h->count * WATCH_STEP_BYTES;
    if (w->value && h->data_bytes > g->data_bytes) g->data_bytes = h->data_bytes;
    found_add(m->t, g, place, h->first);
    if (w->once) g->steps++;
    else g->steps += h->count + (walk_of(w) == NULL ? 0 : h->bytes / WATCH_STEP_BYTES);
}

static void path_group(struct matching *m, const struct hit_path *h)
{
    struct watch_table *t = m->t;
    struct watch_backlog *backlog = h->path->backlog;
    uint32_t place = backlog == NULL ? 0 : backlog->watches.first;

    h->path->hit = 0;
    if (m->d->audience == WATCH_FIRE_LIVE) {
        if (backlog != NULL) watch_backlog_note(t, backlog, m->d->zxid);
        place = h->path->watches.first;
    }
    for (uint32_t next; place != 0; place = next) {
        const struct watch *w = watch_at(t, place);

        next = w->next[OF_PATH];
        m->steps++;
        if (watch_has_ended(w)) watch_set_aside(t, place);
        else if (listens(w, m)) group_add(m, place, h);
    }
}

struct own_watch {
    uint32_t hit_path, order, place;
};

static int compare_own(const void *first, const void *second)
{
    const struct own_watch *a = first, *b = second;

    if (a->hit_path != b->hit_path) return a->hit_path < b->hit_path ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

/* The same as path_group() for all paths, but without visiting the watches of other owners. */
static void owner_group(struct matching *m, const struct watch_owner *o)
{
    struct watch_table *t = m->t;
    struct hit_path *paths = ITEMS(t->hit_paths, struct hit_path);
    uint32_t count = 0;

    buf_clear(&t->members);
    for (uint32_t at = o->watches.first; at != 0; at = watch_at(t, at)->next[OF_OWNER]) {
        const struct watch *w = watch_at(t, at);

        if (w->path->hit == 0 || !listens(w, m)) continue;
        buf_put(&t->members, &(struct own_watch){ w->path->hit - 1, count++, at },
                sizeof(struct own_watch));
    }
    struct own_watch *own = ITEMS(t->members, struct own_watch);

    if (count > 1) qsort(own, count, sizeof *own, compare_own);
    for (uint32_t i = 0; i < count; i++) group_add(m, own[i].place, &paths[own[i].hit_path]);
    for (uint32_t i = 0; i < COUNT(t->hit_paths, struct hit_path); i++) paths[i].path->hit = 0;
    m->steps += o->count;
}

static size_t parked_on_hit_paths(const struct watch_table *t)
{
    size_t count = 0;

    for (uint32_t i = 0; i < COUNT(t->hit_paths, struct hit_path); i++) {
        const struct watch_backlog *b = ITEMS(t->hit_paths, struct hit_path)[i].path->backlog;

        count += b == NULL ? 0 : b->count;
    }
    return count;
}

static void groups_gather(struct matching *m)
{
    struct watch_table *t = m->t;
    const struct watch_owner *o =
        m->d->audience == WATCH_FIRE_OWNER ? watch_owner_find(t, m->d->owner) : NULL;

    if (o != NULL && o->count < parked_on_hit_paths(t)) {
        owner_group(m, o);
        return;
    }
    for (uint32_t i = 0; i < COUNT(t->hit_paths, struct hit_path); i++)
        path_group(m, &ITEMS(t->hit_paths, struct hit_path)[i]);
}

/* --- pass 3: firings --- */

static inline void firing_add(struct watch_table *t, uint32_t place, uint32_t event,
                              bool too_much)
{
    const struct watch *w = watch_at(t, place);

    buf_reserve(&t->firings, sizeof(struct watch_firing));
    *(struct watch_firing *) (void *) (t->firings.ptr + t->firings.len) = (struct watch_firing){
        w->id, event, w->value, w->once, too_much, w->what == WATCH_TREE, w->path->len, w->since
    };
    t->firings.len += sizeof(struct watch_firing);
    if (w->once) watch_release(t, place); /* W3 */
}

struct fired_event { /* what is the same for all its watches */
    uint32_t index;
    unsigned concerned;
    struct bytes path;
};

/* False: the watch fires no more in this transaction. */
static bool member_fire(const struct matching *m, uint32_t place, const struct fired_event *e)
{
    struct watch *w = watch_at(m->t, place);

    if ((w->what & e->concerned) == 0) return true;
    if (walk_of(w) != NULL && !walk_has_passed(walk_of(w), e->path)) return true;
    if (w->filtered && m->t->hides(w->owner->handle, e->path)) return true;
    const bool stays = !w->once;

    firing_add(m->t, place, e->index, false);
    return stays;
}

/* Fires the cursor's hit, and moves to the next one. False: there is nothing more to fire. */
static bool cursor_fire(const struct matching *m, struct cursor *c)
{
    uint32_t *members = ITEMS(m->t->members, uint32_t), kept = c->begin;
    const struct hit *hit = hit_at(m->t, c->hit);
    const struct event *e = changes_at(m->d->changes, hit->event);
    const struct fired_event fired = {
        .index = hit->event,
        .concerned = concerned(e),
        .path = e->path,
    };

    for (uint32_t i = c->begin; i < c->end; i++) {
        if (member_fire(m, members[i], &fired)) members[kept++] = members[i];
    }
    c->end = kept;
    c->hit = hit->next;
    return c->hit != 0 && c->begin < c->end;
}

static void heap_sink_first(struct cursor *heap, uint32_t count)
{
    for (uint32_t at = 0, child; (child = 2 * at + 1) < count; at = child) {
        const struct cursor parent = heap[at];

        if (child + 1 < count && heap[child + 1].hit < heap[child].hit) child++;
        if (parent.hit < heap[child].hit) return;
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

static void member_add(const struct matching *m, uint32_t place, uint32_t hit)
{
    struct watch_table *t = m->t;
    struct watch *w = watch_at(t, place);
    const uint32_t at = COUNT(t->members, uint32_t), cursors = COUNT(t->cursors, struct cursor);

    if (watch_has_ended(w)) return; /* a callback may have ended it */
    buf_put(&t->members, &place, sizeof place);
    if (cursors > 0 && ITEMS(t->cursors, struct cursor)[cursors - 1].hit == hit)
        ITEMS(t->cursors, struct cursor)[cursors - 1].end++;
    else buf_put(&t->cursors, &(struct cursor){ hit, at, at + 1 }, sizeof(struct cursor));
}

/* The cursors come sorted by their first hit, so they form a heap. */
static void cursors_gather(const struct matching *m, const struct group *g)
{
    buf_clear(&m->t->members);
    buf_clear(&m->t->cursors);
    for (uint32_t link = g->first; link != 0; link = found_at(m->t, link)->next) {
        const struct found *f = found_at(m->t, link);

        for (uint32_t place = f->watch; place < f->end; place++) member_add(m, place, f->hit);
    }
}

static void group_fire(struct matching *m, const struct group *g)
{
    cursors_gather(m, g);
    struct cursor *heap = ITEMS(m->t->cursors, struct cursor);

    for (uint32_t count = COUNT(m->t->cursors, struct cursor); count > 0;) {
        if (!cursor_fire(m, &heap[0])) heap[0] = heap[--count];
        heap_sink_first(heap, count);
    }
    m->steps += g->steps;
}

static inline void firings_deliver(struct matching *m, const struct group *g)
{
    struct watch_table *t = m->t;

    if (t->firings.len == 0) return;
    m->steps += WATCH_DELIVERY_STEPS;
    m->d->each(m->d->ctx, g->handle, m->d->zxid, m->d->changes, ITEMS(t->firings, struct watch_firing),
            COUNT(t->firings, struct watch_firing));
    buf_clear(&t->firings);
}

static void watch_refuse(const struct matching *m, uint32_t place, uint32_t hit)
{
    struct watch *w = watch_at(m->t, place);

    if (watch_is_resuming(w)) {
        w->run->failed = true;
        return;
    }
    /* Ending it here saves a search by ID. A snapshot is the caller's to end. */
    if (walk_of(w) == NULL) w->once = true;
    firing_add(m->t, place, hit_at(m->t, hit)->event, true);
}

static void watch_defer(const struct matching *m, uint32_t place, uint32_t hit)
{
    (void) hit;
    watch_park(m->t, place);
    watch_backlog_note(m->t, watch_at(m->t, place)->path->backlog, m->d->zxid);
}

static void group_each(const struct matching *m, const struct group *g,
                       void (*each)(const struct matching *m, uint32_t place, uint32_t hit))
{
    for (uint32_t link = g->first; link != 0; link = found_at(m->t, link)->next) {
        const struct found *f = found_at(m->t, link);

        for (uint32_t place = f->watch; place < f->end; place++) {
            if (!watch_has_ended(watch_at(m->t, place))) each(m, place, f->hit);
        }
    }
}

static void group_serve(struct matching *m, const struct group *g)
{
    const struct watch_delivery *d = m->d;

    if (d->defers != NULL && d->defers(d->ctx, g->handle, g->steps + WATCH_DELIVERY_STEPS,
                                       g->bytes + g->data_bytes)) {
        if (d->audience == WATCH_FIRE_LIVE) group_each(m, g, watch_defer);
        return;
    }
    if (g->steps <= WATCH_OWNER_STEPS_MAX || g->steps <= g->watches) group_fire(m, g);
    else group_each(m, g, watch_refuse);
    firings_deliver(m, g);
}

static void groups_fire(struct matching *m)
{
    const struct group *groups = ITEMS(m->t->groups, struct group);
    const uint32_t count = COUNT(m->t->groups, struct group);

    for (uint32_t i = 0; i < count; i++) groups[i].owner->group = 0;
    for (uint32_t i = 0; i < count; i++) group_serve(m, &groups[i]);
}

uint64_t watch_fire(struct watch_table *t, const struct watch_delivery *d)
{
    struct matching m = { t, d, 0 };

    if (t->count == 0) return 0;
    for (uint32_t i = 0; i < changes_count(d->changes); i++) event_hit(&m, i);
    if (t->hits.len == 0) return m.steps;
    groups_gather(&m);
    groups_fire(&m);
    watch_space_clear(&t->hits);
    watch_space_clear(&t->firings);
    buf_clear(&t->hit_paths);
    buf_clear(&t->found);
    buf_clear(&t->groups);
    return m.steps;
}
