/* certain.c -- fails the youngest call of each cycle that nothing else can end. */
#include "core/base/errors.h"
#include "core/machine/recipe_viewer.h"
#include "core/resolver/locks/blockers.h"
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/layouts.h"
#include "core/tree/path.h"

/* Walking the finished graph is much cheaper than building it. */
enum { WALK_STEPS_MAX = 20 * DEADLOCK_SEARCH_STEPS_MAX };

/* Returns a stuck call that pins the edge's node, or NULL. */
static struct blocked *stuck_at(struct graph *g, const struct edge *e)
{
    g->steps += e->pin_count;
    for (size_t i = e->first_pin; i < e->first_pin + e->pin_count; i++) {
        if (g->calls[g->pins[i].by].is_stuck) return &g->calls[g->pins[i].by];
    }
    return NULL;
}

/* Also chooses the edge that a walk follows: a holder's, because those come first. */
static bool stays_stuck(struct graph *g, struct blocked *b)
{
    uint64_t missing = b->need;

    b->followed = NULL;
    for (size_t i = b->first_edge; i < b->first_edge + b->edge_count; i++) {
        const struct edge *e = &g->edges[i];

        if (e->weight == 0 || stuck_at(g, e) == NULL) continue;
        if (b->followed == NULL) b->followed = e;
        if (e->weight >= missing) return true;
        missing -= e->weight;
    }
    return false;
}

/* Removes the calls that can proceed if all those do that were removed before. Returns one of the rest. */
static struct blocked *reduce(struct graph *g)
{
    struct blocked *stuck = NULL;

    for (bool has_changed = true; has_changed; g->steps += g->call_count) {
        if (g->steps > WALK_STEPS_MAX) return NULL;
        has_changed = false;
        stuck = NULL;
        for (size_t i = 0; i < g->call_count; i++) {
            struct blocked *b = &g->calls[i];

            if (!b->is_stuck) continue;
            b->is_stuck = stays_stuck(g, b);
            if (b->is_stuck) stuck = b;
            else has_changed = true;
        }
    }
    return stuck;
}

/* A walk ends in a cycle, so a call that only waits behind one is never chosen. */
static struct blocked *youngest_of_cycle(struct graph *g, struct blocked *b, size_t walk)
{
    for (; b->walk != walk; b = stuck_at(g, b->followed)) b->walk = walk;
    struct blocked *youngest = b;

    for (struct blocked *at = stuck_at(g, b->followed); at != b;
         at = stuck_at(g, at->followed)) {
        if (at->call->asker.began > youngest->call->asker.began) youngest = at;
    }
    return youngest;
}

static struct bytes lock_of_edge(const struct graph *g, const struct edge *e)
{
    const struct bytes node = g->pins[e->first_pin].path;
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

static void break_cycle(struct graph *g, struct blocked *victim)
{
    struct locks *all = g->r->locks;
    struct deadlock_row row = { .is_certain = true, .since_ms = victim->call->since_ms };
    const struct blocked *at = victim;

    do {
        deadlock_add_step(&row, at->call->asker.session, lock_of_edge(g, at->followed));
        at = stuck_at(g, at->followed);
    } while (at != victim);
    deadlock_store(&all->certain[all->certain_count++ % DEADLOCKS_KEPT], &row,
                   victim->call->order);
    all->totals.deadlocks++;
    victim->is_stuck = false;
    fail(g->r, victim->call, row);
}

void deadlocks_break_certain(struct resolver *r, struct work_item *w)
{
    struct graph g;
    struct blocked *stuck;

    (void) w;
    graph_build(&g, r);
    r->locks->certain_due_ms =
        r->now_ms + DEADLOCK_SEARCH_MS + g.steps / DEADLOCK_STEPS_PER_PAUSE_MS;
    for (size_t walk = 1; (stuck = reduce(&g)) != NULL; walk++)
        break_cycle(&g, youngest_of_cycle(&g, stuck, walk));
    graph_fini(&g);
}
