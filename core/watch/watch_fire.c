/* What a transaction fires. Only the last of three passes multiplies watches by events. It does
 * so for one owner at a time, and only if that owner can afford it.
 *
 *     1. Each event finds the watched paths that it hits.
 *     2. The watches of those paths are grouped by owner, which gives each owner's cost.
 *     3. An owner's watches are merged with the hits of their paths into firings. */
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
    size_t bytes; /* of the events' paths */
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
    uint32_t hit_watches;
    uint64_t steps;
    size_t watches; /* all that the owner has */
};

struct cursor { /* one path of the current owner */
    uint32_t hit;
    uint32_t begin, end; /* its watches that can still fire, in t->members */
};

struct matching {
    struct watch_table *t;
    const struct changes *changes;
    uint64_t zxid;
    bool replay;
    uint64_t steps;
    watch_fire_fn each;
    void *ctx;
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

static bool is_replaying(const struct watch *w)
{
    return w->run != NULL && !w->run->live;
}

/* Whether it is the watch's turn to hear of this transaction. */
static bool listens(const struct watch *w, const struct matching *m)
{
    const struct watch_run *run = w->run;

    if (m->zxid <= w->since || w->queued) return false;
    if (!is_replaying(w)) return !m->replay;
    return m->replay && run->now && !run->failed;
}

static const struct walk *walk_of(const struct watch *w)
{
    return w->run == NULL ? NULL : w->run->walk;
}

/* --- pass 1: hits --- */

static void path_hit(const struct matching *m, struct watch_path *p, uint32_t event)
{
    struct watch_table *t = m->t;
    const struct event *e = changes_at(m->changes, event);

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
    const struct event *e = changes_at(m->changes, event);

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

static uint64_t steps_of(const struct watch *w, const struct hit_path *h,
                         const struct matching *m)
{
    if (w->once || !listens(w, m)) return 1;
    return h->count + (walk_of(w) == NULL ? 0 : h->bytes / WATCH_STEP_BYTES);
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

/* A live transaction also charges for the watches that it passes over, because it cannot wait.
 * A replay can, and must not cost the owners of other watches anything. The first watch pays for
 * the path's hits even if it does not listen, or nested ones could multiply the events for free. */
static void path_group(struct matching *m, const struct hit_path *h)
{
    struct watch_table *t = m->t;
    uint32_t unpaid_hits = h->count;

    h->path->hit = 0;
    for (uint32_t place = h->path->watches.first, next; place != 0; place = next) {
        struct watch *w = watch_at(t, place);

        next = w->next[OF_PATH];
        m->steps++;
        if (watch_has_ended(w)) { /* nobody would pay for passing it again */
            watch_set_aside(t, place);
            continue;
        }
        if (m->replay && !listens(w, m)) continue;
        struct group *g = group_of(t, w->owner);

        found_add(t, g, place, h->first);
        g->hit_watches++;
        g->steps += steps_of(w, h, m) + (listens(w, m) ? 0 : unpaid_hits);
        unpaid_hits = 0;
    }
}

/* --- pass 3: firings --- */

/* Counts an event as unread; false, and it is not counted: that would be too much. */
static bool unread_add(struct watch *w, size_t units)
{
    const size_t max = WATCH_UNREAD_MAX / WATCH_UNREAD_UNIT;

    if (w->unread + units > max && w->unread > 0) return false;
    w->unread = (uint16_t) (units < max ? w->unread + units : max);
    return true;
}

static inline void firing_add(struct watch_table *t, uint32_t place, uint32_t event,
                              bool too_much)
{
    const struct watch *w = watch_at(t, place);

    buf_reserve(&t->firings, sizeof(struct watch_firing));
    *(struct watch_firing *) (void *) (t->firings.ptr + t->firings.len) = (struct watch_firing){
        w->id, event, w->value, w->once, too_much, w->what == WATCH_TREE, w->since
    };
    t->firings.len += sizeof(struct watch_firing);
    if (w->once) watch_release(t, place); /* W3 */
}

struct fired_event { /* what is the same for all its watches */
    uint32_t index;
    unsigned concerned;
    struct bytes path;
    size_t units[2]; /* as unread, without and with the value */
};

/* False: the watch fires no more in this transaction. */
static bool member_fire(const struct matching *m, uint32_t place, const struct fired_event *e)
{
    struct watch *w = watch_at(m->t, place);

    if ((w->what & e->concerned) == 0) return true;
    if (walk_of(w) != NULL && !walk_has_passed(walk_of(w), e->path)) return true;
    if (w->filtered && m->t->hides(w->owner->handle, e->path)) return true;
    const bool too_much = !m->replay && !unread_add(w, e->units[w->value]);
    const bool stays = !too_much && !w->once;

    firing_add(m->t, place, e->index, too_much);
    return stays;
}

/* Fires the cursor's hit, and moves to the next one. False: there is nothing more to fire. */
static bool cursor_fire(const struct matching *m, struct cursor *c)
{
    uint32_t *members = ITEMS(m->t->members, uint32_t), kept = c->begin;
    const struct hit *hit = hit_at(m->t, c->hit);
    const struct event *e = changes_at(m->changes, hit->event);
    const struct fired_event fired = {
        .index = hit->event,
        .concerned = concerned(e),
        .path = e->path,
        .units = { 1 + e->path.len / WATCH_UNREAD_UNIT,
                   1 + (e->path.len + e->data.len) / WATCH_UNREAD_UNIT },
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

    if (watch_has_ended(w) || !listens(w, m)) return; /* a callback may have ended it */
    if (w->reading != w->owner->reading) w->unread = 0;
    w->reading = w->owner->reading;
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
    m->each(m->ctx, g->handle, m->zxid, m->changes, ITEMS(t->firings, struct watch_firing),
            COUNT(t->firings, struct watch_firing));
    buf_clear(&t->firings);
}

static void watch_refuse(const struct matching *m, uint32_t place, uint32_t event)
{
    struct watch_table *t = m->t;
    struct watch *w = watch_at(t, place);

    if (watch_has_ended(w)) return;
    if (is_replaying(w)) {
        w->run->failed = true;
        if (!m->replay) watch_release(t, place); /* else watch_run_drop() follows, and is cheaper */
    } else {
        /* Ending it here saves a search by ID. A snapshot is the caller's to end. */
        if (walk_of(w) == NULL) w->once = true;
        firing_add(t, place, event, true);
    }
}

/* All its watches on the hit paths end, so that they cost nothing in the next transaction. */
static void group_refuse(struct matching *m, const struct group *g)
{
    struct watch_table *t = m->t;

    for (uint32_t link = g->first; link != 0; link = found_at(t, link)->next) {
        const struct found *f = found_at(t, link);

        for (uint32_t place = f->watch; place < f->end; place++) {
            watch_refuse(m, place, hit_at(t, f->hit)->event);
            if (COUNT(t->firings, struct watch_firing) == WATCH_REFUSED_MAX) firings_deliver(m, g);
        }
    }
}

static bool is_affordable(const struct watch_table *t, const struct group *g)
{
    if (g->steps > WATCH_OWNER_STEPS_MAX && g->steps > g->watches) return false;
    return t->afford == NULL || t->afford(t->afford_ctx, g->handle, g->steps, g->watches);
}

static bool is_evicted(const struct matching *m, const struct group *g, uint32_t visits)
{
    return !m->replay && m->t->evicts != NULL && m->t->evicts(g->handle, visits);
}

static void groups_fire(struct matching *m)
{
    struct watch_table *t = m->t;
    const struct group *groups = ITEMS(t->groups, struct group);
    const uint32_t count = COUNT(t->groups, struct group);

    for (uint32_t i = 0; i < count; i++) groups[i].owner->group = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct group *g = &groups[i];

        if (g->hit_watches >= WATCH_MANY_HIT && is_evicted(m, g, g->hit_watches)) continue;
        if (is_affordable(t, g)) group_fire(m, g);
        else if (g->watches <= WATCH_FEW || !is_evicted(m, g, g->hit_watches * WATCH_END_VISITS))
            group_refuse(m, g);
        firings_deliver(m, g);
    }
}

uint64_t watch_fire(struct watch_table *t, const struct changes *changes, uint64_t zxid,
                    bool replay, watch_fire_fn each, void *ctx)
{
    struct matching m = { t, changes, zxid, replay, 0, each, ctx };

    if (t->count == 0) return 0;
    for (uint32_t i = 0; i < changes_count(changes); i++) event_hit(&m, i);
    if (t->hits.len == 0) return m.steps;
    for (uint32_t i = 0; i < COUNT(t->hit_paths, struct hit_path); i++)
        path_group(&m, &ITEMS(t->hit_paths, struct hit_path)[i]);
    groups_fire(&m);
    watch_space_clear(&t->hits);
    watch_space_clear(&t->firings);
    buf_clear(&t->hit_paths);
    buf_clear(&t->found);
    buf_clear(&t->groups);
    return m.steps;
}
