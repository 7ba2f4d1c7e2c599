#include "core/watch/feed.h"

#include <stdlib.h>

#include "core/access/user_shares.h"
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/tree/node.h"
#include "core/tree/path.h"

/* An owner that has replays or snapshots. It is freed with the last of them. */
struct loader {
    struct table_link link;
    uint64_t owner;
    struct list awake, paging;      /* of the feed's lists with these names */
    struct user_turns *turns;       /* of its user in `paging`; may be NULL */
    struct list replays, snapshots; /* all that it has */
    struct list ready;              /* its snapshots that do not wait for the disk */
};

/* Watches of one owner on their way through the log. */
struct replay {
    struct list all; /* of feed->replays */
    struct list of_loader;
    struct loader *loader;
    struct watch_run *run;
    struct buf tags; /* u64 each */
    uint64_t tag;    /* the last of them */
    uint64_t slot;   /* the next to be looked at */
    uint64_t passed; /* the last zxid of that slot that was looked at; 0: none */
};

struct snapshot {
    struct list queue; /* of loader->ready or feed->asked */
    struct list of_loader;
    struct loader *loader;
    uint64_t id;
    bool value;
    struct watch_run *run; /* of its watch */
    struct walk walk;
    uint64_t number;
    bool read; /* its next page: io.ahead */
};

void feed_init(struct feed *f, const struct feed_io *io, uint64_t seed)
{
    *f = (struct feed){ .io = *io, .page_nodes = FEED_PAGE_NODES, .watches_max = WATCHES_MAX };
    watch_table_init(&f->watches, seed);
    f->watches.afford = io->afford;
    f->watches.afford_ctx = io->ctx;
    changes_init(&f->changes, seed);
    history_init(&f->history, FEED_HISTORY_SLOTS);
    list_init(&f->awake);
    list_init(&f->replays);
    list_init(&f->paging);
    list_init(&f->asked);
}

static bool is_idle(const struct feed *f)
{
    return watch_count(&f->watches) == 0 && f->loaders.count == 0;
}

void feed_fini(struct feed *f)
{
    CHECK(is_idle(f));
    watch_table_fini(&f->watches);
    table_fini(&f->loaders);
    changes_fini(&f->changes);
    history_fini(&f->history);
    buf_fini(&f->ids);
    buf_fini(&f->kept);
}

/* --- loaders --- */

static struct loader *loader_find(const struct feed *f, uint64_t owner)
{
    if (f->loaders.count == 0) return NULL;
    struct table_link *at = table_chain(&f->loaders, hash_u64(owner, 0));

    while (at != NULL && CONTAINER_OF(at, struct loader, link)->owner != owner) at = at->next;
    return at == NULL ? NULL : CONTAINER_OF(at, struct loader, link);
}

static struct loader *loader_take(struct feed *f, uint64_t owner)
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

static bool loader_is_awake(const struct loader *l)
{
    return !list_empty(&l->awake);
}

/* Call it when the loader's lists have changed. It may free the loader. */
static void loader_settle(struct feed *f, struct loader *l)
{
    if (!loader_is_awake(l) || list_empty(&l->ready)) user_turns_remove(l->turns, &f->paging, &l->paging);
    else if (list_empty(&l->paging)) user_turns_push(l->turns, &f->paging, &l->paging);
    if (!list_empty(&l->replays) || !list_empty(&l->snapshots)) return;
    list_remove(&l->awake);
    table_remove(&f->loaders, &l->link);
    free(l);
}

/* True: the owner has much unread, and no turn visits it before feed_wake(). */
static bool loader_waits(struct feed *f, struct loader *l)
{
    if (!f->io.waits(f->io.ctx, l->owner)) return false;
    list_remove(&l->awake);
    user_turns_remove(l->turns, &f->paging, &l->paging);
    LIST_EACH(at, &l->replays) list_remove(&CONTAINER_OF(at, struct replay, of_loader)->all);
    return true;
}

void feed_wake(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l == NULL || loader_is_awake(l)) return;
    list_push(&f->awake, &l->awake);
    LIST_EACH(at, &l->replays) {
        list_push(&f->replays, &CONTAINER_OF(at, struct replay, of_loader)->all);
    }
    loader_settle(f, l);
}

static void replay_free(struct feed *f, struct replay *r)
{
    list_remove(&r->all);
    list_remove(&r->of_loader);
    loader_settle(f, r->loader);
    watch_run_let_go(r->run);
    buf_fini(&r->tags);
    free(r);
}

static void snapshot_free(struct feed *f, struct snapshot *s)
{
    list_remove(&s->queue);
    list_remove(&s->of_loader);
    loader_settle(f, s->loader);
    watch_run_let_go(s->run);
    walk_fini(&s->walk);
    free(s);
}

void feed_unarm(struct feed *f, uint64_t owner, uint64_t id)
{
    struct watch_spec spec;

    if (f->loaders.count > 0 && watch_describe(&f->watches, owner, id, &spec) &&
        spec.run != NULL && spec.run->walk != NULL) {
        snapshot_free(f, CONTAINER_OF(spec.run->walk, struct snapshot, walk));
    }
    watch_remove(&f->watches, owner, id);
}

/* --- firing --- */

/* They are gone, or were armed once and have gone already. */
static void lag(struct feed *f, uint64_t owner, uint64_t zxid,
                const struct watch_firing *firings, size_t count)
{
    buf_clear(&f->ids);
    for (size_t i = 0; i < count; i++) {
        const uint64_t id = firings[i].id;

        if (!firings[i].once && !watch_armed(&f->watches, owner, id)) continue;
        if (!firings[i].once) feed_unarm(f, owner, id);
        buf_put(&f->ids, &id, sizeof id);
    }
    if (f->ids.len == 0) return;
    f->io.lagged(f->io.ctx, owner, zxid, (const uint64_t *) (const void *) f->ids.ptr,
                 f->ids.len / sizeof(uint64_t));
}

static const struct watch_firing *kept(const struct feed *f)
{
    return (const struct watch_firing *) (const void *) f->kept.ptr;
}

/* Ends the watches that have too much unread, and keeps the others' firings: a watch is told
 * of a whole transaction or not at all. */
static size_t too_much_lag(struct feed *f, uint64_t owner, uint64_t zxid,
                           const struct watch_firing *firings, size_t count)
{
    struct buf much = { 0 };

    for (size_t i = 0; i < count; i++) {
        if (firings[i].too_much) buf_put(&much, &firings[i], sizeof firings[i]);
    }
    lag(f, owner, zxid, (const struct watch_firing *) (const void *) much.ptr,
        much.len / sizeof *firings);
    buf_fini(&much);
    buf_clear(&f->kept);
    for (size_t i = 0; i < count; i++) {
        const bool gone = firings[i].too_much ||
                          (!firings[i].once &&
                           !watch_armed(&f->watches, owner, firings[i].id));

        if (!gone) buf_put(&f->kept, &firings[i], sizeof firings[i]);
    }
    return f->kept.len / sizeof *firings;
}

static bool any_too_much(const struct watch_firing *firings, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (firings[i].too_much) return true;
    }
    return false;
}

static void fire_live(void *ctx, uint64_t owner, uint64_t zxid,
                      const struct changes *changes, const struct watch_firing *firings,
                      size_t count)
{
    struct feed *f = ctx;

    if (any_too_much(firings, count)) {
        count = too_much_lag(f, owner, zxid - 1, firings, count);
        firings = kept(f);
    }
    if (count > 0 && !f->io.events(f->io.ctx, owner, zxid, changes, firings, count))
        lag(f, owner, zxid - 1, firings, count);
    watch_space_clear(&f->kept);
}

static void fire_replay(void *ctx, uint64_t owner, uint64_t zxid,
                        const struct changes *changes, const struct watch_firing *firings,
                        size_t count)
{
    struct feed *f = ctx;

    if (f->io.events(f->io.ctx, owner, zxid, changes, firings, count)) return;
    LIST_EACH(at, &loader_find(f, owner)->replays) {
        struct watch_run *run = CONTAINER_OF(at, struct replay, of_loader)->run;

        run->failed |= run->now; /* nothing may be told behind a gap */
    }
}

/* Returns the steps that it took. */
static uint64_t txn_fire(struct feed *f, const struct txn *t, uint64_t zxid, bool replay)
{
    if (watch_count(&f->watches) == 0 || t->ops.len == 0) return 0;
    changes_gather(&f->changes, t->ops);
    return watch_fire(&f->watches, &f->changes, zxid, replay,
                      replay ? fire_replay : fire_live, f);
}

void feed_txn(struct feed *f, const struct txn *t, uint64_t zxid)
{
    if (f->zxid_first == 0) f->zxid_first = zxid;
    f->zxid_last = zxid;
    (void) txn_fire(f, t, zxid, false);
}

void feed_applied(struct feed *f, uint64_t slot)
{
    history_add(&f->history, slot, f->zxid_first, f->zxid_last);
    f->zxid_first = f->zxid_last = 0;
}

void feed_recalled(struct feed *f, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last)
{
    history_add(&f->history, slot, zxid_first, zxid_last);
}

void feed_jump(struct feed *f)
{
    CHECK(is_idle(f));
    history_reset(&f->history);
    f->zxid_first = f->zxid_last = 0;
}

/* --- arming --- */

static int arm_refusal(const struct feed *f, const struct feed_wish *wish)
{
    const struct watch_spec *spec = &wish->spec;
    const size_t owner_max = wish->owner_max != 0 ? wish->owner_max : CONN_WATCHES_MAX;
    const int code = wish->long_path ? path_check_long(spec->path) : path_check(spec->path);

    if (code != 0) return code;
    if (watch_armed(&f->watches, spec->owner, spec->id)) return ERR_BAD_PARAMS;
    if (watch_count_of(&f->watches, spec->owner) >= owner_max) return ERR_TOO_LARGE;
    return watch_count(&f->watches) >= f->watches_max ? ERR_BUSY : 0;
}

static struct replay *replay_new(struct feed *f, struct loader *l, uint64_t slot)
{
    struct replay *r = mem_zalloc(sizeof *r);

    r->loader = l;
    r->slot = slot;
    r->run = watch_run_new();
    list_init(&r->all);
    list_init(&r->of_loader);
    if (loader_is_awake(l)) list_push(&f->replays, &r->all);
    return r;
}

/* Joins watches of the owner that have not passed its first event. The replay that was joined
 * last is tried first, which keeps the watches of one tag together. */
static void replay_join(struct feed *f, struct watch_spec spec, uint64_t slot, uint64_t tag)
{
    struct loader *l = loader_take(f, spec.owner);
    struct replay *r = NULL;

    for (struct list *at = l->replays.prev; r == NULL && at != &l->replays; at = at->prev) {
        struct replay *other = CONTAINER_OF(at, struct replay, of_loader);

        if (other->slot <= slot && other->passed <= spec.since && !other->run->failed) r = other;
    }
    if (r == NULL) r = replay_new(f, l, slot);
    list_remove(&r->of_loader);
    list_push(&l->replays, &r->of_loader);
    spec.run = r->run;
    CHECK(watch_add(&f->watches, &spec));
    if (r->tag == tag && r->tags.len > 0) return;
    buf_put_u64(&r->tags, tag);
    r->tag = tag;
}

static void snapshot_begin(struct feed *f, struct watch_spec spec)
{
    struct snapshot *s = mem_zalloc(sizeof *s);

    s->loader = loader_take(f, spec.owner);
    s->id = spec.id;
    s->value = spec.value;
    s->number = ++f->snapshots_ever;
    walk_init(&s->walk, spec.path, spec.what == WATCH_TREE);
    s->run = spec.run = watch_run_new();
    s->run->live = true;
    s->run->walk = &s->walk;
    CHECK(watch_add(&f->watches, &spec));
    list_push(&s->loader->snapshots, &s->of_loader);
    list_push(&s->loader->ready, &s->queue);
    loader_settle(f, s->loader);
}

int feed_arm(struct feed *f, const struct feed_wish *wish, uint64_t zxid)
{
    struct watch_spec now = wish->spec;
    const struct watch_spec *spec = &now;
    const int code = arm_refusal(f, wish);
    uint64_t slot = 0;

    if (code != 0) return code;
    if (wish->resumes && spec->since != zxid) {
        if (spec->since > zxid) return ERR_LAGGED;
        if (!history_find(&f->history, spec->since, &slot)) return ERR_LAGGED;
    }
    if (slot == 0 && spec->since < zxid) now.since = zxid; /* it hears of what is to come */
    if (wish->snapshot) {
        CHECK(!wish->resumes && !spec->once && (spec->what & WATCH_CHILDREN) == 0);
        snapshot_begin(f, *spec);
    } else if (slot != 0) {
        replay_join(f, *spec, slot, wish->tag);
        return FEED_LATER;
    } else {
        CHECK(watch_add(&f->watches, spec));
    }
    return 0;
}

bool feed_armed(const struct feed *f, uint64_t owner, uint64_t id)
{
    return watch_armed(&f->watches, owner, id);
}

size_t feed_count_of(const struct feed *f, uint64_t owner)
{
    return watch_count_of(&f->watches, owner);
}

struct review {
    struct feed *f;
    bool (*keeps)(void *ctx, const struct watch_spec *spec);
    void *ctx;
};

/* The owner does not know yet that a watch that catches up is armed, and would ignore io.lagged. */
static void review_one(void *ctx, const struct watch_spec *spec)
{
    struct review *r = ctx;

    if (r->keeps(r->ctx, spec)) return;
    if (spec->run != NULL && !spec->run->live) spec->run->failed = true;
    else buf_put(&r->f->ids, &spec->id, sizeof spec->id);
}

void feed_review(struct feed *f, uint64_t owner, uint64_t zxid,
                 bool (*keeps)(void *ctx, const struct watch_spec *spec), void *ctx)
{
    struct review r = { .f = f, .keeps = keeps, .ctx = ctx };

    buf_clear(&f->ids);
    watch_owner_each(&f->watches, owner, review_one, &r);
    const size_t count = f->ids.len / sizeof(uint64_t);
    const uint64_t *ids = (const uint64_t *) (const void *) f->ids.ptr;

    for (size_t i = 0; i < count; i++) feed_unarm(f, owner, ids[i]);
    if (count > 0) f->io.lagged(f->io.ctx, owner, zxid, ids, count);
}

void feed_each_loading(struct feed *f, void (*each)(uint64_t owner))
{
    LIST_EACH_SAFE(at, after, &f->awake) each(CONTAINER_OF(at, struct loader, awake)->owner);
}

void feed_read(struct feed *f, uint64_t owner)
{
    watch_owner_read(&f->watches, owner);
}

void feed_forget(struct feed *f, uint64_t owner)
{
    struct loader *l;

    watch_drop(&f->watches, owner);
    while ((l = loader_find(f, owner)) != NULL) {
        if (list_empty(&l->replays))
            snapshot_free(f, LIST_FIRST(&l->snapshots, struct snapshot, of_loader));
        else replay_free(f, LIST_FIRST(&l->replays, struct replay, of_loader));
    }
}

/* --- catching up --- */

/* Its watches are live, or gone. Dropping them visits all watches of the owner. */
static void replay_end(struct feed *f, struct replay *r, uint64_t *steps)
{
    struct reader tags = reader_of(buf_bytes(&r->tags));

    if (r->run->failed && r->run->watches > 0) {
        *steps += watch_count_of(&f->watches, r->loader->owner);
        watch_run_drop(&f->watches, r->loader->owner, r->run);
    }
    while (reader_left(&tags) > 0) {
        f->io.ended(f->io.ctx, read_u64(&tags), r->run->failed ? ERR_LAGGED : 0);
    }
    replay_free(f, r);
}

static bool is_behind(const struct replay *r, const struct replay *other)
{
    return r->slot != other->slot ? r->slot < other->slot : r->passed < other->passed;
}

/* The one that is furthest behind, so that it reaches the others and they go together. In every
 * second turn it is the first in the list, so that new replays cannot starve the older ones. */
static struct replay *replay_next(struct feed *f)
{
    struct replay *next = NULL;

    LIST_EACH_SAFE(at, after, &f->awake) {
        struct loader *l = CONTAINER_OF(at, struct loader, awake);

        if (!list_empty(&l->replays)) (void) loader_waits(f, l);
    }
    LIST_EACH(at, &f->replays) {
        struct replay *r = CONTAINER_OF(at, struct replay, all);

        if (next == NULL || (f->turns % 2 == 0 && is_behind(r, next))) next = r;
    }
    return next;
}

static void slot_begin(struct feed *f, const struct replay *next)
{
    LIST_EACH(at, &f->replays) {
        struct replay *r = CONTAINER_OF(at, struct replay, all);

        r->run->now = r->slot == next->slot && r->passed == next->passed;
    }
}

/* Fires what comes after *passed, until the steps are used up. Sets *passed as in struct replay.
 * False: the slot is not there any more. */
static bool slot_replay(struct feed *f, uint64_t slot, uint64_t *passed, uint64_t *steps)
{
    const uint64_t from = *passed;
    struct blob *batch;
    struct batch b;
    struct txn t;

    if (slot < f->history.slot_first) return false;
    if (!history_counted(&f->history, slot)) return true;
    batch = f->io.batch(f->io.ctx, slot);
    if (batch == NULL) return false;
    CHECK(batch_decode(blob_bytes(batch), &b) == 0); /* it was applied */
    *passed = 0;
    for (uint64_t zxid = b.zxid_first, end = zxid + b.count; zxid < end; zxid++) {
        CHECK(txn_next(&b, &t) == 0);
        if (zxid <= from) continue;
        *steps += txn_fire(f, &t, zxid, true);
        f->replayed_zxid = zxid;
        if (*steps < FEED_REPLAY_STEPS_A_TURN || zxid + 1 == end) continue;
        *passed = zxid;
        break;
    }
    *steps += batch->len / WATCH_STEP_BYTES;
    blob_unref(batch);
    return true;
}

static void slot_end(struct feed *f, bool kept, uint64_t passed, uint64_t *steps)
{
    LIST_EACH(at, &f->replays) {
        struct replay *r = CONTAINER_OF(at, struct replay, all);

        if (!r->run->now) continue;
        r->run->now = false;
        r->run->failed |= !kept;
        r->passed = passed;
        r->slot += passed == 0;
    }
    LIST_EACH_SAFE(at, after, &f->replays) {
        struct replay *r = CONTAINER_OF(at, struct replay, all);

        if (r->run->failed || r->slot > f->history.slot_last) replay_end(f, r, steps);
    }
}

/* Moves the replays and the loaders of all users but the first to the two lists. */
static void set_others_aside(struct feed *f, struct list *replays, struct list *loaders)
{
    if (list_empty(&f->replays)) return;
    const struct user_turns *user = LIST_FIRST(&f->replays, struct replay, all)->loader->turns;

    LIST_EACH_SAFE(at, after, &f->replays) {
        if (CONTAINER_OF(at, struct replay, all)->loader->turns == user) continue;
        list_remove(at);
        list_push(replays, at);
    }
    LIST_EACH_SAFE(at, after, &f->awake) {
        if (CONTAINER_OF(at, struct loader, awake)->turns == user) continue;
        list_remove(at);
        list_push(loaders, at);
    }
}

static void replay_slots(struct feed *f)
{
    size_t visits = 0, loaders = 0;
    uint64_t steps = 0;

    LIST_EACH(at, &f->replays) visits++;
    LIST_EACH(at, &f->awake) loaders++;
    if (visits < loaders) visits = loaders;
    for (size_t i = 0; i < FEED_SLOTS_A_TURN && i * visits < FEED_REPLAY_VISITS_A_TURN &&
                       steps < FEED_REPLAY_STEPS_A_TURN; i++) {
        const struct replay *next = replay_next(f);

        if (next == NULL) break;
        const uint64_t before = steps;
        uint64_t passed = next->passed;

        slot_begin(f, next);
        const bool kept = slot_replay(f, next->slot, &passed, &steps);

        if (steps > before && f->io.replayed != NULL)
            f->io.replayed(f->io.ctx, next->loader->owner, f->replayed_zxid, steps - before);
        slot_end(f, kept, passed, &steps);
    }
    f->paused_turns = steps / (4 * FEED_REPLAY_STEPS_A_TURN);
}

/* Every second turn belongs to the first user in the list, because other users' replays would
 * shorten it: each slot visits them. The turn between moves that user to the end. */
static void replays_turn(struct feed *f)
{
    const bool is_shared = f->turns % 2 == 0;
    struct list others, loaders;

    if (f->paused_turns > 0) {
        f->paused_turns--;
        return;
    }
    if (list_empty(&f->replays)) return;
    list_init(&others);
    list_init(&loaders);
    if (is_shared) replay_slots(f);
    set_others_aside(f, &others, &loaders);
    if (is_shared) list_splice(&others, &f->replays);
    else replay_slots(f);
    list_splice(&f->replays, &others);
    list_splice(&f->awake, &loaders);
    f->turns++;
}

/* --- snapshots --- */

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
        f->io.node(f->io.ctx, s->loader->owner, path, n.mzxid, s->value, n.data);
        bytes += path.len + (s->value ? n.data.len : n.data.len / 16); /* it was loaded */
        if (kv_took_us(view) - began_us >= FEED_PAGES_US) break;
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

/* Only an owner's first few snapshots take turns, because each one that has begun holds a path. */
static void snapshot_requeue(struct snapshot *s)
{
    enum { BEGUN_MAX = 8 };
    struct list *ready = &s->loader->ready, *before = ready->next;

    for (int i = 1; i < BEGUN_MAX && before != ready; i++) before = before->next;
    list_push(s->walk.passed.len > 0 ? before : ready, &s->queue);
}

/* The disk answers about in order, so the search is short. */
void feed_page_is_read(struct feed *f, uint64_t snapshot)
{
    LIST_EACH(at, &f->asked) {
        struct snapshot *s = CONTAINER_OF(at, struct snapshot, queue);

        if (s->number != snapshot) continue;
        s->read = true;
        list_remove(&s->queue);
        snapshot_requeue(s);
        loader_settle(f, s->loader);
        return;
    }
}

/* Users take turns, and so do each user's owners and each owner's snapshots. */
static void loader_page(struct feed *f, struct loader *l, struct kv_view *view, uint64_t zxid)
{
    struct snapshot *s = LIST_FIRST(&l->ready, struct snapshot, queue);
    const bool waits = page_waits(f, s);

    user_turns_remove(l->turns, &f->paging, &l->paging);
    list_remove(&s->queue);
    list_push(waits ? &f->asked : &l->ready, &s->queue);
    if (!waits && !page_tell(f, s, view, zxid)) {
        snapshot_free(f, s);
        return;
    }
    if (!waits) {
        list_remove(&s->queue);
        snapshot_requeue(s);
    }
    loader_settle(f, l);
}

static void snapshots_turn(struct feed *f, struct kv_view *view, uint64_t zxid)
{
    if (list_empty(&f->paging)) return;
    const uint64_t began_us = kv_took_us(view);

    for (int pages = 0; pages < FEED_PAGES_A_TURN && !list_empty(&f->paging);) {
        struct loader *l = LIST_FIRST(&f->paging, struct loader, paging);

        if (loader_waits(f, l)) continue;
        loader_page(f, l, view, zxid);
        if (kv_took_us(view) - began_us >= FEED_PAGES_US) return;
        pages++;
    }
}

void feed_turn(struct feed *f, struct kv_view *view, uint64_t zxid)
{
    snapshots_turn(f, view, zxid); /* first, because a replay can pause its user */
    replays_turn(f);
}

bool feed_listens(const struct feed *f)
{
    return f->watches.count > 0;
}

/* The next turn finds every owner that waits, so these searches do not repeat. */
bool feed_again(const struct feed *f)
{
    LIST_EACH(at, &f->replays) {
        if (!f->io.waits(f->io.ctx, CONTAINER_OF(at, struct replay, all)->loader->owner)) return true;
    }
    LIST_EACH(at, &f->paging) {
        const struct loader *l = CONTAINER_OF(at, struct loader, paging);

        if (l->turns != NULL && !list_empty(&l->turns->backlog)) return true;
        if (!f->io.waits(f->io.ctx, l->owner)) return true;
    }
    return false;
}
