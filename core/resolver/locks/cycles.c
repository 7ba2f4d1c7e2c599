/* cycles.c -- fails the youngest call of each cycle of blocked calls. */
#include "core/base/errors.h"
#include "core/machine/recipe_viewer.h"
#include "core/resolver/locks/blockers.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/tree/grant_layouts.h"
#include "core/tree/path.h"

/* Walking the finished graph is much cheaper than building it. */
enum { WALK_STEPS_MAX = 20 * DEADLOCK_SEARCH_STEPS_MAX };

static struct vertex *next_of(const struct graph *g, const struct vertex *v)
{
    return &g->vertices[v->followed->to];
}

/* Also chooses the edge that a walk follows: a holder's, because those come first. */
static bool stays_stuck(struct graph *g, struct vertex *v)
{
    uint64_t missing = v->need;

    v->followed = NULL;
    for (size_t i = v->first_edge; i < v->first_edge + v->edge_count; i++, g->steps++) {
        const struct edge *e = &g->edges[i];

        if (e->weight == 0 || !g->vertices[e->to].is_stuck) continue;
        if (v->followed == NULL) v->followed = e;
        if (e->weight >= missing) return true;
        missing -= e->weight;
    }
    return false;
}

/* Removes the vertices that can proceed if all those do that were removed before. Returns
 * one of the rest. The direction alternates, so a long queue is quick in either order. */
static struct vertex *reduce(struct graph *g)
{
    struct vertex *stuck = NULL;

    for (bool has_changed = true, is_forward = true; has_changed;
         is_forward = !is_forward) {
        if (g->steps > WALK_STEPS_MAX) return NULL;
        g->steps += g->vertex_count;
        has_changed = false;
        stuck = NULL;
        for (size_t i = 0; i < g->vertex_count; i++) {
            struct vertex *v = &g->vertices[is_forward ? i : g->vertex_count - 1 - i];

            if (!v->is_stuck) continue;
            v->is_stuck = stays_stuck(g, v);
            if (v->is_stuck) stuck = v;
            else has_changed = true;
        }
    }
    return stuck;
}

/* The failure of a call that only has a place in the cycle may leave the rest stuck. */
enum victim_rank { HOLDS_NOTHING, HOLDS_ELSEWHERE, HOLDS_IN_CYCLE };

/* A walk ends in a cycle, so a call that only waits behind one is never chosen. */
static struct vertex *victim_of_cycle(struct graph *g, struct vertex *v, size_t walk)
{
    struct vertex *victim = NULL;
    enum victim_rank best = HOLDS_NOTHING;

    for (; v->walk != walk || v->node == NULL; v = next_of(g, v)) v->walk = walk;
    const struct vertex *node = v;

    do {
        struct vertex *at = next_of(g, node);
        const enum victim_rank rank = !node->followed->is_place     ? HOLDS_IN_CYCLE
                                      : call_holds_grants(at->call) ? HOLDS_ELSEWHERE
                                                                    : HOLDS_NOTHING;

        if (victim == NULL || rank > best ||
            (rank == best && at->call->asker.began > victim->call->asker.began)) {
            victim = at;
            best = rank;
        }
        node = next_of(g, at);
    } while (node != v);
    return victim;
}

static struct bytes lock_of_node(const struct graph *g, struct bytes node)
{
    const struct known_grant *grant = grant_find(g->r, node);
    struct bytes lock = path_parent(node);

    if (grant != NULL) return grant->lock->path;
    if (layout_of_node(node, &lock) != NULL || path_is_root(lock)) return lock;
    return bytes_equal(path_name(lock), BYTES_LIT("queue")) ? path_parent(lock) : lock;
}

static void fail(struct resolver *r, struct parked_call *c, struct deadlock_row row)
{
    const struct recipe_viewer viewer =
        viewer_of(&r->permissions, r->tally.access_zxid, c->asker.by);
    struct buf text = { 0 };

    (void) deadlock_redact(r, &viewer, &row);
    deadlock_put_text(&row, &text);
    buf_printf(&text, ". Acquire locks in the same order everywhere, or several at once");
    call_fail_soon(r, c, ERR_DEADLOCK, buf_bytes(&text));
    buf_fini(&text);
}

static void break_cycle(struct graph *g, const struct vertex *victim)
{
    struct locks *all = g->r->locks;
    struct deadlock_row row = { .since_ms = victim->call->since_ms };
    const struct vertex *at = victim;

    do {
        const struct vertex *node = next_of(g, at);

        deadlock_add_step(&row, at->call->asker.session, lock_of_node(g, node->node->path));
        at = next_of(g, node);
    } while (at != victim);
    deadlock_store(&all->deadlocks[all->deadlock_count++ % DEADLOCKS_KEPT], &row);
    all->totals.deadlocks++;
    fail(g->r, victim->call, row);
}

void deadlocks_break(struct resolver *r, struct work_item *w)
{
    struct graph g;
    struct vertex *stuck;

    (void) w;
    graph_build(&g, r);
    r->locks->search_due_ms =
        r->now_ms + DEADLOCK_SEARCH_MS + g.steps / DEADLOCK_STEPS_PER_PAUSE_MS;
    for (size_t walk = 1; (stuck = reduce(&g)) != NULL; walk++) {
        struct vertex *victim = victim_of_cycle(&g, stuck, walk);

        victim->is_stuck = false;
        if (call_holds_grants(victim->call)) break_cycle(&g, victim);
    }
    if (g.steps > WALK_STEPS_MAX) graph_search_again(&g);
    graph_fini(&g);
}
