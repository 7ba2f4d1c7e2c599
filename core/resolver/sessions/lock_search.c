#include "core/resolver/sessions/lock_search.h"

#include "core/base/check.h"
#include "core/resolver/sessions/sessions.h"
#include "core/tree/path.h"

enum {
    SEARCH_NODES_MAX = 4 * STEP_NODES_MAX, /* of one step */
    FOUND_BYTES_AIM = 16 << 10,
};

void lock_search_start(struct lock_search *s, uint64_t session, struct bytes after)
{
    s->is_running = true;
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
    CHECK(node_read_head(&r->pending.view, path, &n)); /* T3 */
    buf_clear(&d->path);
    buf_put_bytes_raw(&d->path, path);
    d->holds_locks = n.life == NODE_TRANSIENT || n.life == NODE_GRACE_CONTAINER;
    return d->holds_locks;
}

/* A node with a lock delay or a lease, in a directory of a recipe or of Curator, or that a call waits
 * for. */
static bool is_lock(struct resolver *r, struct directory *parent, struct bytes path)
{
    struct node n;

    CHECK(node_find(&r->pending.view, path, &n)); /* T2 */
    if (n.life == NODE_LINGERS || n.life == NODE_LEASED) return true;
    return holds_locks(r, parent, path_parent(path)) || watches_await_deletion(r, path);
}

void lock_search_step(struct resolver *r, struct lock_search *s, uint64_t session)
{
    const struct io_budget io_budget = io_budget_of(&r->pending.view, 0);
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
            s->is_running = false;
            break;
        }
        const struct bytes path = node_owner_key_path(buf_bytes(&s->key));

        if (is_lock(r, &parent, path)) buf_put_bytes(&s->found, path);
        if (io_budget_is_exhausted(&io_budget)) break;
    }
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
