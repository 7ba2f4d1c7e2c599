#include "core/resolver/locks/blockers.h"

#include "core/resolver/calls/runs.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/fields.h"
#include "core/resolver/locks/waits.h"
#include "core/session/session.h"
#include "core/tree/grant_layouts.h"
#include "core/tree/path.h"

enum { READ_STEPS = 10, STEP_BYTES = 256, DISK_US_MAX = 20000 };

static bool read_node(struct graph *g, struct bytes path, struct node *n)
{
    const bool found = node_read(&g->r->pending.view, path, n);

    g->steps += READ_STEPS + (found ? node_bytes(n) / STEP_BYTES : 0);
    return found;
}

/* --- vertices and edges --- */

static size_t add_vertex(struct graph *g, struct vertex v)
{
    buf_put(&g->vertex_room, &v, sizeof v);
    g->vertices = (void *) g->vertex_room.ptr;
    return g->vertex_count++;
}

/* The index from an earlier search is out of range, or has another call or node. */
static size_t call_vertex(struct graph *g, struct parked_call *c)
{
    if (c->vertex >= g->vertex_count || g->vertices[c->vertex].call != c)
        c->vertex = (uint32_t) add_vertex(g, (struct vertex){ .call = c });
    return c->vertex;
}

static size_t node_vertex(struct graph *g, struct ref_node *node)
{
    if (node->vertex >= g->vertex_count || g->vertices[node->vertex].node != node)
        node->vertex = add_vertex(g, (struct vertex){ .node = node });
    return node->vertex;
}

static void add_edge(struct graph *g, struct edge e)
{
    buf_put(&g->edge_room, &e, sizeof e);
    g->edges = (void *) g->edge_room.ptr;
    g->edge_count++;
    g->steps++;
}

/* --- the calls that keep a node --- */

static bool is_held(const struct call_ref *p)
{
    return !p->is_place && !p->is_lost &&
           (p->role == GUARD_HELD_CONDITION || p->role == GUARD_HOLDING);
}

bool call_holds_grants(const struct parked_call *c)
{
    LIST_EACH(at, &c->refs)
    {
        if (is_held(CONTAINER_OF(at, struct call_ref, by_call))) return true;
    }
    return false;
}

/* Any client can name a grant, but it must not cause the failure of another user's call. */
static bool is_same_user(struct graph *g, uint64_t owner, uint64_t caller)
{
    struct kv_view *v = &g->r->pending.view;
    struct buf user = { 0 };

    if (owner == caller || owner == 0) return owner != 0;
    g->steps += 2 * READ_STEPS;
    buf_put_bytes_raw(&user, session_user(v, owner));
    const struct bytes other = session_user(v, caller);
    const bool is_same =
        user.len == other.len && (user.len == 0 || bytes_equal(buf_bytes(&user), other));

    buf_fini(&user);
    return is_same;
}

static void add_keepers(struct graph *g, const struct ref_node *node)
{
    LIST_EACH(at, &node->refs)
    {
        const struct call_ref *p = CONTAINER_OF(at, struct call_ref, by_node);

        g->steps++;
        if (p->is_place ||
            (is_held(p) && is_same_user(g, node->owner, p->call->asker.session)))
            add_edge(g, (struct edge){ call_vertex(g, p->call), 1, p->is_place });
    }
}

/* --- the nodes that a call waits for --- */

static void add_node(struct graph *g, struct ref_node *node, uint64_t weight)
{
    if (node != NULL) add_edge(g, (struct edge){ node_vertex(g, node), weight, false });
}

static void add_children(struct graph *g, const struct ref_node *directory, bool weighs)
{
    if (directory == NULL) return;
    LIST_EACH(at, &directory->children)
    {
        struct ref_node *child = CONTAINER_OF(at, struct ref_node, by_parent);

        add_node(g, child, weighs ? child->weight : 1);
    }
}

/* The permits that must stay taken to keep the call from getting its own. */
static uint64_t semaphore_need(struct graph *g, const struct request *q, struct bytes lock)
{
    struct reader field = packed_field(q->args, BYTES_LIT("weight"));
    const uint64_t weight = packed_uint(&field, 1);
    struct node n;
    const uint64_t limit = read_node(g, lock, &n) ? number_at_end(n.data) : 0;

    return weight > limit ? UINT64_MAX : limit - weight + 1;
}

static bool is_upgrade(const struct request *q)
{
    return request_calls(q, "rwlock", "upgrade");
}

static bool excludes(const struct holder_layout *l, const struct request *q)
{
    return l->is_lock && bytes_equal(q->recipe, bytes_str(l->recipe)) &&
           (l->sharer == NULL || !request_calls(q, l->recipe, l->sharer));
}

/* Adds the holders that exclude a call of a built-in lock, whichever node it watches now. Returns the
 * call's need, or 0 for any other call. */
static uint64_t add_conflicts(struct graph *g, const struct parked_call *c,
                              const struct request *q)
{
    const bool weighs = request_calls(q, "semaphore", "acquire");
    struct buf locks = { 0 }, path = { 0 };
    uint64_t need = 0;

    if (c->wants_grant && call_is_built_in(g->r, q) && !is_upgrade(q))
        wait_put_locks(g->r, c, q, &locks);
    for (struct reader each = reader_of(buf_bytes(&locks)); reader_left(&each) > 0;
         g->steps++) {
        const struct bytes lock = read_bytes(&each, SIZE_MAX);

        for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
            if (!excludes(l, q)) continue;
            struct ref_node *node = ref_node_find(g->r, layout_path(l, lock, &path));

            if (l->is_directory) add_children(g, node, weighs);
            else add_node(g, node, 1);
            need = weighs ? semaphore_need(g, q, lock) : 1;
        }
    }
    buf_fini(&locks);
    buf_fini(&path);
    return need;
}

/* Returns the number of paths. A call that waits for its own place expects another to admit
 * it. */
static uint64_t add_nodes(struct graph *g, const struct parked_call *c, struct bytes paths,
                          uint64_t weight)
{
    uint64_t count = 0;

    for (struct reader each = reader_of(paths); reader_left(&each) > 0; count++) {
        struct ref_node *node = ref_node_find(g->r, read_bytes(&each, SIZE_MAX));

        if (ref_node_waiter(node) != c) add_node(g, node, weight);
    }
    g->steps += count;
    return count;
}

/* Returns the call's need. */
static uint64_t add_awaited(struct graph *g, const struct parked_call *c)
{
    const struct request q = wait_request(c);
    const uint64_t known_need = add_conflicts(g, c, &q);
    uint64_t need = known_need > 0 ? known_need : 1;
    struct buf watched = { 0 };

    g->steps += 1 + c->request.len / STEP_BYTES;
    if (c->until_gone.len > 0) {
        (void) add_nodes(g, c, buf_bytes(&c->until_gone), need);
    } else if (request_calls(&q, "semaphore", "acquire") || is_upgrade(&q)) {
        watches_list_first(c, 1, &watched); /* the place ahead, or another reader */
        (void) add_nodes(g, c, buf_bytes(&watched), need);
    } else if (known_need == 0 && (c->wants_grant || !c->has_read_data)) {
        watches_list(c, &watched);
        need = add_nodes(g, c, buf_bytes(&watched), 1); /* any one wakes the call */
    }
    buf_fini(&watched);
    return need;
}

static bool waits_forever(struct graph *g, const struct parked_call *c)
{
    if (!c->is_blocked || c->deadline_ms != 0 || c->again_ms != 0 ||
        work_is_pending(&c->work))
        return false;
    LIST_EACH(at, &c->refs)
    {
        const struct call_ref *p = CONTAINER_OF(at, struct call_ref, by_call);

        g->steps++;
        if (is_held(p) && p->is_leased) return false;
    }
    return true;
}

static void expand(struct graph *g, size_t index)
{
    const struct vertex v = g->vertices[index];
    const size_t first_edge = g->edge_count;
    uint64_t need = 1;

    if (v.node != NULL) add_keepers(g, v.node);
    else if (waits_forever(g, v.call)) need = add_awaited(g, v.call);
    g->vertices[index].first_edge = first_edge;
    g->vertices[index].edge_count = g->edge_count - first_edge;
    g->vertices[index].need = need;
    g->vertices[index].is_stuck = g->edge_count > first_edge;
}

/* --- where a search starts --- */

static void add_places(struct graph *g, struct parked_call *c)
{
    const struct request q = wait_request(c);
    struct buf locks = { 0 }, place = { 0 };
    struct node n;

    wait_put_locks(g->r, c, &q, &locks);
    for (struct reader each = reader_of(buf_bytes(&locks)); reader_left(&each) > 0;) {
        const struct bytes lock = read_bytes(&each, SIZE_MAX);

        g->steps += READ_STEPS;
        buf_clear(&place);
        if (is_upgrade(&q)) { /* it waits ahead of the queue */
            buf_put_bytes_raw(&place, lock);
            buf_put_text(&place, "/upgrade");
        } else if (wait_find_note(g->r, c, lock, &n)) {
            buf_put_bytes_raw(&place, n.data);
        }
        if (place.len < 2 || path_check(buf_bytes(&place)) != 0) continue;
        if (read_node(g, buf_bytes(&place), &n) && n.owner == c->asker.session)
            refs_add_place(g->r, c, buf_bytes(&place), &n);
    }
    g->steps += 1 + c->request.len / STEP_BYTES;
    buf_fini(&locks);
    buf_fini(&place);
}

static struct parked_call *first_of(const struct list *calls)
{
    return list_empty(calls) ? NULL : LIST_FIRST(calls, struct parked_call, by_search);
}

static struct parked_call *first_old_wait(const struct resolver *r)
{
    struct parked_call *c = first_of(&r->calls->unsearched);

    return c != NULL && r->now_ms >= c->wait_ms + DEADLOCK_AGE_MS ? c : NULL;
}

bool graph_is_due(const struct resolver *r)
{
    return first_old_wait(r) != NULL || !list_empty(&r->locks->starts);
}

static bool has_steps(const struct graph *g, uint64_t steps_max)
{
    return g->steps < steps_max && kv_took_us(&g->r->pending.view) <= g->until_us;
}

static void add_starts(struct graph *g)
{
    struct parked_call *c;

    while (has_steps(g, DEADLOCK_SEARCH_STEPS_MAX / 4) &&
           (c = first_old_wait(g->r)) != NULL) {
        add_places(g, c);
        c->is_unsearched = false;
        c->is_blocked = true;
        list_remove(&c->by_search);
        list_push(&g->r->locks->starts, &c->by_search);
    }
}

/* Each start has at least half of the steps, whatever other calls wait. */
void graph_build(struct graph *g, struct resolver *r)
{
    struct parked_call *c;
    size_t expanded = 0;

    *g = (struct graph){ .r = r, .until_us = kv_took_us(&r->pending.view) + DISK_US_MAX };
    add_starts(g);
    while (has_steps(g, DEADLOCK_SEARCH_STEPS_MAX / 2) &&
           (c = first_of(&r->locks->starts)) != NULL) {
        list_remove(&c->by_search);
        (void) call_vertex(g, c);
        while (expanded < g->vertex_count && g->steps < DEADLOCK_SEARCH_STEPS_MAX)
            expand(g, expanded++);
    }
}

void graph_search_again(struct graph *g)
{
    for (const struct vertex *v = g->vertices; v < g->vertices + g->vertex_count; v++) {
        if (v->is_stuck && v->call != NULL && list_empty(&v->call->by_search))
            call_note_wait(g->r, v->call);
    }
}

void graph_fini(struct graph *g)
{
    buf_fini(&g->vertex_room);
    buf_fini(&g->edge_room);
}
