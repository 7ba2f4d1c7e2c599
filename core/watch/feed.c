#include "core/watch/feed.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/path.h"
#include "core/watch/feed_inside.h"

void feed_init(struct feed *f, const struct feed_io *io, uint64_t seed)
{
    *f = (struct feed){ .io = *io, .page_nodes = FEED_PAGE_NODES, .watches_max = WATCHES_MAX };
    watch_table_init(&f->watches, seed);
    f->watches.hides = io->hides;
    changes_init(&f->changes, seed);
    history_init(&f->history, FEED_HISTORY_SLOTS);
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
}

static void end_queue_if_unwatched(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    if (l == NULL || watch_count_of(&f->watches, owner) > 0) return;
    l->has_queue = false;
    loader_settle(f, l);
}

static void end_snapshot(struct feed *f, const struct watch_run *run)
{
    if (run != NULL && run->walk != NULL)
        feed_snapshot_free(f, CONTAINER_OF(run->walk, struct snapshot, walk));
}

void feed_unarm(struct feed *f, uint64_t owner, uint64_t id)
{
    struct watch_spec spec;

    if (f->loaders.count > 0 && watch_describe(&f->watches, owner, id, &spec))
        end_snapshot(f, spec.run);
    watch_remove(&f->watches, owner, id);
    end_queue_if_unwatched(f, owner);
}

/* --- firing --- */

/* The watches end, or were armed once and have ended already. */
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

void feed_deliver(void *ctx, uint64_t owner, uint64_t zxid, const struct changes *changes,
                  const struct watch_firing *firings, size_t count)
{
    struct feed *f = ctx;

    if (firings->too_much || !f->io.events(f->io.ctx, owner, zxid, changes, firings, count))
        lag(f, owner, zxid - 1, firings, count);
}

static bool defers_live(void *ctx, uint64_t owner, uint64_t steps, size_t bytes)
{
    struct feed *f = ctx;

    if (f->behind_count > 0 && feed_position(f, owner) != UINT64_MAX) return true;
    if (f->io.has_time(f->io.ctx, steps + bytes / WATCH_STEP_BYTES) &&
        f->io.has_room(f->io.ctx, owner, bytes))
        return false;
    feed_fall_behind(f, owner, f->zxid - 1);
    return true;
}

void feed_txn(struct feed *f, const struct txn *t, uint64_t zxid)
{
    if (f->zxid_first == 0) f->zxid_first = zxid;
    f->zxid = f->zxid_last = zxid;
    if (watch_count(&f->watches) == 0 || t->ops.len == 0) return;
    f->changes_zxid = 0;
    f->audience = WATCH_FIRE_LIVE;
    changes_gather(&f->changes, t->ops);
    (void) watch_fire(&f->watches, &(struct watch_delivery){ .audience = WATCH_FIRE_LIVE,
                                                             .changes = &f->changes,
                                                             .zxid = zxid,
                                                             .defers = defers_live,
                                                             .each = feed_deliver,
                                                             .ctx = f });
}

void feed_applied(struct feed *f, uint64_t slot)
{
    history_add(&f->history, slot, f->zxid_first, f->zxid_last);
    f->zxid_first = f->zxid_last = 0;
}

void feed_recalled(struct feed *f, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last)
{
    history_add(&f->history, slot, zxid_first, zxid_last);
    if (zxid_last > f->recalled_zxid) f->recalled_zxid = zxid_last;
}

void feed_jump(struct feed *f)
{
    CHECK(is_idle(f));
    history_reset(&f->history);
    f->zxid_first = f->zxid_last = 0;
}

/* --- arming --- */

/* A few users at their own limits fill the server. Users with few watches get some more. */
static size_t watches_max_for(const struct feed *f, const uint64_t *account)
{
    const bool has_few = account != NULL && *account < FEED_FEW_WATCHES;

    return f->watches_max + (has_few ? f->watches_max / 16 : 0);
}

static int arm_refusal(const struct feed *f, const struct feed_wish *wish)
{
    const struct watch_spec *spec = &wish->spec;
    const size_t owner_max = wish->owner_max != 0 ? wish->owner_max : CONN_WATCHES_MAX;
    const int code = wish->long_path ? path_check_long(spec->path) : path_check(spec->path);

    if (code != 0) return code;
    if (watch_armed(&f->watches, spec->owner, spec->id)) return ERR_BAD_PARAMS;
    if (watch_count_of(&f->watches, spec->owner) >= owner_max) return ERR_TOO_LARGE;
    const size_t max = watches_max_for(f, spec->account);

    return watch_count(&f->watches) >= max || f->watches.path_bytes / FEED_PATH_BYTES >= max ? ERR_BUSY : 0;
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
        feed_snapshot_begin(f, *spec);
    } else if (slot != 0) {
        replay_join(f, *spec, history_zxid(&f->history, slot - 1), wish->tag);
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

/* The owner does not know yet that a watch that resumes is armed, and would ignore io.lagged. */
static bool review_ends(void *ctx, const struct watch_spec *spec)
{
    struct review *r = ctx;

    if (r->keeps(r->ctx, spec)) return false;
    if (spec->run != NULL && !spec->run->live) spec->run->failed = true;
    else buf_put(&r->f->ids, &spec->id, sizeof spec->id);
    end_snapshot(r->f, spec->run);
    return true;
}

void feed_review(struct feed *f, uint64_t owner, uint64_t zxid,
                 bool (*keeps)(void *ctx, const struct watch_spec *spec), void *ctx)
{
    struct review r = { .f = f, .keeps = keeps, .ctx = ctx };
    const uint64_t position = feed_position(f, owner);

    if (zxid > position) zxid = position;
    buf_clear(&f->ids);
    watch_drop_if(&f->watches, owner, review_ends, &r);
    end_queue_if_unwatched(f, owner);
    const size_t count = f->ids.len / sizeof(uint64_t);
    const uint64_t *ids = (const uint64_t *) (const void *) f->ids.ptr;

    if (count > 0) f->io.lagged(f->io.ctx, owner, zxid, ids, count);
}

void feed_forget(struct feed *f, uint64_t owner)
{
    struct loader *l = loader_find(f, owner);

    watch_drop(&f->watches, owner);
    if (l == NULL) return;
    f->behind_count -= l->is_behind;
    l->is_behind = l->has_queue = false;
    loader_settle(f, l);
    while ((l = loader_find(f, owner)) != NULL) {
        if (list_empty(&l->replays))
            feed_snapshot_free(f, LIST_FIRST(&l->snapshots, struct snapshot, of_loader));
        else replay_free(f, LIST_FIRST(&l->replays, struct replay, of_loader));
    }
}

void feed_reclaim(struct feed *f)
{
    watch_reclaim(&f->watches, FEED_RECLAIMS_A_STEP);
}

bool feed_can_reclaim(const struct feed *f)
{
    return !list_empty(&f->watches.dropped);
}

bool feed_listens(const struct feed *f)
{
    return f->watches.count > 0;
}
