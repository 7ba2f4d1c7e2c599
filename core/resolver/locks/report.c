/* report.c -- resolver_list_locks(). The waiters of each lock are gathered for each listing. */
#include <stdlib.h>

#include "core/machine/recipe_viewer.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/delays.h"
#include "core/resolver/locks/waits.h"
#include "core/tree/path.h"

enum { INHERITED_DISK_US_MAX = 20000 };

struct ranked_lock {
    struct known_lock *lock;
    struct buf calls; /* of struct parked_call * */
    uint64_t waited_ms;
    uint64_t position; /* orders hidden locks, whose paths must not */
    bool is_private;   /* the viewer may not see its tokens, holder nodes and labels, */
    bool is_hidden;    /* nor its path */
    bool has_session;
};

struct lock_report {
    struct resolver *r;
    const struct lock_query *query;
    struct buf awaited; /* of struct ranked_lock; they own their calls */
    struct buf best;    /* likewise, but they borrow them; at most twice the limit */
    bool is_cut;        /* `best` begins with `limit` locks in their order */
    uint64_t count;     /* of matching locks */
    uint64_t work, until_us;
    struct delay_search delays;
};

static bool path_matches(const struct lock_query *q, struct bytes path)
{
    if (q->path.len == 0) return true;
    return q->recursive ? path_is_within(path, q->path) : bytes_equal(path, q->path);
}

static bool monitors(const struct lock_query *q)
{
    return q->viewer == NULL || q->viewer->monitors;
}

static struct ranked_lock *ranked(const struct buf *all)
{
    return (void *) all->ptr;
}

static size_t ranked_count(const struct buf *all)
{
    return all->len / sizeof(struct ranked_lock);
}

static struct ranked_lock without_waiters(struct known_lock *l)
{
    return (struct ranked_lock){ .lock = l, .waited_ms = l->stats.wait_ms };
}

static struct ranked_lock *awaited_of(struct lock_report *p, struct known_lock *l)
{
    if (l->visit != p->r->locks->visits) {
        const struct ranked_lock e = without_waiters(l);

        l->visit = p->r->locks->visits;
        l->slot = ranked_count(&p->awaited);
        buf_put(&p->awaited, &e, sizeof e);
    }
    return ranked(&p->awaited) + l->slot;
}

static void add_waiter(struct lock_report *p, const struct parked_call *c)
{
    const struct request q = wait_request(c);
    struct buf paths = { 0 };

    wait_put_locks(p->r, c, &q, &paths);
    for (struct reader each = reader_of(buf_bytes(&paths)); reader_left(&each) > 0;
         p->work++) {
        const struct bytes path = read_bytes(&each, SIZE_MAX);

        if (!path_matches(p->query, path)) continue;
        struct known_lock *l = lock_make(p->r, path);

        if (l->function_len == 0) lock_set_function(l, q.recipe, q.function);
        struct ranked_lock *e = awaited_of(p, l);

        buf_put(&e->calls, &c, sizeof c);
        e->waited_ms += wait_age_ms(p->r, c);
        e->has_session |= c->asker.session == p->query->session;
    }
    buf_fini(&paths);
}

static void add_waiters(struct lock_report *p)
{
    LIST_EACH(at, &p->r->calls->lanes_all)
    {
        LIST_EACH(link, &CONTAINER_OF(at, struct lane, by_all)->calls)
        {
            const struct parked_call *c = CONTAINER_OF(link, struct parked_call, by_lane);

            if (c->wants_grant && c->withdrawn == 0) add_waiter(p, c);
        }
    }
}

static int descending(uint64_t a, uint64_t b)
{
    return (a < b) - (a > b);
}

/* Idle workers and standby leaders wait by design, so their time shows no contention. */
static uint64_t contention_ms(const struct ranked_lock *e)
{
    const struct bytes recipe = lock_recipe(e->lock);

    if (bytes_equal(recipe, BYTES_LIT("queue"))) return 0;
    return bytes_equal(recipe, BYTES_LIT("election")) ? 0 : e->waited_ms;
}

static int by_rank(const void *a, const void *b)
{
    const struct ranked_lock *x = a, *y = b;
    int order = descending(contention_ms(x), contention_ms(y));

    if (order == 0) order = descending(x->waited_ms, y->waited_ms);
    if (order == 0) order = descending(x->calls.len, y->calls.len);
    if (order == 0) order = descending(x->lock->grant_count > 0, y->lock->grant_count > 0);
    if (order == 0)
        order = descending(x->lock->stats.acquisitions, y->lock->stats.acquisitions);
    if (order == 0) order = descending(y->is_hidden, x->is_hidden);
    if (order != 0) return order;
    return x->is_hidden ? descending(y->position, x->position)
                        : bytes_cmp(x->lock->path, y->lock->path);
}

static void keep_best(struct lock_report *p)
{
    const size_t count = ranked_count(&p->best);

    if (count > 0) qsort(p->best.ptr, count, sizeof(struct ranked_lock), by_rank);
    p->is_cut = count > p->query->limit;
    if (p->is_cut) p->best.len = p->query->limit * sizeof(struct ranked_lock);
}

static bool may_be_listed(const struct lock_report *p, const struct ranked_lock *e)
{
    const size_t limit = p->query->limit;

    return limit > 0 && (!p->is_cut || by_rank(e, ranked(&p->best) + limit - 1) < 0);
}

static bool is_held_by(const struct known_lock *l, uint64_t session)
{
    LIST_EACH(at, &l->grants)
    {
        if (CONTAINER_OF(at, struct known_grant, by_lock)->session == session) return true;
    }
    return false;
}

/* A user who monitors may ask about any one path, but learns no others. Hiding only lowers a lock's
 * rank, so that user's permissions are checked only for a lock that could be listed. */
static void add_lock(struct lock_report *p, struct known_lock *l)
{
    const struct lock_query *q = p->query;
    struct ranked_lock e =
        l->visit == p->r->locks->visits ? ranked(&p->awaited)[l->slot] : without_waiters(l);

    e.position = p->work++;
    if (!path_matches(q, l->path) ||
        (q->session != 0 && !e.has_session && !is_held_by(l, q->session)))
        return;
    if (!monitors(q) && !viewer_sees_lock(p->r, q->viewer, l->path)) return;
    p->count++;
    if (!may_be_listed(p, &e)) return;
    e.is_private = monitors(q) && !viewer_sees_lock(p->r, q->viewer, l->path);
    e.is_hidden = e.is_private && !bytes_equal(l->path, q->path);
    buf_put(&p->best, &e, sizeof e);
    if (ranked_count(&p->best) / 2 >= q->limit) keep_best(p);
}

static void add_locks(struct lock_report *p, struct list *all)
{
    LIST_EACH(at, all) add_lock(p, CONTAINER_OF(at, struct known_lock, by_use));
}

static bool find_below(struct resolver *r, struct bytes lock, struct bytes suffix,
                       struct node *n)
{
    struct buf path = { 0 };

    buf_put_bytes_raw(&path, lock);
    buf_put_bytes_raw(&path, suffix);
    const bool found = node_read(&r->pending.view, buf_bytes(&path), n);

    buf_fini(&path);
    return found;
}

static void gather(struct lock_report *p)
{
    struct resolver *r = p->r;
    const struct bytes path = p->query->path;

    if (path.len > 0 && (!r->locks->is_loaded || r->locks->has_overflowed))
        locks_load_one(r, path);
    const struct holder_layout *delayed =
        path.len > 0 && lock_find(r, path) == NULL ? delay_find(&p->delays, path) : NULL;

    if (delayed != NULL)
        lock_set_function(lock_make(r, path), bytes_str(delayed->recipe), BYTES_LIT(""));
    r->locks->visits++;
    add_waiters(p);
    if (path.len > 0 && !p->query->recursive) {
        if (lock_find(r, path) != NULL) add_lock(p, lock_find(r, path));
        return;
    }
    add_locks(p, &r->locks->held);
    add_locks(p, &r->locks->idle[true]);
    add_locks(p, &r->locks->idle[false]);
}

/* --- rows --- */

static int by_age(const void *a, const void *b)
{
    const struct parked_call *const *x = a, *const *y = b;

    return descending((*y)->asker.began, (*x)->asker.began);
}

static bool may_read_disk(struct lock_report *p)
{
    return kv_took_us(&p->r->pending.view) < p->until_us;
}

static struct lock_waiter waiter_of(struct lock_report *p, const struct parked_call *c,
                                    const struct ranked_lock *e)
{
    const struct request q = wait_request(c);
    struct lock_waiter w = { .session = c->asker.session,
                             .seq = c->asker.seq,
                             .since_ms = c->since_ms,
                             .is_older = c->asker.began <= p->r->zxid_inherited,
                             .recipe = c->recipe,
                             .function = q.function,
                             .label = e->is_private ? BYTES_LIT("") : request_label(&q) };
    struct node note;

    if (w.is_older && may_read_disk(p) && wait_find_note(p->r, c, e->lock->path, &note)) {
        w.since_ms = note.ctime;
        w.is_older = false;
    }
    return w;
}

static struct lock_holder holder_of(const struct ranked_lock *e,
                                    const struct known_grant *g)
{
    const size_t cut = path_is_root(e->lock->path) ? 1 : e->lock->path.len + 1;
    const bool has_name = !e->is_private && g->node.len > cut;

    return (struct lock_holder){
        .session = g->session,
        .token = e->is_private ? 0 : g->token,
        .since_ms = g->since_ms,
        .label = e->is_private ? BYTES_LIT("") : g->label,
        .node = has_name ? bytes_of(g->node.ptr + cut, g->node.len - cut) : BYTES_LIT("")
    };
}

/* Each waiter has one node in both directories. A nested lock can add others to either. */
static size_t count_places(struct resolver *r, struct bytes lock)
{
    struct node n;
    const uint64_t places = find_below(r, lock, BYTES_LIT("/queue"), &n) ? n.children : 0;
    const uint64_t notes =
        places > 0 && find_below(r, lock, BYTES_LIT("/calls"), &n) ? n.children : 0;

    return notes < places ? notes : places;
}

static bool is_in_delay(struct lock_report *p, const struct ranked_lock *e)
{
    const struct parked_call **calls = (void *) e->calls.ptr;

    return delay_find(&p->delays, e->lock->path) != NULL ||
           delay_is_awaited(p->r, e->lock->path, calls, e->calls.len / sizeof *calls);
}

static void report_lock(struct lock_report *p, struct ranked_lock *e)
{
    const struct known_lock *l = e->lock;
    const struct parked_call **calls = (void *) e->calls.ptr;
    const size_t count = e->calls.len / sizeof *calls;

    if (count > 0) qsort(calls, count, sizeof *calls, by_age);
    const size_t places = may_read_disk(p) ? count_places(p->r, l->path) : 0;
    struct lock_holder *holders = mem_alloc((l->grant_count + 1) * sizeof *holders);
    struct lock_waiter *waiters = mem_alloc((count + 1) * sizeof *waiters);
    struct lock_row row = { .path = e->is_hidden ? BYTES_LIT(VIEWER_HIDDEN) : l->path,
                            .recipe = lock_recipe(l),
                            .function = lock_function(l),
                            .stats = l->stats,
                            .waited_ms = e->waited_ms,
                            .in_delay = may_read_disk(p) && is_in_delay(p, e),
                            .holders = holders,
                            .waiters = waiters,
                            .waiter_count = count,
                            .absent_waiters = places > count ? places - count : 0 };

    LIST_EACH(at, &l->grants)
    holders[row.holder_count++] =
        holder_of(e, CONTAINER_OF(at, struct known_grant, by_lock));
    for (size_t i = 0; i < count; i++) waiters[i] = waiter_of(p, calls[i], e);
    p->work += row.holder_count + count;
    p->query->lock(p->query->ctx, &row);
    free(holders);
    free(waiters);
}

static void report_locks(struct lock_report *p)
{
    gather(p);
    keep_best(p);
    p->until_us = kv_took_us(&p->r->pending.view) + INHERITED_DISK_US_MAX;
    for (size_t i = 0; i < ranked_count(&p->best); i++)
        report_lock(p, ranked(&p->best) + i);
    for (size_t i = 0; i < ranked_count(&p->awaited); i++)
        buf_fini(&ranked(&p->awaited)[i].calls);
    buf_fini(&p->awaited);
    buf_fini(&p->best);
}

static void report_deadlocks(struct lock_report *p)
{
    const struct locks *all = p->r->locks;
    const struct lock_query *q = p->query;

    for (size_t i = 0; i < all->deadlock_count && i < DEADLOCKS_KEPT && q->deadlock != NULL;
         i++) {
        struct deadlock_row row = all->deadlocks[i].row;
        bool has_path = false, has_session = q->session == 0;

        for (uint32_t at = 0; at < deadlock_step_count(&row); at++) {
            const struct bytes path = row.steps[at].path;

            has_path |= path_matches(q, path) &&
                        (monitors(q) || viewer_sees_lock(p->r, q->viewer, path));
            has_session |= row.steps[at].session == q->session;
        }
        if (!has_path || !has_session) continue;
        (void) deadlock_redact(p->r, q->viewer, &row);
        q->deadlock(q->ctx, &row);
    }
}

struct lock_summary resolver_list_locks(struct resolver *r, const struct lock_query *query)
{
    struct locks *all = r->locks;
    struct lock_report p = { .r = r, .query = query, .delays = { .r = r } };
    struct lock_summary s = { .is_leader = r->started,
                              .is_complete = all->is_loaded && !all->has_overflowed,
                              .now_ms = r->started ? r->wall_ms : r->machine->clock.wall_ms,
                              .since_ms = all->since_ms };

    if (query->lock != NULL) report_locks(&p);
    s.may_see = monitors(query) ||
                (query->path.len > 0 && viewer_sees_lock(r, query->viewer, query->path));
    s.count = p.count;
    s.work = p.work + p.delays.holders_visited;
    report_deadlocks(&p);
    if (r->started) locks_trim(r);
    else locks_clear(r); /* nothing keeps a follower's table up to date */
    return s;
}
