/* Changes of whole subtrees. What is to be done is gathered first, so that one that is too
 * large changes nothing (X1). */
#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/limits.h"
#include "core/tree/acl_access.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"
#include "core/tree/priors.h"
#include "core/tree/quota.h"
#include "core/tree/transient.h"
#include "core/tree/sequence.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

/* How many more ops of subtrees there may be, and how many bytes of them with their heads. */
static uint64_t ops_left(const struct tx *t)
{
    return SUBTREE_NODES_MAX - t->subtree_ops;
}

static uint64_t bytes_left(const struct tx *t)
{
    return t->ops.len < TX_BYTES_MAX ? TX_BYTES_MAX - t->ops.len : 0;
}

static int too_large(struct tx *t, const char *what)
{
    tx_why(t, "%s: one transaction is limited to %u nodes and %u bytes", what,
           SUBTREE_NODES_MAX, TX_BYTES_MAX);
    return ERR_TOO_LARGE;
}

/* Appending cannot be interrupted, so the nodes must be gathered in time. A few always are. */
static int check_time(struct tx *t, uint64_t nodes)
{
    enum { UNTIMED_NODES = 32 };

    if (nodes <= UNTIMED_NODES || t->is_late == NULL || !t->is_late(t->late_context)) return 0;
    tx_why(t, "the subtree takes too long: change it in a request of its own, or in smaller parts");
    return ERR_TOO_LARGE;
}

/* What was read counts, whatever comes of it. A walk that paused has missed nodes. */
static int walk_end(struct tx *t, struct tree_walk *w, int err)
{
    if (t->work != NULL) *t->work += w->nodes;
    t->cost += w->nodes * COST_OF_WALKED_NODE;
    tree_walk_fini(w);
    return t->io_budget != NULL && t->io_budget->gave_way ? ERR_PENDING : err;
}

/* What the ops that are being gathered will cost: the meter charges them once they are appended. */
struct estimate {
    uint64_t cost;
    uint64_t data_bytes; /* that the history must record */
    struct buf parent; /* of the latest node, which most nodes share with their predecessor */
    uint64_t parent_cost;
};

static void estimate_parent(struct tx *t, struct estimate *e, struct bytes path)
{
    const struct bytes parent = path_parent(path);
    struct node n;

    if (!bytes_equal(buf_bytes(&e->parent), parent)) {
        buf_clear(&e->parent);
        buf_put_bytes_raw(&e->parent, parent);
        e->parent_cost = node_read_head(&t->over.view, parent, &n) ? node_bytes(&n) : 0;
    }
    e->cost += e->parent_cost;
}

/* The survey that a transaction may use: NULL, as long as there is none. */
static const struct subtree_prefetch *subtree_prefetch_for(struct tx *t, struct bytes top, enum subtree_prefetch_kind kind)
{
    return t->prefetches == NULL ? NULL : subtree_prefetches_find(t->prefetches, top, kind);
}

/* Whether its list is that of the subtree as this transaction sees it. What its nodes hold goes
 * to `found`, each as a struct node, unless that is NULL. Nothing changes a source while its copy
 * is made, so the data stays where it is. */
static bool subtree_prefetch_holds(struct tx *t, const struct subtree_prefetch *s, struct buf *found)
{
    uint64_t bytes = 0; /* nodes may have grown since */
    struct node n;

    if (s->nodes == 0) return false; /* the top was created later, perhaps by this transaction */
    for (uint64_t i = 0; i < s->nodes; i++) {
        if (tx_gives_way(t) || check_time(t, i) != 0) return false;
        if (!node_find(&t->over.view, subtree_prefetch_path(s, i), &n) || n.pzxid > s->zxid) return false;
        bytes += node_bytes(&n);
        if (bytes > s->bytes + TX_HELD_BYTES_MAX) return false; /* a metered read decides */
        if (found != NULL) buf_put(found, &n, sizeof n);
    }
    if (t->work != NULL) *t->work += s->nodes;
    return true;
}

static bool can_prefetch(struct tx *t, struct bytes top, enum subtree_prefetch_kind kind)
{
    struct node n;

    /* A subtree that this transaction has created is in memory already. */
    return subtree_prefetches_can_help(t->prefetches, top, kind) &&
           node_read_head(t->prefetches->view, top, &n) && n.children > 0;
}

/* For a subtree that is too large for a short walk: requests a prefetch, or else fills `s` at once.
 * If `s` is not done then, only a long walk helps. The list passes the keys of deleted directories,
 * and unlike a walk, it would pause at the same ones in every attempt. */
static int list_subtree(struct tx *t, struct subtree_prefetch *s)
{
    enum { PIECE_NODES = 8 };
    const struct bytes top = buf_bytes(&s->top);
    struct kv_pausable pausable;
    bool is_paused = false;
    struct kv_view *v = kv_pausable_init(&pausable, &t->over.view, 0, &is_paused);
    uint64_t nodes = 0;
    int err = 0;

    if (can_prefetch(t, top, s->kind))
        return subtree_prefetches_request(t->prefetches, top, s->kind, t->zxid - 1);
    pausable.slow_until_us = kv_slow_seeks_us(v) + TX_SLOW_SEEKS_US_MAX / 3;
    while (err == 0 && !s->done) {
        nodes += subtree_prefetch_run(s, v, PIECE_NODES);
        err = tx_gives_way(t) ? ERR_PENDING
                              : tx_check_cost(t, nodes * COST_OF_WALKED_NODE + s->skipped_cost);
        if (err == 0) err = check_time(t, nodes);
    }
    s->done = s->done && !is_paused;
    if (t->work != NULL) *t->work += nodes;
    t->cost += nodes * COST_OF_WALKED_NODE;
    if (!is_paused) tx_charge(t, s->skipped_cost); /* or else the walk pays for them */
    return err;
}

/* -- Delete --------------------------------------------------------------------------- */

/* A partial delete may end before it reaches the node's parent. */
static int ask_to_delete(struct tx *t, struct bytes path, bool is_partial, struct estimate *e)
{
    struct node n;
    int err = tx_ask(t, PERMISSION_DELETE, path);

    if (err != 0) return err;
    CHECK(node_find(&t->over.view, path, &n));
    /* ZooKeeper's `deleteall` lists each node before it deletes the children. */
    err = tx_ask_acl(t, ACL_READ, path, &n);
    if (err == 0 && n.children > 0) err = tx_ask_acl(t, ACL_DELETE, path, &n);
    if (err == 0 && is_partial) err = tx_ask_parent_acl(t, path);
    if (err != 0) return err;
    e->cost += cost_of_load(&n);
    if (node_has_history(path, &n)) e->data_bytes += n.data.len;
    if (e->data_bytes > DELETED_BYTES_MAX) {
        tx_why(t, "the subtree must be deleted in smaller parts: it has more than %u bytes of data",
               DELETED_BYTES_MAX);
        return ERR_TOO_LARGE;
    }
    if (node_linger_ms(n.life, n.life_ms) > 0 && n.owner != t->session) e->cost += COST_OF_LOCK_DELAY;
    estimate_parent(t, e, path);
    e->cost += tx_estimate_quotas(t, path) + cost_of_depth(path);
    return t->who == NULL ? 0 : tx_ask_owner(t, path, &n);
}

static void delete_one(struct tx *t, struct bytes path)
{
    struct node n;

    CHECK(node_find(&t->over.view, path, &n));
    /* A record of a lock delay here could lie in the very subtree that is being deleted. */
    if (path_is_reserved(path)) tx_append_delete(t, path);
    else tx_remove(t, path, &n);
    t->subtree_ops++;
}

/* Paths, leaves first, until there is no room for more, or `work_max` is done. */
static int gather_up(struct tx *t, struct bytes top, uint64_t work_max, bool partly,
                     struct buf *paths, struct tx_deleted *deleted)
{
    struct estimate e = { 0 };
    struct tree_walk w;
    const bool gives_way = !partly && !can_prefetch(t, top, SUBTREE_PREFETCH_DELETE);
    uint64_t bytes = 0;
    int err = 0;

    tree_walk_init(&w, tx_seek_view(t), top, BYTES_LIT(""));
    while (err == 0 && !deleted->more && tree_walk_up(&w)) {
        const bool step_is_full = partly && (e.cost >= TX_STEP_COST_MAX || e.data_bytes >= DELETED_BYTES_MAX / 16 ||
                                             (t->partly_max > 0 && deleted->nodes == t->partly_max));

        err = ask_to_delete(t, buf_bytes(&w.path), partly, &e);
        if (gives_way && tx_gives_way(t)) err = ERR_PENDING;
        bytes += w.path.len + OP_HEAD_BYTES_MAX;
        deleted->more = deleted->nodes == ops_left(t) || bytes > bytes_left(t) ||
                        (tree_walk_work(&w) > work_max && deleted->nodes > 0) || step_is_full;
        if (deleted->more) break;
        /* However slow the way to the first leaf was, a partial delete must make progress. */
        if (partly && deleted->nodes == 0 && t->ops.len == 0)
            t->seeks_before_us = kv_slow_seeks_us(w.view);
        if (err == 0) err = tx_check_cost(t, e.cost);
        if (err == 0 && !partly) err = check_time(t, deleted->nodes);
        deleted->nodes++;
        buf_put_bytes(paths, buf_bytes(&w.path));
    }
    deleted->more |= w.is_too_deep;
    buf_fini(&e.parent);
    return walk_end(t, &w, err);
}

static void delete_gathered(struct tx *t, struct bytes paths)
{
    struct reader r = reader_of(paths);

    while (reader_left(&r) > 0) delete_one(t, read_bytes(&r, LONG_PATH_BYTES_MAX));
}

/* The first leaf is too deep for one walk. A prefetch finds it, and the walk begins just above. */
static int gather_deep(struct tx *t, struct bytes top, struct buf *paths,
                       struct tx_deleted *deleted)
{
    enum { LEVELS = 6 }; /* of the largest nodes stay below WALK_DESCENT_BYTES_MAX */
    const struct subtree_prefetch *s = subtree_prefetch_for(t, top, SUBTREE_PREFETCH_LEAF);
    const uint64_t work_max = STEP_NODES_MAX + 2 * WALK_DESCENT_BYTES_MAX / WALK_WORK_BYTES;
    struct node n;

    if (s == NULL) {
        return subtree_prefetches_request(t->prefetches, top, SUBTREE_PREFETCH_LEAF, t->zxid - 1);
    }
    struct bytes from = buf_bytes(&s->at);

    for (int levels = 0; from.len > top.len && levels < LEVELS; from = path_parent(from)) {
        levels += node_read_head(&t->over.view, from, &n);
    }
    deleted->more = false;
    const int err = gather_up(t, from, work_max, true, paths, deleted);

    deleted->more |= from.len > top.len;
    return err;
}

static int delete_partly(struct tx *t, struct bytes path, struct tx_deleted *deleted)
{
    struct buf paths = { 0 };
    int err = gather_up(t, path, STEP_NODES_MAX, true, &paths, deleted);

    if (err == 0 && deleted->nodes == 0 && t->prefetches != NULL) {
        err = gather_deep(t, path, &paths, deleted);
    }
    if (err == 0) delete_gathered(t, buf_bytes(&paths));
    buf_fini(&paths);
    if (err != 0) return err;
    return deleted->nodes > 0 ? 0 : too_large(t, "the subtree is too large");
}

/* Parents come first in the list. */
static int delete_listed(struct tx *t, const struct subtree_prefetch *s, struct tx_deleted *deleted)
{
    const uint64_t bytes = s->paths.len + s->nodes * OP_HEAD_BYTES_MAX;
    struct estimate e = { 0 };
    int err = 0;

    if (s->bytes > TX_LOADED_BYTES_MAX) return tx_check_cost(t, TX_COST_MAX + 1);
    if (s->too_large || s->nodes > ops_left(t) || bytes > bytes_left(t)) {
        return too_large(t, "the subtree must be deleted in smaller parts");
    }
    for (uint64_t i = 0; i < s->nodes && err == 0; i++) {
        err = ask_to_delete(t, subtree_prefetch_path(s, i), false, &e);
        if (err == 0) err = tx_check_cost(t, e.cost);
        if (err == 0) err = check_time(t, i);
    }
    buf_fini(&e.parent);
    if (err != 0) return err;
    for (uint64_t i = s->nodes; i > 0; i--) delete_one(t, subtree_prefetch_path(s, i - 1));
    deleted->nodes = s->nodes;
    return 0;
}

/* Deletes nothing if it sets `deleted->more`. */
static int delete_walked(struct tx *t, struct bytes path, uint64_t work_max,
                         struct tx_deleted *deleted)
{
    struct buf paths = { 0 };
    const int err = gather_up(t, path, work_max, false, &paths, deleted);

    if (err == 0 && !deleted->more) delete_gathered(t, buf_bytes(&paths));
    else *deleted = (struct tx_deleted){ .more = err == 0 };
    buf_fini(&paths);
    return err;
}

static int delete_large(struct tx *t, struct bytes path, struct tx_deleted *deleted)
{
    struct subtree_prefetch own;

    deleted->more = false;
    subtree_prefetch_init(&own, path, SUBTREE_PREFETCH_DELETE, UINT64_MAX);
    int err = list_subtree(t, &own);

    if (err == 0)
        err = own.done ? delete_listed(t, &own, deleted) : delete_walked(t, path, UINT64_MAX, deleted);
    subtree_prefetch_fini(&own);
    return deleted->more ? too_large(t, "the subtree must be deleted in smaller parts") : err;
}

static int delete_whole(struct tx *t, struct bytes path, struct tx_deleted *deleted)
{
    const struct subtree_prefetch *s = subtree_prefetch_for(t, path, SUBTREE_PREFETCH_DELETE);

    if (s != NULL && (s->too_large || subtree_prefetch_holds(t, s, NULL)))
        return delete_listed(t, s, deleted);
    const int err = delete_walked(t, path, STEP_NODES_MAX, deleted);

    return deleted->more ? delete_large(t, path, deleted) : err;
}

int tx_delete_tree(struct tx *t, struct bytes path, bool partly, struct tx_deleted *deleted)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_DELETE, path);

    *deleted = (struct tx_deleted){ 0 };
    if (err == 0) err = tx_check_not_root(t, path);
    if (err == 0 && !tx_find(t, path, &n)) err = ERR_NO_NODE;
    if (err == 0) err = tx_ask_acl(t, ACL_READ, path, &n);
    if (err == 0) err = tx_ask_parent_acl(t, path);
    if (err != 0) return err;
    return partly ? delete_partly(t, path, deleted) : delete_whole(t, path, deleted);
}

/* -- Copy ----------------------------------------------------------------------------- */

struct subtree_copy {
    struct tx *t;
    struct bytes from, to;
    const struct subtree_prefetch *prefetch; /* whose list holds; or NULL, and a walk finds the nodes */
    uint64_t work_max; /* of a walk */
    bool is_large;     /* the walk has exceeded it */
    struct buf found;    /* what its nodes hold, as struct node: each is read once */
    struct bytes source; /* path of the node at hand; borrowed */
    struct buf path;     /* ... where it goes */
    struct buf counters; /* path and sequence counter of each copy whose source has one */
    uint64_t nodes, bytes, data, acl_bytes;
    struct estimate estimate;
    struct kv_overlay quotas; /* as they would be after the copy */
    struct buf measured; /* the source path and the struct node of each node to copy */
};

static void put_target(struct subtree_copy *c, struct bytes path)
{
    const bool root = path_is_root(c->from);

    c->source = path;
    buf_clear(&c->path);
    buf_put_bytes_raw(&c->path, c->to);
    buf_put_bytes_raw(&c->path, bytes_of(path.ptr + (root ? 0 : c->from.len),
                                         path.len - (root ? 0 : c->from.len)));
}

typedef int (*copy_each_fn)(struct subtree_copy *c, const struct node *n);

/* Of the survey's list, as below: subtree_prefetch_holds() has read the nodes. */
static int copy_each_listed(struct subtree_copy *c, copy_each_fn each)
{
    int err = 0;

    for (uint64_t i = 0; i < c->prefetch->nodes && err == 0; i++) {
        const struct bytes path = subtree_prefetch_path(c->prefetch, i);
        struct node n;

        memcpy(&n, c->found.ptr + i * sizeof n, sizeof n);
        put_target(c, path);
        err = tx_gives_way(c->t) ? ERR_PENDING : each(c, &n);
    }
    return err;
}

/* Calls `each` for all nodes that are to be copied, parents first, with c->path set. */
static int copy_each(struct subtree_copy *c, copy_each_fn each)
{
    struct tree_walk w;
    struct node n;
    int err = 0;

    if (c->prefetch != NULL) return copy_each_listed(c, each);
    const bool gives_way = !can_prefetch(c->t, c->from, SUBTREE_PREFETCH_COPY);

    tree_walk_init(&w, tx_seek_view(c->t), c->from, BYTES_LIT(""));
    while (err == 0 && tree_walk_down(&w, true, &n)) {
        c->is_large = tree_walk_work(&w) > c->work_max;
        if (c->is_large || (gives_way && tx_gives_way(c->t))) err = ERR_PENDING;
        if (n.owner != 0) tx_charge(c->t, cost_of_skip(buf_bytes(&w.path), &n));
        if (err == 0) err = tx_check_cost(c->t, w.nodes * COST_OF_WALKED_NODE);
        if (err != 0 || n.owner != 0) continue;
        put_target(c, buf_bytes(&w.path));
        err = each(c, &n);
    }
    return walk_end(c->t, &w, err);
}

/* The same for the nodes that copy_measure() has seen, without reading them again. */
static void copy_each_measured(struct subtree_copy *c,
                               void (*each)(struct subtree_copy *c, const struct node *n))
{
    for (struct reader r = reader_of(buf_bytes(&c->measured)); reader_left(&r) > 0;) {
        struct node n;

        put_target(c, read_bytes(&r, LONG_PATH_BYTES_MAX));
        memcpy(&n, read_bytes(&r, sizeof n).ptr, sizeof n);
        each(c, &n);
    }
}

static int measure_acl(struct subtree_copy *c, const struct node *n)
{
    const struct bytes list = n->acl;

    if (list.len == 0) return 0;
    /* An administrator of the copy could read the password hashes in its ACL. */
    if (acl_has_hashes(list) &&
        permission_holds(c->t->who, PERMISSION_ADMIN, buf_bytes(&c->path)) &&
        tx_ask(c->t, PERMISSION_ADMIN, c->source) != 0) {
        return ERR_NOT_PERMITTED;
    }
    c->acl_bytes += list.len;
    c->bytes += c->path.len + list.len + OP_HEAD_BYTES_MAX;
    return 0;
}

static int copy_measure(struct subtree_copy *c, const struct node *n)
{
    int err = tx_ask(c->t, PERMISSION_READ, c->source);

    if (err == 0) err = tx_ask_acl(c->t, ACL_READ, c->source, n);
    buf_put_bytes(&c->measured, c->source);
    buf_put_bytes(&c->measured, bytes_of(n, sizeof *n));
    c->nodes++;
    c->data += n->data.len;
    c->bytes += c->path.len + n->data.len + OP_HEAD_BYTES_MAX;
    /* For copy_counters(). Both of the node's ops together fit into OP_HEAD_BYTES_MAX. */
    if (n->created > 0) c->bytes += c->path.len;
    if (err == 0) err = measure_acl(c, n);
    if (c->path.len > PATH_BYTES_MAX) {
        tx_why(c->t, "the path of a copied node would be longer than %u bytes: choose a "
                     "shorter destination", PATH_BYTES_MAX);
        return ERR_TOO_LARGE;
    }
    if (c->nodes > ops_left(c->t) || c->bytes > bytes_left(c->t)) {
        return too_large(c->t, "the copy is too large");
    }
    estimate_parent(c->t, &c->estimate, c->nodes == 1 ? c->to : c->source);
    c->estimate.cost += tx_estimate_quotas(c->t, buf_bytes(&c->path)) + cost_of_depth(buf_bytes(&c->path));
    if (err == 0) err = tx_check_cost(c->t, c->estimate.cost);
    if (err == 0) err = check_time(c->t, c->nodes);
    if (err == 0) err = tx_ask(c->t, PERMISSION_CREATE, buf_bytes(&c->path));
    return err;
}

/* The new nodes are no part of the source. They are the user's, so none is transient. */
static void copy_node(struct subtree_copy *c, const struct node *n)
{
    const bool transient = node_is_transient(n);
    const struct node_acl acl = { .list = n->acl };

    tx_append(c->t, &(struct op){ .kind = OP_CREATE,
                                  .path = buf_bytes(&c->path),
                                  .data = n->data,
                                  .life = transient ? NODE_STAYS : n->life,
                                  .life_ms = transient ? 0 : n->life_ms });
    if (acl.list.len > 0) tx_append_acl(c->t, buf_bytes(&c->path), acl);
    c->t->subtree_ops++;
    if (n->created == 0) return;
    buf_put_bytes(&c->counters, buf_bytes(&c->path));
    buf_put_uint(&c->counters, n->created);
}

/* This comes last, because creating a child increments its parent's counter. */
static void copy_counters(struct subtree_copy *c)
{
    for (struct reader r = reader_of(buf_bytes(&c->counters)); reader_left(&r) > 0;) {
        const struct bytes path = read_bytes(&r, LONG_PATH_BYTES_MAX);

        tx_append_sequence(c->t, path, read_uint(&r));
    }
}

static void count_for_quotas(struct subtree_copy *c, const struct node *n)
{
    (void) quotas_account(&c->quotas, 0, buf_bytes(&c->path), 1, (int64_t) n->data.len);
}

static bool next_quota_below(const struct subtree_copy *c, struct buf *at)
{
    return c->t->tally.quotas > 0 && quota_next(&c->t->over.view, at) &&
           path_is_within(buf_bytes(at), c->to);
}

/* A quota may stand where there is no node yet: also below the top of the copy. */
static int check_quotas_below(struct subtree_copy *c)
{
    struct quota before, after;
    struct buf at = { 0 };
    int err = 0;

    kv_overlay_init(&c->quotas, &c->t->over.view, c->t->over.view.seed);
    buf_put_bytes_raw(&at, c->to);
    buf_put_u8(&at, '/');
    for (bool first = true; err == 0 && next_quota_below(c, &at); first = false) {
        if (first) copy_each_measured(c, count_for_quotas);
        CHECK(quota_read(&c->t->over.view, buf_bytes(&at), &before));
        CHECK(quota_read(&c->quotas.view, buf_bytes(&at), &after));
        tx_charge(c->t, COST_OF_HIDDEN_NODE); /* the seek */
        if (after.nodes > before.nodes) {
            err = tx_check_quotas(c->t, buf_bytes(&at), after.nodes - before.nodes,
                                  after.bytes - before.bytes);
        }
        if (err == 0) err = tx_check_cost(c->t, c->estimate.cost);
    }
    kv_overlay_fini(&c->quotas);
    buf_fini(&at);
    return err;
}

static int check_ends(struct tx *t, struct bytes from, struct bytes to)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_CREATE, to);

    if (err == 0) err = path_check(from);
    if (err == 0) err = tx_ask(t, PERMISSION_READ, from);
    if (err != 0) return err;
    if (path_is_within(to, from) || path_is_within(from, to)) {
        tx_why(t, "the source and the destination must not contain each other");
        return ERR_BAD_PATH;
    }
    if (!tx_find(t, from, &n)) return ERR_NO_NODE;
    if (n.owner != 0) return ERR_EPHEMERAL_PARENT;
    if (tx_find(t, to, &n)) return ERR_NODE_EXISTS;
    if (!tx_find_head(t, path_parent(to), &n)) return ERR_NO_NODE;
    return n.owner != 0 ? ERR_EPHEMERAL_PARENT : tx_ask_acl(t, ACL_CREATE, path_parent(to), &n);
}

/* Frees the buffers of `c`. */
static int copy_run(struct subtree_copy *c)
{
    int err = copy_each(c, copy_measure);

    if (err == 0) err = tx_check_quotas(c->t, c->to, c->nodes, c->data);
    /* That check knows neither the ACLs nor the paths below the top. */
    if (err == 0 && c->t->full && !tx_take_reserve(c->t, c->acl_bytes + c->nodes * tree_overhead_bytes(PATH_BYTES_MAX))) err = ERR_DISK_FULL;
    if (err == 0) err = check_quotas_below(c);
    if (err == 0) copy_each_measured(c, copy_node);
    if (err == 0) copy_counters(c);
    buf_fini(&c->path);
    buf_fini(&c->found);
    buf_fini(&c->measured);
    buf_fini(&c->counters);
    buf_fini(&c->estimate.parent);
    return err;
}

/* Walks the source if `s` is NULL or outdated. */
static int copy_with(struct subtree_copy *c, const struct subtree_prefetch *s, uint64_t work_max)
{
    *c = (struct subtree_copy){ .t = c->t, .from = c->from, .to = c->to, .work_max = work_max };
    if (s != NULL && s->too_large) return too_large(c->t, "the copy is too large");
    if (s != NULL && subtree_prefetch_holds(c->t, s, &c->found)) c->prefetch = s;
    return copy_run(c);
}

static int copy_large(struct subtree_copy *c)
{
    struct subtree_prefetch own;

    subtree_prefetch_init(&own, c->from, SUBTREE_PREFETCH_COPY, UINT64_MAX);
    int err = list_subtree(c->t, &own);

    if (err == 0) err = copy_with(c, own.done ? &own : NULL, UINT64_MAX);
    subtree_prefetch_fini(&own);
    return err;
}

int tx_copy(struct tx *t, struct bytes from, struct bytes to, uint64_t *nodes)
{
    struct subtree_copy c = { .t = t, .from = from, .to = to };
    struct node parent;
    int err = check_ends(t, from, to);

    if (err == 0) err = copy_with(&c, subtree_prefetch_for(t, from, SUBTREE_PREFETCH_COPY), STEP_NODES_MAX);
    if (c.is_large) err = copy_large(&c);
    *nodes = err == 0 ? c.nodes : 0;
    if (err == 0 && tx_find_head(t, path_parent(to), &parent)) tx_keep(t, path_parent(to), &parent);
    return err;
}
