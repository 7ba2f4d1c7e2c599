/* uses.c -- what clients ask of the recipe that they use, and when. */
#include "tests/sim/recipes/uses.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/tree/path.h"
#include "core/tree/walk.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/world/world.h"

enum {
    TIMEOUT_MS_MAX = 1500,
    ROLLOUT_ENDS = 30, /* permille of the times when it may: members are to see it */
};

/* --- what to do next --- */

static void enter(struct client *c)
{
    struct world *w = c->world;

    c->use = (struct use){ .step = USE_ENTERS,
                           .latch = w->shared->uses.latch,
                           .tries = w->options.use == USE_QUEUE && c->stopping,
                           .writes = chance(w, 400),
                           .claims = chance(w, 600),
                           .says_limit = w->shared->uses.items_count == 0,
                           .weight = 1 + (uint32_t)draw(w, 2),
                           .floor = w->shared->uses.token,
                           .timeout_ms = chance(w, 400) ? 1 + draw(w, TIMEOUT_MS_MAX) : 0 };
    w->shared->uses.entered++;
    if (!uses_follow(c)) uses_draw_wish(c);
    if (!ask_new(c, USE)) c->use.step = USE_OUT;
}

static void leave(struct client *c)
{
    c->use.step = USE_LEAVES;
    if (!ask_new(c, USE)) c->use.step = USE_IN;
}

/* Its program falls, whatever it waits for or holds, and begins anew with nothing. */
static void die(struct client *c)
{
    trace(c->world, "client %u dies, and leaves session %" PRIu64, c->id, c->session);
    c->world->stats.uses_died++;
    client_session_lost(c);
}

static void withdraw(struct client *c)
{
    c->cancels = 0;
    for (uint32_t i = 0; i < SIM_DEPTH; i++) {
        if (c->asks[i].kind == USE) c->cancels = c->asks[i].seq;
    }
    if (c->cancels != 0) (void)ask_new(c, CANCEL);
}

static bool is_asking(const struct client *c, enum ask_kind kind)
{
    for (uint32_t i = 0; i < SIM_DEPTH; i++) {
        if (c->asks[i].kind == kind) return true;
    }
    return false;
}

/* A latch must be there before anybody can wait at it. */
static bool may_enter(const struct world *w)
{
    return w->options.use != USE_LATCH || w->shared->uses.latch_ready;
}

/* Who waits asks for nothing else: each of its numbers would wait for that call's to be
 * acknowledged, until there is none left to give something back with. */
bool uses_next(struct client *c)
{
    struct world *w = c->world;

    if (w->options.use == USE_NOTHING || c->lock_token != 0) return false;
    if (is_asking(c, LOCK) || is_asking(c, UNLOCK)) return false;
    if (chance(w, 4)) {
        die(c);
        return true;
    }
    if (c->use.step != USE_OUT && c->use.step != USE_IN) {
        if (c->use.step != USE_LEAVES && chance(w, 20)) withdraw(c);
        return true;
    }
    if (chance(w, 10)) {
        (void)ask_new(c, REPLACE);
    } else if (c->use.step == USE_IN) {
        if (chance(w, w->options.use == USE_ROLLOUT ? ROLLOUT_ENDS : 400))
            leave(c);
        else
            uses_change(c);
    } else if (use_adds(w->options.use) && chance(w, 500)) {
        (void)ask_new(c, ADD);
    } else if (may_enter(w) && chance(w, 600)) {
        enter(c);
    } else {
        return false;
    }
    return true;
}

/* --- the end --- */

static struct kv_view *leaders_view(const struct world *w)
{
    const uint32_t leader = world_leader(w);

    if (leader == 0) return NULL;
    return &replica_machine(w->nodes[leader - 1].replica)->applied->view;
}

static uint64_t count_below(struct kv_view *v, const char *directory)
{
    char path[64];
    struct node n;

    snprintf(path, sizeof path, USE_TOP "/%s", directory);
    return node_read(v, bytes_str(path), &n) ? n.children : 0;
}

static uint64_t items_left(const struct world *w)
{
    struct kv_view *v = leaders_view(w);

    if (v == NULL) return 1;
    return count_below(v, "items") + count_below(v, "claimed") + count_below(v, ".meta/delayed");
}

/* What only the dead have claimed comes back when their sessions end. To ask for that all the
 * time would use up the slots that a world has. */
static bool is_worth_a_try(struct world *w)
{
    struct kv_view *v = leaders_view(w);

    if (v != NULL && count_below(v, "items") > 0) return true;
    return items_left(w) > 0 && chance(w, 20);
}

static uint32_t count_steps(const struct world *w, enum use_step step)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < w->options.clients; i++) {
        count += w->clients[i].use.step == step;
    }
    return count;
}

/* At a barrier one may be left over: then the first who is free comes too. */
static bool is_missed(const struct client *c)
{
    const struct world *w = c->world;

    if (count_steps(w, USE_ENTERS) % BARRIER_COUNT == 0) return false;
    for (uint32_t i = 0; i < c->id - 1; i++) {
        if (w->clients[i].use.step == USE_OUT) return false;
    }
    return true;
}

/* What it waits for comes only when somebody adds something. */
static bool waits_for_more(const struct client *c)
{
    switch (c->world->options.use) {
    case USE_QUEUE:
        return !c->use.tries && items_left(c->world) == 0;
    case USE_LATCH: /* an open one lets it go by itself */
        return c->use.latch == c->world->shared->uses.latch;
    case USE_COUNTER:
    case USE_CONFIG:
        return true;
    default:
        return false;
    }
}

void uses_finish(struct client *c)
{
    const uint32_t kind = c->world->options.use;

    switch (c->use.step) {
    case USE_OUT:
        if (kind == USE_QUEUE && is_worth_a_try(c->world)) enter(c);
        if (kind == USE_BARRIER && is_missed(c)) enter(c);
        return;
    case USE_ENTERS:
        if (!is_asking(c, ADD) && waits_for_more(c)) (void)ask_new(c, ADD);
        return;
    case USE_IN:
        leave(c);
        return;
    case USE_CHANGES:
    case USE_LEAVES:
        return;
    }
}

bool uses_idle(struct world *w)
{
    return count_steps(w, USE_OUT) == w->options.clients &&
           (w->options.use != USE_QUEUE || items_left(w) == 0);
}

/* U3 */
static void check_items(struct world *w)
{
    const struct uses *u = &w->shared->uses;
    uint32_t missing = 0;

    if (w->options.use != USE_QUEUE) return;
    for (uint32_t i = 0; i < u->items_count; i++) {
        missing += u->items[i].added && !u->items[i].taken;
    }
    if (missing <= u->taken_maybe) return;
    broken(w, "%u items were added and never taken, and only %u clients died taking one",
           missing, u->taken_maybe);
}

static uint64_t count_all_below(struct kv_view *v, const char *path)
{
    uint64_t nodes, bytes;

    tree_count(v, bytes_str(path), UINT64_MAX, &nodes, &bytes);
    return nodes == 0 ? 0 : nodes - 1;
}

/* All below USE_TOP but the books of the recipe, whose names begin with a dot: `**` passes them
 * over. */
static uint64_t count_followed(struct kv_view *v)
{
    struct buf name = { 0 }, next = { 0 }, path = { 0 };
    uint64_t count = count_all_below(v, USE_TOP);

    while (node_child_next(v, BYTES_LIT(USE_TOP), buf_bytes(&name), KV_FORWARD, &next)) {
        buf_clear(&name);
        buf_put_bytes_raw(&name, buf_bytes(&next));
        if (name.ptr[0] != '.') continue;
        path_join(&path, BYTES_LIT(USE_TOP), buf_bytes(&name));
        buf_put_u8(&path, 0);
        count -= 1 + count_all_below(v, (const char *) path.ptr);
    }
    buf_fini(&name);
    buf_fini(&next);
    buf_fini(&path);
    return count;
}

/* U6 */
static void check_seen(struct world *w)
{
    struct kv_view *v = leaders_view(w);

    if (!w->options.use_followed) return;

    const uint64_t there = count_followed(v), seen = count_all_below(v, "/seen");

    if (there == seen) return;
    broken(w, "of %" PRIu64 " nodes the recipe that follows them has seen %" PRIu64, there,
           seen);
}

/* The lock delay of a session that has just expired may outlast the run. */
static uint64_t count_placeholders(struct kv_view *v, const char *directory)
{
    struct buf name = { 0 }, path = { 0 };
    struct bytes after = { 0 };
    char parent[64];
    uint64_t count = 0;
    struct node n;

    snprintf(parent, sizeof parent, USE_TOP "/%s", directory);
    while (node_child_next(v, bytes_str(parent), after, KV_FORWARD, &name)) {
        path_join(&path, bytes_str(parent), buf_bytes(&name));
        after = path_name(buf_bytes(&path));
        count += node_read(v, buf_bytes(&path), &n) && n.life == NODE_TTL;
    }
    buf_fini(&name);
    buf_fini(&path);
    return count;
}

/* U5 */
void uses_check_end(struct world *w)
{
    static const char *const directories[] = { "queue",   "calls",   "claims", "holders",
                                               "readers", "members", "leavers", "leases" };
    struct kv_view *v = leaders_view(w);

    if (w->options.use == USE_NOTHING) return;
    check_items(w);
    check_seen(w);
    uses_check_given(w);
    uses_check_rows(w);
    uses_check_rollouts(w);
    uses_check_followed(w);
    for (size_t i = 0; i < sizeof directories / sizeof *directories; i++) {
        const uint64_t left = count_below(v, directories[i]) - count_placeholders(v, directories[i]);

        if (left == 0) continue;
        broken(w, "%" PRIu64 " nodes are left in " USE_TOP "/%s, and nobody waits or holds",
               left, directories[i]);
    }
}
