#include "core/resolver/sessions/lock_search.h"

#include "core/base/check.h"
#include "core/resolver/sessions/sessions.h"
#include "core/resolver/triggers/triggers.h"
#include "core/resolver/txn/shares.h"
#include "core/tree/creators.h"
#include "core/tree/path.h"

enum {
    SEARCH_NODES_MAX = LIMIT(2500, 40), /* of one step */
    SEARCH_FUEL = 100,                  /* for each node */
    BYTES_OF_A_FUEL = 50,
    FOUND_BYTES_AIM = 16 << 10,
};

void lock_search_start(struct lock_search *s, enum lock_kinds kinds, uint64_t session,
                       struct bytes after)
{
    s->kinds = kinds;
    s->is_running = true;
    s->pass = PASS_OWN;
    s->has_skipped = false;
    s->taken = s->found.len;
    node_owner_key(&s->key, session, after);
}

/* The parent of the latest node, which can be large. */
struct directory {
    struct buf path;
    bool holds_locks;
};

static bool holds_locks(struct resolver *r, struct directory *d, struct bytes path)
{
    struct node n;

    if (bytes_equal(buf_bytes(&d->path), path)) return d->holds_locks;
    CHECK(node_find(&r->pending.view, path, &n)); /* T3 */
    r->fuel += n.data.len / BYTES_OF_A_FUEL;
    buf_clear(&d->path);
    buf_put_bytes_raw(&d->path, path);
    d->holds_locks = n.life == NODE_TRANSIENT || n.life == NODE_GRACE_CONTAINER;
    return d->holds_locks;
}

static bool is_lock(struct resolver *r, enum lock_kinds kinds, struct directory *parent,
                    struct bytes path)
{
    struct node n;

    CHECK(node_find(&r->pending.view, path, &n)); /* T2 */
    r->fuel += n.data.len / BYTES_OF_A_FUEL;
    if (n.life == NODE_LINGERS || n.life == NODE_LEASED) return true;
    if (kinds == LOCKS_HELD) return false;
    return holds_locks(r, parent, path_parent(path)) || watches_await_deletion(r, path);
}

static bool is_observed(struct resolver *r, const char *user, struct bytes path)
{
    const struct binding *b = NULL;

    while ((b = binding_next(r, b, path, HEARS_FOLLOWERS)) != NULL) {
        if (b->owner.name[0] != '\0' && strcmp(b->owner.name, user) != 0) return true;
    }
    return false;
}

static enum lock_pass pass_of(struct resolver *r, const char *user, struct bytes path)
{
    const uint64_t fuel = r->fuel;
    struct node n;

    if (r->permissions.mode != ACCESS_CLOSED) return PASS_OWN;
    const bool is_mirrored = mirror_subtrees_containing(&r->mirrors->subtrees, path) != 0;

    if (!is_mirrored && r->triggers->bindings_count == 0) return PASS_OWN;
    CHECK(node_find(&r->pending.view, path, &n)); /* T2 */
    if (creators_include_others(&n, user)) return PASS_FOREIGN;
    if (is_mirrored) return PASS_OBSERVED;
    r->match_steps = 0;
    do { /* the containers that it may empty go in the same transaction */
        if (is_observed(r, user, path)) return PASS_OBSERVED;
        path = path_parent(path);
        CHECK(node_find(&r->pending.view, path, &n)); /* T3 */
        r->fuel += SEARCH_FUEL + node_bytes(&n) / BYTES_OF_A_FUEL;
        if (r->fuel - fuel >= TURN_FUEL_MAX) return PASS_OBSERVED;
    } while (n.life == NODE_CONTAINER && !path_is_root(path));
    return PASS_OWN;
}

static void add_node(struct resolver *r, struct lock_search *s, const char *user,
                     struct bytes path, bool is_a_lock)
{
    if (!is_a_lock && s->pass != PASS_OTHER_NODES && s->pass != PASS_OTHER_OBSERVED) return;
    enum lock_pass pass = pass_of(r, user, path);

    if (!is_a_lock && pass == PASS_FOREIGN) return;
    if (!is_a_lock && pass == PASS_OBSERVED) pass = PASS_OTHER_OBSERVED;
    if (pass <= s->pass) buf_put_bytes(&s->found, path);
    else s->has_skipped = true;
}

/* Planted locks must not delay the `cancel` functions, which the user's remaining locks wait for. */
static void end_pass(struct lock_search *s)
{
    const bool has_others = s->kinds == LOCKS_AND_OWN_NODES && s->pass < PASS_OTHER_NODES;

    if (s->pass == PASS_OWN && s->has_skipped) s->pass = PASS_OBSERVED;
    else if (has_others) s->pass = PASS_OTHER_NODES;
    else if (s->pass == PASS_OTHER_NODES && s->has_skipped) s->pass = PASS_OTHER_OBSERVED;
    else if (s->has_skipped && s->kinds >= LOCKS_ALL) s->pass = PASS_FOREIGN;
    else s->is_running = false;
    s->has_skipped = false;
    buf_clear(&s->key);
}

void lock_search_step(struct resolver *r, struct lock_search *s, uint64_t session)
{
    const struct io_budget io_budget = io_budget_of(&r->pending.view, 0);
    const struct user_usage *user = session_usage(r, session);
    struct buf prefix = { 0 }, next = { 0 };
    struct directory parent = { 0 };

    node_owner_prefix(&prefix, session);
    buf_clear(&s->found);
    s->taken = 0;
    for (int i = 0; i < SEARCH_NODES_MAX && s->found.len < FOUND_BYTES_AIM; i++) {
        const struct buf from = s->key;
        const enum kv_step step =
            kv_seek_step(&r->pending.view, buf_bytes(&prefix),
                         buf_bytes(from.len > 0 ? &from : &prefix), KV_FORWARD, 0, &next);

        if (step == KV_PAUSED) break;
        s->key = next;
        next = from;
        if (step != KV_FOUND) {
            end_pass(s);
            break;
        }
        const struct bytes path = node_owner_key_path(buf_bytes(&s->key));

        add_node(r, s, user == NULL ? "" : user->name, path,
                 is_lock(r, s->kinds, &parent, path));
        r->fuel += SEARCH_FUEL;
        if (io_budget_cost_us(&io_budget) >= TICK_WAIT_US_MAX) break;
        if (io_budget_is_exhausted(&io_budget) || resolver_is_tired(r)) break;
    }
    r->fuel += io_budget_cost_us(&io_budget) * FUEL_OF_A_US;
    buf_fini(&prefix);
    buf_fini(&next);
    buf_fini(&parent.path);
}

struct bytes lock_search_found(const struct lock_search *s)
{
    if (s->taken == s->found.len) return (struct bytes){ 0 };
    return bytes_of(s->found.ptr + s->taken, s->found.len - s->taken);
}

void lock_search_fini(struct lock_search *s)
{
    buf_fini(&s->key);
    buf_fini(&s->found);
}
