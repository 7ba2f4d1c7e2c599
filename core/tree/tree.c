#include "core/tree/tree.h"

#include "core/base/check.h"
#include "core/base/level.h"
#include "core/tree/acl_access.h"
#include "core/kv/place.h"
#include "core/tree/node.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "core/tree/transient.h"
#include "core/tree/tx_meter.h"
#include "core/tree/walk.h"

enum { KEY_ROOM_BYTES = KV_ID_KEY_BYTES + NODE_KEY_BYTES_MAX }; /* of nodes and of owners */

/* One change being applied: where, when, and work space for its keys. Paths are bounded, so the
 * buffers never grow out of their rooms. */
struct change {
    struct kv_overlay *o;
    const struct tree_context *context;
    struct kv_place place; /* of the node that was read last */
    struct buf node_key;   /* of that place */
    bool has_data_cell;    /* that node */
    struct buf key;
    uint8_t rooms[2][KEY_ROOM_BYTES];
};

static void change_begin(struct change *c, struct kv_overlay *o, const struct tree_context *context)
{
    c->o = o;
    c->context = context;
    c->node_key = (struct buf){ .ptr = c->rooms[0], .cap = KEY_ROOM_BYTES };
    c->key = (struct buf){ .ptr = c->rooms[1], .cap = KEY_ROOM_BYTES };
}

static void change_end(const struct change *c)
{
    CHECK(c->node_key.cap == KEY_ROOM_BYTES && c->key.cap == KEY_ROOM_BYTES);
}

/* The node that the op rests on: resolving made sure that it is there. It may lack its data. */
static void need_node(struct change *c, struct bytes path, struct node *n)
{
    struct bytes cell;

    node_key(&c->node_key, path);
    CHECK(kv_get_place(c->o, buf_bytes(&c->node_key), &c->place, &cell));
    CHECK(node_decode(cell, n) == 0);
    c->has_data_cell = node_lacks_data(n);
}

static struct bytes data_key(struct change *c)
{
    return node_data_key(c->key.ptr, buf_bytes(&c->node_key));
}

/* Moves large data to its own cell. The node then lacks it. */
static void put_data_apart(struct change *c, struct node *n)
{
    struct kv_place place;

    if (n->data.len <= NODE_INLINE_BYTES_MAX || node_lacks_data(n) || c->context->level < LEVEL_0_5)
        return;
    kv_locate(c->o, data_key(c), &place);
    (c->has_data_cell ? kv_put_at : kv_put_new_at)(c->o, &place, (struct bytes){ 0 }, n->data,
                                                   c->context->zxid);
    n->data.ptr = NODE_DATA_APART;
}

static void delete_data_cell(struct change *c)
{
    if (c->has_data_cell) kv_delete(c->o, data_key(c), c->context->zxid);
}

/* Replaces the node that need_node() read last. */
static void put_node(struct change *c, struct node *n)
{
    uint8_t head[NODE_HEAD_BYTES_MAX];
    struct buf cell = { 0 };

    put_data_apart(c, n);
    if (node_lacks_data(n)) {
        kv_put_at(c->o, &c->place, node_encode_head(head, n), n->acl, c->context->zxid);
        return;
    }
    if (n->acl.len > 0 && n->acl.ptr + n->acl.len != n->data.ptr) {
        node_encode(&cell, n);
        kv_put_at(c->o, &c->place, (struct bytes){ 0 }, buf_bytes(&cell), c->context->zxid);
        buf_fini(&cell);
    } else {
        const struct bytes tail = n->acl.len > 0 ? bytes_of(n->acl.ptr, node_bytes(n)) : n->data;

        kv_put_at(c->o, &c->place, node_encode_head(head, n), tail, c->context->zxid);
    }
    delete_data_cell(c);
}

/* A new node has no ACL. */
static void put_new_node(struct change *c, struct bytes path, struct node *n)
{
    uint8_t head[NODE_HEAD_BYTES_MAX];

    node_key(&c->node_key, path);
    c->has_data_cell = false;
    put_data_apart(c, n);
    kv_locate(c->o, buf_bytes(&c->node_key), &c->place);
    const struct bytes tail = node_lacks_data(n) ? BYTES_LIT("") : n->data;

    kv_put_new_at(c->o, &c->place, node_encode_head(head, n), tail, c->context->zxid);
}

static void charge(struct change *c, uint64_t cost)
{
    if (c->context->cost != NULL) *c->context->cost += cost;
}

/* Large nodes that take turns push each other out of the processor's cache. */
static bool is_uncached(struct change *c, const struct node *n)
{
    enum { LARGE_BYTES = 16 << 10 };
    uint64_t *last = c->context->last_large;

    if (last == NULL || node_bytes(n) < LARGE_BYTES || *last == c->place.hash) return false;
    *last = c->place.hash;
    return true;
}

/* For a node whose data stays: the whole cell is stored and hashed again all the same. */
static void rewrite_node(struct change *c, struct node *n)
{
    charge(c, node_bytes(n) * (is_uncached(c, n) ? COST_OF_UNCACHED_BYTE : 1));
    put_node(c, n);
}

/* -- What expires --------------------------------------------------------------------- */

static void expiry_forget(struct change *c, struct bytes path, struct node *n)
{
    if (n->expires == 0) return;
    node_expiry_key(&c->key, n->expires, path);
    kv_delete(c->o, buf_bytes(&c->key), c->context->zxid);
    n->expires = 0;
}

static void expiry_set(struct change *c, struct bytes path, struct node *n, uint64_t expires)
{
    struct tree_tally *tally = c->context->tally;

    if (n->expires == expires) return;
    expiry_forget(c, path, n);
    n->expires = expires;
    node_expiry_key(&c->key, expires, path);
    /* T5: it is new, and so needs no tombstone if it is replaced before the next flush. */
    kv_put_new(c->o, buf_bytes(&c->key), BYTES_LIT(""), c->context->zxid);
    if (tally == NULL) return;
    tally->deadline_zxid = c->context->zxid;
    if (expires < tally->expires_first) tally->expires_first = expires;
}

/* A node was changed. Without children, a TTL begins anew and a transient node needs a check.
 * A grace period or a lease is not extended. */
static void expiry_begin(struct change *c, struct bytes path, struct node *n)
{
    if (n->children > 0) return;
    if (n->life == NODE_TTL) {
        expiry_set(c, path, n, c->context->clock_ms + n->life_ms);
    } else if (n->life == NODE_TRANSIENT && n->expires == 0) {
        expiry_set(c, path, n, n->used_ms + TRANSIENT_CHECK_MS);
    } else if (n->life == NODE_GRACE_CONTAINER && n->expires == 0 && n->created > 0) {
        expiry_set(c, path, n, c->context->clock_ms + CONTAINER_GRACE_MS);
    } else if (n->life == NODE_LEASED && n->expires == 0) {
        expiry_set(c, path, n, c->context->clock_ms + node_lease_ms(n->life, n->life_ms));
    }
}

/* -- What the tree adds up to --------------------------------------------------------- */

static void account(struct change *c, struct bytes path, int64_t nodes, int64_t bytes)
{
    struct tree_tally *tally = c->context->tally;

    if (tally == NULL) return;
    tally->nodes += (uint64_t) nodes; /* wraps as it should for what goes */
    tally->bytes += (uint64_t) bytes;
    tally->overhead_bytes += (uint64_t) nodes * tree_overhead_bytes(path.len);
    if (tally->quotas == 0) return;
    charge(c, cost_of_quotas(quotas_account(c->o, c->context->zxid, path, nodes, bytes), path));
}

/* -- Ops ------------------------------------------------------------------------------ */

/* Lets watches skip the ACL checks for most transactions. */
static bool note_private(struct change *c, struct bytes acl)
{
    if (acl.len == 0 || c->context->tally == NULL || !acl_is_private(acl)) return false;
    c->context->tally->private_zxid = c->context->zxid;
    return true;
}

static void note_prior(struct change *c, const struct op *op, const struct node *n)
{
    if (c->context->priors != NULL && n->owner == 0) priors_add(c->context->priors, &c->o->view, op, n);
}

static void parent_gains(struct change *c, struct bytes path)
{
    struct node parent;

    need_node(c, path, &parent);
    CHECK(parent.owner == 0); /* T2 */
    (void) note_private(c, parent.acl);
    parent.children++;
    parent.created++;
    parent.pzxid = c->context->zxid;
    if (parent.life != NODE_TRANSIENT) expiry_forget(c, path, &parent);
    rewrite_node(c, &parent);
}

/* A transient child was in use only until its own last use, so the directories of a path expire
 * together and not one grace period after another. */
static void parent_loses(struct change *c, struct bytes path, const struct node *child)
{
    const uint64_t used_ms = node_is_transient(child) ? child->used_ms : c->context->clock_ms;
    struct node parent;

    need_node(c, path, &parent);
    CHECK(parent.children > 0); /* T1 */
    (void) note_private(c, parent.acl);
    if (parent.life == NODE_TRANSIENT && used_ms > parent.used_ms) parent.used_ms = used_ms;
    parent.children--;
    if (parent.life == NODE_CONTAINER && parent.children == 0 && c->context->emptied != NULL) {
        buf_put_bytes(c->context->emptied, path);
    }
    parent.pzxid = c->context->zxid;
    expiry_begin(c, path, &parent);
    rewrite_node(c, &parent);
}

static void apply_create(struct change *c, const struct op *op)
{
    struct node n = { .czxid = c->context->zxid,
                      .mzxid = c->context->zxid,
                      .pzxid = c->context->zxid,
                      .ctime = c->context->time_ms,
                      .mtime = c->context->time_ms,
                      .owner = op->owner,
                      .life = op->life,
                      .life_ms = op->life_ms,
                      .data = op->data };

    /* That the path is free was seen when the op was resolved: to ask the whole state again
     * on every server would be the dearest part of a create. */
    parent_gains(c, path_parent(op->path));
    note_prior(c, op, &n);
    if (n.life == NODE_TRANSIENT) n.used_ms = c->context->clock_ms;
    expiry_begin(c, op->path, &n);
    put_new_node(c, op->path, &n);
    if (c->context->written != NULL) *c->context->written = n;
    account(c, op->path, 1, (int64_t) op->data.len);
    if (op->owner == 0) return;
    node_owner_key(&c->key, op->owner, op->path);
    kv_put_new(c->o, buf_bytes(&c->key), BYTES_LIT(""), c->context->zxid);
}

static void apply_set(struct change *c, const struct op *op)
{
    struct node n;

    need_node(c, op->path, &n);
    const int64_t grown = (int64_t) op->data.len - (int64_t) n.data.len;

    charge(c, cost_of_load(&n));
    (void) note_private(c, n.acl);
    note_prior(c, op, &n);
    n.version = node_version_after(n.version);
    n.mzxid = c->context->zxid;
    n.mtime = c->context->time_ms;
    n.data = op->data;
    expiry_begin(c, op->path, &n);
    put_node(c, &n);
    if (c->context->written != NULL) *c->context->written = n;
    account(c, op->path, 0, grown);
}

static void apply_acl(struct change *c, const struct op *op)
{
    struct node n;

    need_node(c, op->path, &n);
    charge(c, cost_of_load(&n)); /* the data moves, so this costs as much as replacing it */
    if ((note_private(c, n.acl) || note_private(c, op->acl.list)) && n.czxid != c->context->zxid)
        c->context->tally->acl_zxid = c->context->zxid;
    n.acl = op->acl.list;
    n.aversion = op->acl.version;
    note_prior(c, op, &n);
    put_node(c, &n);
}

static void apply_restore(struct change *c, const struct op *op)
{
    struct node n;

    need_node(c, op->path, &n);
    n.version = op->history.version;
    n.ctime = op->history.ctime;
    n.mtime = op->history.mtime;
    n.created = op->history.created > n.children ? op->history.created : n.children;
    if (n.life == NODE_GRACE_CONTAINER) {
        expiry_forget(c, op->path, &n);
        expiry_begin(c, op->path, &n);
    }
    rewrite_node(c, &n);
}

static void apply_touch(struct change *c, const struct op *op)
{
    struct node n;

    need_node(c, op->path, &n);
    if (op->sequence != 0) {
        if (op->sequence > n.created) n.created = op->sequence;
        if (n.life == NODE_GRACE_CONTAINER) expiry_begin(c, op->path, &n);
        rewrite_node(c, &n);
        return;
    }
    if (node_is_transient(&n)) expiry_forget(c, op->path, &n);
    else n.mtime = c->context->time_ms;
    if (n.life == NODE_LEASED) expiry_forget(c, op->path, &n);
    if (op->keeps) {
        n.life = NODE_STAYS;
        n.used_ms = 0;
    }
    expiry_begin(c, op->path, &n);
    rewrite_node(c, &n);
}

static void apply_delete(struct change *c, const struct op *op)
{
    struct change of_parent; /* so that `c` keeps the node's place */
    struct node n;

    need_node(c, op->path, &n);
    CHECK(n.children == 0); /* T3 */
    charge(c, cost_of_load(&n));
    if (note_private(c, n.acl)) c->context->tally->private_deleted_zxid = c->context->zxid;
    note_prior(c, op, &n);
    if (c->context->deletions != NULL) deletions_add(c->context->deletions, op->path, &n);
    account(c, op->path, -1, -(int64_t) n.data.len);
    expiry_forget(c, op->path, &n);
    change_begin(&of_parent, c->o, c->context);
    parent_loses(&of_parent, path_parent(op->path), &n);
    change_end(&of_parent);
    kv_delete_at(c->o, &c->place, c->context->zxid);
    delete_data_cell(c);
    if (n.owner == 0) return;
    if (c->context->deleted != NULL) {
        const struct deleted_ephemeral node = { n.owner, n.czxid, op->path };

        buf_put(c->context->deleted, &node, sizeof node);
    }
    node_owner_key(&c->key, n.owner, op->path);
    kv_delete(c->o, buf_bytes(&c->key), c->context->zxid);
}

/* Lets those who cache parts of the tree see at a glance that they are still current. */
static void note_change(struct tree_tally *tally, struct bytes path, uint64_t zxid)
{
    if (!path_is_reserved(path) && !path_is_within(path, BYTES_LIT("/zookeeper"))) return;
    tally->internal_zxid = zxid;
    if (path_is_within(path, BYTES_LIT(TREE_ACCESS))) tally->access_zxid = zxid;
}

void tree_apply(struct kv_overlay *o, const struct tree_context *c, const struct op *op)
{
    struct change change;

    change_begin(&change, o, c);
    if (c->tally != NULL) note_change(c->tally, op->path, c->zxid);
    CHECK(op_is_of_tree(op->kind)); /* session_apply() and roster_apply() have the others */
    charge(&change, cost_of_depth(op->path));
    switch (op->kind) {
    case OP_CREATE:
        apply_create(&change, op);
        break;
    case OP_SET:
        apply_set(&change, op);
        break;
    case OP_DELETE:
        apply_delete(&change, op);
        break;
    case OP_TOUCH:
        (op->sets_acl ? apply_acl : op->restores ? apply_restore : apply_touch)(&change, op);
        break;
    case OP_QUOTA:
        quota_apply(o, c, op);
        break;
    case OP_SESSION_OPEN:
    case OP_SESSION_CLOSE:
    case OP_SESSION_ACK:
    case OP_SESSION_END:
    case OP_MEMBERS:
    case OP_LEVEL:
        break;
    }
    change_end(&change);
}

void tree_found(struct kv_overlay *o)
{
    struct buf key = { 0 }, cell = { 0 };
    struct node root = { .data = BYTES_LIT("") };
    bool taken = node_read(&o->view, BYTES_LIT("/"), &root);

    CHECK(!taken);
    node_key(&key, BYTES_LIT("/"));
    node_encode(&cell, &root);
    kv_put(o, buf_bytes(&key), buf_bytes(&cell), 0);
    buf_fini(&key);
    buf_fini(&cell);
}

/* -- Checking ------------------------------------------------------------------------- */

static uint64_t children_count(struct kv_view *v, struct bytes path)
{
    struct buf name = { 0 };
    uint64_t count = 0;

    while (node_child_next(v, path, buf_bytes(&name), KV_FORWARD, &name)) count++;
    buf_fini(&name);
    return count;
}

static void check_owner(struct kv_view *v, struct bytes path, uint64_t owner)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct buf key = { 0 };
    struct bytes value;

    node_owner_key(&key, owner, path);
    CHECK(kv_get(v, buf_bytes(&key), &value));             /* T2 */
    CHECK(kv_get(v, kv_id_key(room, 's', owner), &value)); /* T2 */
    buf_fini(&key);
}

static void check_expiry(struct kv_view *v, struct bytes path, const struct node *n)
{
    const bool expires_empty =
        n->life == NODE_TTL || n->life == NODE_LEASED ||
        (n->life == NODE_GRACE_CONTAINER && n->created > 0);
    struct buf key = { 0 };
    struct bytes value;

    if (n->life == NODE_TRANSIENT) CHECK(n->expires != 0 || n->children > 0); /* T5 */
    else CHECK((n->expires != 0) == (expires_empty && n->children == 0)); /* T5 */
    if (n->expires == 0) return;
    node_expiry_key(&key, n->expires, path);
    CHECK(kv_get(v, buf_bytes(&key), &value)); /* T5 */
    buf_fini(&key);
}

static void check_node(struct kv_view *v, struct bytes path)
{
    struct node n, parent;

    CHECK(node_read(v, path, &n));
    CHECK(n.children == children_count(v, path)); /* T1 */
    CHECK(n.children <= n.created);
    CHECK(n.version != -1);
    CHECK(n.czxid <= n.mzxid); /* T4 */
    CHECK(n.czxid <= n.pzxid);
    if (!path_is_root(path)) {
        CHECK(node_read(v, path_parent(path), &parent)); /* T3 */
        CHECK(parent.owner == 0);                        /* T2 */
        CHECK(parent.pzxid >= n.czxid);
    }
    if (n.owner != 0) check_owner(v, path, n.owner);
    check_expiry(v, path, &n);
}

/* The node that an 'e' cell names is there and has that owner. */
static void check_owned(struct kv_view *v, struct bytes key)
{
    struct node n;

    CHECK(node_read(v, node_owner_key_path(key), &n));
    CHECK(n.owner == get_u64_be(key.ptr + 1));
}

static void check_expiring(struct kv_view *v, struct bytes key)
{
    struct node n;

    CHECK(node_read(v, node_expiry_key_path(key), &n));
    CHECK(n.expires == get_u64_be(key.ptr + 1)); /* T5 */
}

static void check_data(struct kv_view *v, struct bytes key, struct buf *path)
{
    struct node n;

    node_key_path(path, key);
    CHECK(node_read_head(v, buf_bytes(path), &n) && node_lacks_data(&n)); /* T7 */
}

struct tree_tally tree_tally_count(struct kv_view *v)
{
    struct tree_tally tally = { 0 };
    struct buf key = { 0 };

    tree_count(v, BYTES_LIT("/"), UINT64_MAX, &tally.nodes, &tally.bytes);
    while (kv_next(v, BYTES_LIT("q"), &key)) tally.quotas++;
    return tally;
}

void tree_check(struct kv_view *v)
{
    struct buf key = { 0 }, path = { 0 };

    while (kv_next(v, BYTES_LIT("n"), &key)) {
        node_key_path(&path, buf_bytes(&key));
        check_node(v, buf_bytes(&path));
    }
    while (kv_next(v, BYTES_LIT("o"), &key)) check_data(v, buf_bytes(&key), &path);
    while (kv_next(v, BYTES_LIT("e"), &key)) check_owned(v, buf_bytes(&key));
    while (kv_next(v, BYTES_LIT("t"), &key)) check_expiring(v, buf_bytes(&key));
    quotas_check(v);
    buf_fini(&path);
}
