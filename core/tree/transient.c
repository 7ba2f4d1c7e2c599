#include "core/tree/transient.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/containers.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

/* A parent with more children is not searched for attached nodes. */
enum { ATTACHED_CHILDREN_MAX = 4 };

bool node_is_transient(const struct node *n)
{
    return n->life == NODE_TRANSIENT || n->life == NODE_ATTACHED;
}

void tx_keep(struct tx *t, struct bytes path, const struct node *n)
{
    if (!node_is_transient(n)) return;
    tx_append_uncounted(t, &(struct op){ .kind = OP_TOUCH, .path = path, .keeps = true });
}

static bool is_attached(const struct node *n)
{
    return n->life == NODE_ATTACHED;
}

/* Lists the nodes below `top` in `paths`, leaves first. Returns false if one of them does
 * not pass `may_delete`, or if they are too many for the transaction. */
static bool list_below(struct tx *t, struct bytes top,
                       bool (*may_delete)(const struct node *), struct buf *paths)
{
    struct tree_walk w;
    struct node n, parent;
    uint64_t cost = 0;
    bool all = true;

    tree_walk_init(&w, tx_seek_view(t), top, BYTES_LIT(""));
    for (size_t count = 0; all && tree_walk_up(&w) && w.path.len > top.len; count++) {
        CHECK(node_find(&t->over.view, buf_bytes(&w.path), &n));
        buf_put_bytes(paths, buf_bytes(&w.path));
        all = may_delete(&n) &&
              permission_holds(t->who, PERMISSION_DELETE, buf_bytes(&w.path));
        cost += cost_of_load(&n) + tx_estimate_quotas(t, buf_bytes(&w.path));
        CHECK(node_find(&t->over.view, path_parent(buf_bytes(&w.path)), &parent));
        cost += node_bytes(&parent) + cost_of_depth(buf_bytes(&w.path));
        all = all && count < TRANSIENT_TREE_NODES_MAX && t->cost + cost < TX_COST_MAX &&
              tx_slow_seeks_us(t) < TX_SLOW_SEEKS_US_MAX / 2 &&
              t->ops.len + paths->len < TX_BYTES_MAX / 2 && !tx_gives_way(t);
    }
    if (!all && t->work != NULL) *t->work += w.nodes; /* deletes are charged later */
    tree_walk_fini(&w);
    return all && !w.is_too_deep && !tx_is_put_off(t);
}

static bool delete_subtree(struct tx *t, struct bytes top,
                           bool (*may_delete)(const struct node *))
{
    struct buf paths = { 0 };
    const bool all = list_below(t, top, may_delete, &paths);
    struct reader r = reader_of(buf_bytes(&paths));

    while (all && reader_left(&r) > 0) {
        const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

        tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = path });
        if (t->work != NULL) *t->work += 1;
    }
    if (all) tx_append_delete(t, top);
    buf_fini(&paths);
    return all;
}

/* An empty parent is left to its own timer: a lock may have been released in it just now.
 */
static void delete_attached(struct tx *t, struct bytes parent)
{
    struct node n;

    CHECK(node_find(&t->over.view, parent, &n));
    if (n.life != NODE_TRANSIENT || n.children == 0 || n.children > ATTACHED_CHILDREN_MAX)
        return;
    MAYBE(delete_subtree(t, parent, is_attached));
}

static bool is_in_use(const struct tx *t, const struct node *n)
{
    return n->children > 0 || t->clock_ms < n->used_ms + TRANSIENT_IDLE_MS; /* D1 */
}

void tx_expire(struct tx *t, struct bytes path)
{
    struct node n;

    CHECK(node_find(&t->over.view, path, &n)); /* T5 */
    if (n.life == NODE_TRANSIENT && is_in_use(t, &n)) {
        tx_append(t, &(struct op){ .kind = OP_TOUCH, .path = path });
        return;
    }
    containers_resume(t, path, &n);
    tx_append_delete(t, path);
    tx_append_placeholder(t, path, node_linger_ms(n.life, n.life_ms)); /* E2 */
    if (n.life == NODE_TRANSIENT) delete_attached(t, path_parent(path));
}

int tx_reclaim(struct tx *t, struct bytes top)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_DELETE, top);

    if (err == 0) err = tx_check_room(t, 1, top.len);
    if (err != 0 || !tx_find(t, top, &n)) return err;
    return node_is_transient(&n) && delete_subtree(t, top, node_is_transient)
               ? 0
               : ERR_NOT_EMPTY;
}
