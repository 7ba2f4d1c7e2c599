#include "core/tree/transient.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/tree/containers.h"
#include "core/tree/grant_record.h"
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

void tx_keep_existing(struct tx *t, struct bytes path, const struct tx_creation *how)
{
    struct node n;

    if ((how->flags | TX_PARENTS) != TX_PARENTS || how->ttl_ms != 0) return;
    if (node_read_head(&t->over.view, path, &n) && n.life == NODE_TRANSIENT)
        tx_keep(t, path, &n);
}

static bool is_attached(const struct node *n)
{
    return n->life == NODE_ATTACHED;
}

struct deletable {
    bool (*has_life)(const struct node *);
    uint64_t zxid_max;            /* of a node's last change */
    uint64_t cost_max, bytes_max; /* of the transaction */
};

/* Lists the nodes below `top` in `paths`, leaves first. Returns false if one of them is not
 * deletable, or if they are too many. */
static bool list_below(struct tx *t, struct bytes top, const struct deletable *d,
                       struct buf *paths)
{
    struct tree_walk w;
    struct node n, parent;
    uint64_t cost = 0;
    bool all = true;

    tree_walk_init(&w, tx_seek_view(t), top, BYTES_LIT(""));
    for (size_t count = 0; all && tree_walk_up(&w) && w.path.len > top.len; count++) {
        CHECK(node_find(&t->over.view, buf_bytes(&w.path), &n));
        buf_put_bytes(paths, buf_bytes(&w.path));
        all = d->has_life(&n) && n.mzxid <= d->zxid_max &&
              permission_holds(t->who, PERMISSION_DELETE, buf_bytes(&w.path));
        cost += cost_of_load(&n) + tx_estimate_quotas(t, buf_bytes(&w.path));
        CHECK(node_read_head(&t->over.view, path_parent(buf_bytes(&w.path)), &parent));
        cost += node_bytes(&parent) + cost_of_depth(buf_bytes(&w.path));
        all = all && count < TRANSIENT_TREE_NODES_MAX && t->cost + cost < d->cost_max &&
              tx_slow_seeks_us(t) < TX_SLOW_SEEKS_US_MAX / 2 &&
              t->ops.len + paths->len < d->bytes_max && !tx_gives_way(t);
    }
    /* Otherwise the deletes pay for the walk. */
    if ((!all || t->resumes_cleanup) && t->work != NULL) *t->work += w.nodes;
    tree_walk_fini(&w);
    return all && !w.is_too_deep && !tx_is_put_off(t);
}

/* Deletes the first of the listed nodes, until their paths add up to `bytes`. */
static void delete_listed(struct tx *t, const struct buf *paths, size_t bytes)
{
    for (struct reader r = reader_of(buf_bytes(paths));
         paths->len - reader_left(&r) < bytes;) {
        const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

        tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = path });
        if (t->work != NULL) *t->work += 1;
    }
}

static void delete_subtree(struct tx *t, struct bytes top, const struct buf *below)
{
    delete_listed(t, below, below->len);
    tx_append_delete(t, top);
}

/* An empty parent is left to its own timer: a lock may have been released in it just now.
 * Each step checks the whole subtree, because it may have been used after `idle_zxid`. */
static void delete_attached(struct tx *t, struct bytes parent, uint64_t idle_zxid)
{
    const struct deletable d = { .has_life = is_attached,
                                 .zxid_max = idle_zxid,
                                 .cost_max = TX_COST_MAX / 4,
                                 .bytes_max =
                                     t->resumes_cleanup ? SIZE_MAX : ATTACHED_PATHS_BYTES };
    struct buf paths = { 0 };
    struct node n;

    if (!node_read_head(&t->over.view, parent, &n) || n.life != NODE_TRANSIENT) return;
    if (n.children == 0 || n.children > ATTACHED_CHILDREN_MAX) return;
    const bool all = list_below(t, parent, &d, &paths);

    if (all && paths.len < ATTACHED_PATHS_BYTES) {
        delete_subtree(t, parent, &paths);
    } else if (all) {
        delete_listed(t, &paths, CONTAINER_STEP_PATHS_BYTES); /* D3 */
        containers_defer_directory(t, parent);
    } else if (t->ops.len + paths.len >= d.bytes_max) {
        containers_defer_directory(t, parent);
    }
    buf_fini(&paths);
}

static bool is_in_use(const struct tx *t, const struct node *n)
{
    return n->children > 0 || t->clock_ms < n->used_ms + TRANSIENT_IDLE_MS; /* D1 */
}

/* G3 of grant_record.h. The record goes with its holder. */
static bool expire_holder(struct tx *t, struct bytes path, const struct node *n)
{
    struct buf copy = { 0 };
    struct bytes holder_path;
    struct node holder;

    if (!grant_record_holder(&t->over.view, path, n, &holder_path, &holder)) return false;
    buf_put_bytes_raw(&copy, holder_path);
    tx_expire(t, buf_bytes(&copy));
    buf_fini(&copy);
    return true;
}

void tx_expire(struct tx *t, struct bytes path)
{
    struct node n;

    CHECK(node_find(&t->over.view, path, &n)); /* T5 */
    if (n.life == NODE_TTL && expire_holder(t, path, &n)) return;
    if (n.life == NODE_TRANSIENT && is_in_use(t, &n)) {
        tx_append(t, &(struct op){ .kind = OP_TOUCH, .path = path });
        return;
    }
    const struct bytes deferred = containers_deferred_directory(path, &n);

    containers_resume(t, path, &n);
    if (deferred.len > 0) delete_attached(t, deferred, n.czxid);
    const uint64_t delay_ms = node_linger_ms(n.life, n.life_ms); /* E2 */
    const uint64_t taken_ms = grant_record_end(t, path, &n);

    tx_append_delete(t, path);
    tx_append_placeholder(t, path, delay_ms > taken_ms ? delay_ms : taken_ms);
    if (n.life == NODE_TRANSIENT) delete_attached(t, path_parent(path), t->zxid);
}

int tx_reclaim(struct tx *t, struct bytes top)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_DELETE, top);

    if (err == 0) err = tx_check_room(t, 1, top.len);
    if (err != 0 || !tx_find_head(t, top, &n)) return err;
    if (t->cleanup_ops >= CONTAINERS_MAX) {
        tx_why(
            t,
            "one transaction can reclaim only %d unused nodes: reserve fewer paths at once",
            CONTAINERS_MAX);
        return ERR_TOO_LARGE;
    }
    const uint64_t nodes = t->tally.nodes;
    const struct deletable d = { node_is_transient, UINT64_MAX, TX_COST_MAX,
                                 TX_BYTES_MAX / 2 };
    struct buf paths = { 0 };
    const bool all = node_is_transient(&n) && list_below(t, top, &d, &paths);

    if (all) delete_subtree(t, top, &paths);
    t->cleanup_ops += (uint32_t) (nodes - t->tally.nodes);
    buf_fini(&paths);
    return all ? 0 : ERR_NOT_EMPTY;
}
