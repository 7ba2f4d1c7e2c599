#include "core/resolver/locks/table.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/resolver/locks/blockers.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/fields.h"
#include "core/tree/grant_layouts.h"
#include "core/resolver/locks/waits.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

static const char *const KINDS[LOCK_KINDS] = { "lock",     "rwlock", "semaphore",
                                               "election", "queue",  "other" };

const char *lock_kind_name(size_t kind)
{
    return KINDS[kind];
}

const struct lock_totals *resolver_lock_totals(const struct resolver *r)
{
    return &r->locks->totals;
}

struct locks *locks_new(void)
{
    struct locks *all = mem_zalloc(sizeof *all);

    list_init(&all->held);
    list_init(&all->idle[false]);
    list_init(&all->idle[true]);
    work_init(&all->load, locks_load_some);
    list_init(&all->starts);
    work_init(&all->search, deadlocks_break);
    return all;
}

void locks_free(struct locks *all)
{
    table_fini(&all->by_path);
    table_fini(&all->by_node);
    free(all);
}

void locks_poll(struct resolver *r)
{
    struct locks *all = r->locks;

    if (all->since_ms == 0) all->since_ms = r->wall_ms;
    if (!all->is_loaded) work_add(r, &all->load, NULL, WORK_SYSTEM);
    if (r->now_ms >= all->search_due_ms && graph_is_due(r))
        work_add(r, &all->search, NULL, WORK_SYSTEM);
}

/* --- locks --- */

static struct known_lock *find_hashed(const struct locks *all, struct bytes path,
                                      uint64_t hash)
{
    for (struct table_link *at = table_chain(&all->by_path, hash); at != NULL;
         at = at->next) {
        struct known_lock *l = CONTAINER_OF(at, struct known_lock, link);

        if (at->hash == hash && bytes_equal(l->path, path)) return l;
    }
    return NULL;
}

struct known_lock *lock_find(const struct resolver *r, struct bytes path)
{
    return find_hashed(r->locks, path, hash_keyed(path, r->seed));
}

static void idle_enter(struct locks *all, struct known_lock *l)
{
    l->is_contended = l->stats.waits > 0;
    list_push(&all->idle[l->is_contended], &l->by_use);
    all->idle_count[l->is_contended]++;
}

static void idle_leave(struct locks *all, struct known_lock *l)
{
    list_remove(&l->by_use);
    all->idle_count[l->is_contended]--;
}

struct known_lock *lock_make(struct resolver *r, struct bytes path)
{
    const uint64_t hash = hash_keyed(path, r->seed);
    struct known_lock *l = find_hashed(r->locks, path, hash);

    if (l != NULL) return l;
    l = mem_alloc(sizeof *l + path.len);
    *l = (struct known_lock){ .kind = LOCK_KINDS - 1, .path = bytes_of(l + 1, path.len) };
    memcpy(l + 1, path.ptr, path.len);
    list_init(&l->grants);
    table_add(&r->locks->by_path, &l->link, hash);
    r->locks->bytes += sizeof *l + path.len;
    idle_enter(r->locks, l);
    return l;
}

static uint8_t copy_name(char to[SCRIPT_NAME_BYTES_MAX], struct bytes name)
{
    const size_t len = name.len < SCRIPT_NAME_BYTES_MAX ? name.len : SCRIPT_NAME_BYTES_MAX;

    memcpy(to, name.ptr, len);
    return (uint8_t) len;
}

void lock_set_function(struct known_lock *l, struct bytes recipe, struct bytes function)
{
    l->function_len = copy_name(l->function, function);
    if (bytes_equal(lock_recipe(l), recipe)) return;
    l->recipe_len = copy_name(l->recipe, recipe);
    l->kind = 0;
    while (l->kind < LOCK_KINDS - 1 && !bytes_equal(recipe, bytes_str(KINDS[l->kind])))
        l->kind++;
}

static void drop_idle(struct locks *all, bool contended, size_t kept)
{
    while (all->idle_count[contended] > kept) {
        struct known_lock *l = LIST_FIRST(&all->idle[contended], struct known_lock, by_use);

        idle_leave(all, l);
        table_remove(&all->by_path, &l->link);
        all->bytes -= sizeof *l + l->path.len;
        free(l);
    }
}

void locks_trim(struct resolver *r)
{
    drop_idle(r->locks, false, LOCKS_IDLE_MAX);
    drop_idle(r->locks, true, LOCKS_IDLE_MAX);
}

/* --- times --- */

static uint64_t note_time(const struct resolver *r, struct lock_times *t, int64_t since_ms)
{
    static const uint32_t ends_ms[LOCK_BUCKETS - 1] = { 0,    0,    0,    1,    2,   5,
                                                        10,   20,   50,   100,  200, 500,
                                                        1000, 2000, 5000, 10000 };
    const uint64_t ms =
        r->batch.time_ms > since_ms ? (uint64_t) (r->batch.time_ms - since_ms) : 0;
    size_t i = 0;

    while (i < LOCK_BUCKETS - 1 && ms > ends_ms[i]) i++;
    t->counts[i]++;
    t->sum_ms += ms;
    return ms;
}

static void note_wait(struct resolver *r, struct known_lock *l, const struct parked_call *c)
{
    const uint64_t ms = note_time(r, &r->locks->totals.wait[l->kind],
                                  c->waits ? c->since_ms : r->batch.time_ms);

    if (!c->waits) return;
    l->stats.waits++;
    l->stats.wait_ms += ms;
    if (ms > l->stats.wait_ms_max) l->stats.wait_ms_max = ms;
}

static void note_hold(struct resolver *r, const struct known_grant *g)
{
    struct lock_stats *s = &g->lock->stats;
    const uint64_t ms = note_time(r, &r->locks->totals.hold[g->lock->kind], g->since_ms);

    s->holds++;
    s->hold_ms += ms;
    if (ms > s->hold_ms_max) s->hold_ms_max = ms;
}

/* --- grants --- */

static struct known_grant *grant_find_hashed(const struct locks *all, struct bytes node,
                                             uint64_t hash)
{
    for (struct table_link *at = table_chain(&all->by_node, hash); at != NULL;
         at = at->next) {
        struct known_grant *g = CONTAINER_OF(at, struct known_grant, link);

        if (at->hash == hash && bytes_equal(g->node, node)) return g;
    }
    return NULL;
}

struct known_grant *grant_find(const struct resolver *r, struct bytes node)
{
    return grant_find_hashed(r->locks, node, hash_keyed(node, r->seed));
}

/* Does nothing for a known node, as in a reentrant call. */
static void grant_add(struct resolver *r, struct known_lock *l,
                      const struct known_grant *fields)
{
    struct locks *all = r->locks;
    const struct bytes node = fields->node, label = fields->label;
    const uint64_t hash = hash_keyed(node, r->seed);

    if (grant_find_hashed(all, node, hash) != NULL) return;
    if (all->bytes > LOCKS_BYTES_MAX) {
        all->has_overflowed = true;
        return;
    }
    struct known_grant *g = mem_alloc(sizeof *g + node.len + label.len);

    *g = *fields;
    g->lock = l;
    g->node = bytes_of(memcpy(g + 1, node.ptr, node.len), node.len);
    if (label.len > 0)
        g->label.ptr = memcpy((uint8_t *) (g + 1) + node.len, label.ptr, label.len);
    table_add(&all->by_node, &g->link, hash);
    all->bytes += sizeof *g + node.len + label.len;
    list_push(&l->grants, &g->by_lock);
    if (l->grant_count++ > 0) return;
    idle_leave(all, l);
    list_push(&all->held, &l->by_use);
}

static void grant_drop(struct locks *all, struct known_grant *g)
{
    struct known_lock *l = g->lock;

    table_remove(&all->by_node, &g->link);
    all->bytes -= sizeof *g + g->node.len + g->label.len;
    list_remove(&g->by_lock);
    free(g);
    if (--l->grant_count > 0) return;
    list_remove(&l->by_use);
    idle_enter(all, l);
}

void locks_adopt(struct resolver *r, struct bytes lock, struct bytes giver,
                 struct bytes node, const struct node *n)
{
    if (grant_find(r, node) != NULL) return;
    struct known_lock *l = lock_make(r, lock);
    const struct bytes recipe = bytes_cut(&giver, '.');

    if (l->function_len == 0) lock_set_function(l, recipe, giver);
    grant_add(
        r, l,
        &(struct known_grant){
            .session = n->owner, .token = n->czxid, .since_ms = n->ctime, .node = node });
    locks_trim(r);
}

static struct bytes lock_of_node(struct bytes node, const struct request *q)
{
    struct bytes lock;

    if (layout_of_node(node, &lock) != NULL) return lock;
    struct reader field = packed_field(q->args, BYTES_LIT("path"));

    lock = packed_path(&field);
    return lock.len > 0 && path_is_within(node, lock) ? lock : path_parent(node);
}

static void note_grant(struct resolver *r, const struct parked_call *c,
                       const struct request *q, struct bytes node)
{
    struct known_grant g = { .session = c->asker.session,
                             .token = r->tx.zxid,
                             .since_ms = r->batch.time_ms,
                             .node = node,
                             .label = request_label(q) };
    struct node n;

    if (node.len < 2) return;
    /* T1. A trigger may have deleted the node, and a reentrant call returns an older one. */
    if (r->triggers->bindings_count > 0 || !r->locks->is_loaded ||
        r->locks->has_overflowed || !r->out.is_built_in) {
        if (!node_read(&r->pending.view, node, &n) || n.owner == 0) return;
        g.token = n.czxid;
        g.since_ms = n.ctime;
    }
    struct known_lock *l = lock_make(r, lock_of_node(node, q));

    lock_set_function(l, q->recipe, q->function);
    l->stats.acquisitions++;
    grant_add(r, l, &g);
    note_wait(r, l, c);
}

void locks_note_result(struct resolver *r, const struct parked_call *c,
                       const struct request *q)
{
    struct reader nodes = reader_of(buf_bytes(&r->out.paths));

    while (reader_left(&nodes) > 0) note_grant(r, c, q, read_bytes(&nodes, SIZE_MAX));
    locks_trim(r);
}

void locks_note_abandoned(struct resolver *r, const struct parked_call *c)
{
    struct buf paths = { 0 };
    const struct request q = wait_request(c);

    wait_put_locks(r, c, &q, &paths);
    for (struct reader each = reader_of(buf_bytes(&paths)); reader_left(&each) > 0;) {
        struct known_lock *l = lock_make(r, read_bytes(&each, SIZE_MAX));

        if (l->function_len == 0) lock_set_function(l, q.recipe, q.function);
        note_wait(r, l, c);
        if (l->grant_count > 0) continue;
        idle_leave(r->locks, l);
        idle_enter(r->locks, l);
    }
    buf_fini(&paths);
    locks_trim(r);
}

void locks_follow(struct resolver *r, struct bytes ops)
{
    struct reader reader = reader_of(ops);
    struct op op;

    while (r->locks->by_node.count > 0 && reader_left(&reader) > 0) {
        CHECK(op_decode_valid(&reader, &op) == 0);
        struct known_grant *g = op.kind == OP_DELETE ? grant_find(r, op.path) : NULL;

        if (g == NULL) continue;
        note_hold(r, g);
        grant_drop(r->locks, g);
    }
}

void locks_clear(struct resolver *r)
{
    struct locks *all = r->locks;

    while (!list_empty(&all->held)) {
        const struct known_lock *l = LIST_FIRST(&all->held, struct known_lock, by_use);

        grant_drop(all, LIST_FIRST(&l->grants, struct known_grant, by_lock));
    }
    drop_idle(all, false, 0);
    drop_idle(all, true, 0);
    deadlocks_clear(all);
    work_remove(&all->load);
    work_remove(&all->search);
    buf_fini(&all->load_key);
    all->is_loaded = all->has_overflowed = false;
    all->since_ms = 0;
}
