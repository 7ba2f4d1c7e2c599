#include "core/tree/tx.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/level.h"
#include "core/base/limits.h"
#include "core/tree/creators.h"
#include "core/tree/grant_record.h"
#include "core/tree/lock_delay.h"
#include "core/tree/node_lease.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "core/tree/transient.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"
#include "core/tree/tx_versions.h"

enum { REMEMBER_MIN = 24 }; /* changes from which on a table of gaps costs less */

void tx_init(struct tx *t, struct kv_view *below, uint64_t seed)
{
    *t = (struct tx){ 0 };
    kv_overlay_init(&t->over, below, seed);
    t->over.keeps_runs = true;
    t->loaded_before = kv_loaded_bytes(&t->over.view);
    t->waited_before_us = kv_waited_us(&t->over.view);
    t->seeks_before_us = kv_slow_seeks_us(&t->over.view);
}

void tx_fini(struct tx *t)
{
    kv_overlay_fini(&t->over);
    buf_fini(&t->ops);
    buf_fini(&t->reads);
    buf_fini(&t->emptied);
    buf_fini(&t->why);
    buf_fini(&t->acl_denial);
    buf_fini(&t->judged);
    buf_fini(&t->unasked);
    buf_fini(&t->authors);
}

void tx_reset(struct tx *t)
{
    kv_overlay_clear(&t->over);
    buf_clear(&t->ops);
    buf_clear(&t->reads);
    buf_clear(&t->emptied);
    buf_clear(&t->why);
    buf_clear(&t->acl_denial);
    buf_clear(&t->judged);
    buf_clear(&t->unasked);
    buf_clear(&t->authors);
    t->overdraft = OVERDRAFT_NONE;
    t->ops_count = t->ops_max = t->subtree_ops = t->cleanup_ops = t->level = 0;
    t->partly_max = 0;
    t->last_large = t->held_around = 0;
    t->cleanup_us = 0;
    t->zxid = t->session = t->clock_ms = t->clock_lag_ms = t->cost = 0;
    t->time_ms = 0;
    t->tally = (struct tree_tally){ 0 };
    t->limits = (struct tx_limits){ 0 };
    t->full = t->flush_is_behind = t->resumes_cleanup = false;
    t->rewritten_bytes = t->reserve_bytes = 0;
    t->loaded_before = kv_loaded_bytes(&t->over.view);
    t->waited_before_us = kv_waited_us(&t->over.view);
    t->seeks_before_us = kv_slow_seeks_us(&t->over.view);
    t->over.marks_passed = 0;
    t->work = NULL;
    t->prefetches = NULL;
    t->io_budget = NULL;
    t->who = NULL;
    t->acls = (struct tx_acl_mode){ 0 };
    t->by = 0;
    t->reserved_allowed = t->long_paths = t->read_only = t->track_reads = false;
}

bool tx_is_put_off(const struct tx *t)
{
    return (t->prefetches != NULL && t->prefetches->wanted) ||
           (t->io_budget != NULL && t->io_budget->gave_way);
}

bool tx_gives_way(struct tx *t)
{
    struct io_budget *p = t->io_budget;

    if (p != NULL && io_budget_is_exhausted(p)) p->gave_way = true;
    return tx_is_put_off(t);
}

/* -- Reading -------------------------------------------------------------------------- */

static void note_read(struct tx *t, struct bytes path)
{
    if (t->track_reads && path.len <= LONG_PATH_BYTES_MAX) buf_put_bytes(&t->reads, path);
}

bool tx_read(struct tx *t, struct bytes path, struct node *n)
{
    const enum version_access access = tx_version_access(t, path);

    note_read(t, path);
    if (access == VERSION_BY_RULES && !permission_check(t->who, PERMISSION_READ, path)) return false;
    if (access == VERSION_IS_WITHHELD || !node_read(&t->over.view, path, n)) return false;
    if (tx_ask_acl(t, ACL_READ, path, n) == 0) return true;
    *n = (struct node){ 0 };
    return false;
}

bool tx_find(struct tx *t, struct bytes path, struct node *n)
{
    note_read(t, path);
    return node_find(&t->over.view, path, n);
}

bool tx_find_head(struct tx *t, struct bytes path, struct node *n)
{
    note_read(t, path);
    return node_read_head(&t->over.view, path, n);
}

/* The denial names the child only if no rule hides its siblings as well. */
static bool deny_hidden(struct tx *t, struct bytes path)
{
    struct buf any = { 0 };

    path_join(&any, path_parent(path), BYTES_LIT("*"));
    const bool passes = permission_check(t->who, PERMISSION_READ, buf_bytes(&any)) &&
                        permission_check(t->who, PERMISSION_READ, path);

    buf_fini(&any);
    return passes;
}

/* A read cannot return an error. So once the meter is spent, the next hidden child counts as a
 * denied read, which fails the transaction. */
static bool may_pass_over(struct tx *t, struct bytes path, uint64_t seek_us)
{
    enum { LARGE_SEEK_US = 100 };
    struct node n;

    /* A seek loads the node that it finds. Time only says when to look at its size. */
    if (seek_us >= LARGE_SEEK_US && node_find(&t->over.view, path, &n)) tx_charge(t, 2 * cost_of_load(&n));
    tx_charge(t, COST_OF_HIDDEN_NODE);
    return t->cost <= TX_COST_MAX || deny_hidden(t, path);
}

bool tx_sibling_next(struct tx *t, struct bytes parent, struct bytes name,
                     enum kv_direction direction, struct buf *out)
{
    uint8_t room[NODE_KEY_BYTES_MAX];
    struct buf path = { .ptr = room, .cap = sizeof room };

    for (;; name = buf_bytes(out)) {
        const uint64_t began_us = kv_took_us(&t->over.view);

        if (!node_child_next(tx_seek_view(t), parent, name, direction, out)) return false;
        if (t->who == NULL || t->who->only_notes) return true;
        const uint64_t seek_us = kv_took_us(&t->over.view) - began_us;

        if (parent.len + 1 + out->len > sizeof room) return false; /* no node has such a path */
        path_join(&path, parent, buf_bytes(out));
        if (!t->who->hides(t->who, buf_bytes(&path)) &&
            tx_version_access(t, buf_bytes(&path)) != VERSION_IS_WITHHELD)
            return true;
        if (!may_pass_over(t, buf_bytes(&path), seek_us)) return false;
    }
}

bool tx_child_next(struct tx *t, struct bytes parent, struct bytes name,
                   enum kv_direction direction, struct buf *out)
{
    struct node n;

    note_read(t, parent);
    if (!permission_check(t->who, PERMISSION_READ, parent)) return false;
    /* Lines that recipes look into are mostly empty, which their node tells. It is at hand,
     * where a seek past all that is on disk costs ten times as much. */
    if (!node_read_head(&t->over.view, parent, &n)) return false;
    if (tx_ask_acl(t, ACL_READ, parent, &n) != 0 || n.children == 0) return false;
    /* Who takes the first child again and again passes all that it took before. */
    if (t->over.count >= REMEMBER_MIN) kv_overlay_remember(&t->over);
    return tx_sibling_next(t, parent, name, direction, out);
}

bool tx_owned_next(struct tx *t, uint64_t session, struct bytes top, struct bytes after,
                   struct buf *out)
{
    struct buf prefix = { 0 }, from = { 0 }, key = { 0 };
    bool found;

    if (top.len > 0) {
        note_read(t, top);
        if (!permission_check(t->who, PERMISSION_READ, top)) return false;
    } else {
        top = BYTES_LIT("/"); /* anywhere: the caller checks each node */
    }
    node_owner_key(&prefix, session, top);
    if (!path_is_root(top)) buf_put_u8(&prefix, '/');
    node_owner_key(&from, session, after);
    if (after.len <= top.len) {
        buf_clear(&from);
        buf_put_bytes_raw(&from, buf_bytes(&prefix));
    }
    found = path_is_within(after.len == 0 ? top : after, top) &&
            kv_seek(tx_seek_view(t), buf_bytes(&prefix), buf_bytes(&from), KV_FORWARD, &key);
    buf_clear(out);
    if (found) buf_put_bytes_raw(out, node_owner_key_path(buf_bytes(&key)));
    buf_fini(&prefix);
    buf_fini(&from);
    buf_fini(&key);
    return found;
}

/* -- What every change must respect --------------------------------------------------- */

void tx_append_session(struct tx *t, const struct op *op)
{
    CHECK(!t->read_only); /* X3 */
    op_encode(&t->ops, op);
    t->ops_count++;
}

static void append(struct tx *t, const struct op *op, struct buf *emptied)
{
    const size_t held = t->held_around + t->over.bytes;
    uint64_t cost = 0;
    const struct tree_context c = { .zxid = t->zxid,
                                    .time_ms = t->time_ms,
                                    .clock_ms = t->clock_ms,
                                    .tally = &t->tally,
                                    .level = t->level,
                                    .emptied = emptied,
                                    .cost = &cost,
                                    .written = &t->written,
                                    .last_large =
                                        held > TX_CACHED_BYTES_MAX ? &t->last_large : NULL };

    /* The log first: the op may borrow from a cell that its effect replaces. */
    tx_append_session(t, op);
    tree_apply(&t->over, &c, op);
    if (cost > 0) tx_charge(t, cost);
}

void tx_append(struct tx *t, const struct op *op)
{
    append(t, op, NULL);
}

/* Appends the create or set that the caller has asked for. */
static void append_write(struct tx *t, const struct op *op)
{
    tx_append(t, op);
    t->written_ops_len = t->ops.len;
}

bool tx_find_written(struct tx *t, struct bytes path, struct node *n)
{
    if (t->written_ops_len != t->ops.len) return node_read_head(&t->over.view, path, n);
    *n = t->written;
    return true;
}

void tx_append_uncounted(struct tx *t, const struct op *op)
{
    tx_append(t, op);
    t->ops_count--;
}

bool tx_ensure_directory(struct tx *t, struct bytes path, enum node_life life)
{
    struct node n;

    if (node_find(&t->over.view, path, &n)) return n.owner == 0;
    tx_append_uncounted(t, &(struct op){ .kind = OP_CREATE, .path = path, .life = life });
    return true;
}

void tx_why(struct tx *t, const char *format, ...)
{
    va_list args;
    char text[256];

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    buf_clear(&t->why);
    buf_put_bytes_raw(&t->why, bytes_str(text));
}

int tx_check_room(struct tx *t, uint64_t count, uint64_t bytes)
{
    uint32_t ops_max = t->ops_max == 0 ? MULTI_OPS_MAX : t->ops_max;

    if (t->ops_count - t->subtree_ops + count > ops_max) {
        tx_why(t, "a transaction is limited to %u operations", ops_max);
        return ERR_TOO_LARGE;
    }
    if (t->ops.len + bytes + count * OP_HEAD_BYTES_MAX > TX_BYTES_MAX) {
        tx_why(t, "a transaction is limited to %u bytes", TX_BYTES_MAX);
        return ERR_TOO_LARGE;
    }
    return tx_check_cost(t, 0);
}

static int check_path(const struct tx *t, struct bytes path)
{
    return t->long_paths ? path_check_long(path) : path_check(path);
}

int tx_check_writable(struct tx *t, enum permission right, struct bytes path)
{
    buf_clear(&t->why);
    int err = t->read_only ? ERR_READ_ONLY : check_path(t, path);

    if (err == 0 && path_is_reserved(path) && !t->reserved_allowed) err = ERR_RESERVED;
    return err != 0 ? err : tx_ask(t, right, path);
}

int tx_check_not_root(struct tx *t, struct bytes path)
{
    if (!path_is_root(path)) return 0;
    tx_why(t, "the root cannot be deleted");
    return ERR_BAD_PATH;
}

/* -- Create --------------------------------------------------------------------------- */

/* The path to create, into `created`: with TX_SEQUENTIAL, the parent's number behind it.
 * The number is part of the name, so "/queue/" is a legal path to number. */
static int resolve_name(struct tx *t, struct bytes path, unsigned flags,
                        struct buf *created)
{
    struct node parent = { 0 };
    int err;

    buf_clear(created);
    if (path.len > (t->long_paths ? LONG_PATH_BYTES_MAX : PATH_BYTES_MAX)) return ERR_TOO_LARGE;
    buf_put_bytes_raw(created, path);
    if ((flags & TX_SEQUENTIAL) == 0) return tx_check_writable(t, PERMISSION_CREATE, path);

    buf_put_u8(created, '0');
    err = check_path(t, buf_bytes(created));
    if (err != 0) return err;
    buf_put_bytes_raw(created, BYTES_LIT("000000000"));
    /* A denial names the path, and must not reveal the parent's counter. */
    if (!permission_holds(t->who, PERMISSION_CREATE, buf_bytes(created)))
        err = tx_check_writable(t, PERMISSION_CREATE, buf_bytes(created));
    if (err != 0) return err;
    MAYBE(tx_find_head(t, path_parent(buf_bytes(created)), &parent)); /* else the first number */
    created->len = path.len;
    sequence_put(created, parent.created);
    err = tx_check_writable(t, PERMISSION_CREATE, buf_bytes(created));
    if (err != 0 || parent.created <= SEQUENCE_RAISE_MAX) return err;
    return tx_check_sorts_last(t, buf_bytes(created), created->len - path.len);
}

/* A session whose end has begun has a timeout of 0, after the version byte (core/session/session.h). */
static bool session_is_alive(struct tx *t, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes value;

    if (id == 0 || !kv_get(&t->over.view, kv_id_key(room, 's', id), &value)) return false;
    struct reader cell = reader_of(value);

    (void) read_u8(&cell);
    return read_u64(&cell) != 0;
}

/* What is missing above a new node. */
struct missing {
    uint64_t count, bytes;
    struct bytes above; /* the nearest ancestor that exists */
    struct node ancestor;
};

/* Finds the nearest ancestor that is there; it must be able to have children. */
static int check_ancestors(struct tx *t, struct bytes path, unsigned flags,
                           struct missing *missing)
{
    struct node *above = &missing->ancestor;

    for (path = path_parent(path); !tx_find_head(t, path, above); path = path_parent(path)) {
        if ((flags & TX_PARENTS) == 0 || path_is_root(path)) return ERR_NO_NODE;
        missing->count++;
        missing->bytes += path.len;
    }
    missing->above = path;
    return above->owner != 0 ? ERR_EPHEMERAL_PARENT : 0;
}

/* The life of missing parents. Earlier format levels have no transient nodes. */
static enum node_life parents_life(unsigned flags)
{
    const bool transient = (flags & (TX_TRANSIENT | TX_ATTACHED)) != 0;

    return transient ? NODE_TRANSIENT : NODE_STAYS;
}

static int resolve_lease(struct tx *t, const struct tx_creation *how, struct op *op)
{
    if ((how->flags & TX_EPHEMERAL) == 0 || how->lease_ms > TTL_MS_MAX) {
        tx_why(t, how->lease_ms > TTL_MS_MAX ? "a lease must not exceed 100 years"
                                             : "only an ephemeral node can have a lease");
        return ERR_BAD_OPTION;
    }
    op->life = NODE_LEASED;
    op->life_ms = node_lease_pack(how->lease_ms, how->linger_ms);
    return 0;
}

/* What `how` asks for, into the op; ERR_BAD_OPTION when it does not fit together. */
static int resolve_life(struct tx *t, const struct tx_creation *how, struct op *op)
{
    const bool ephemeral = (how->flags & TX_EPHEMERAL) != 0;
    const bool container = (how->flags & TX_CONTAINER) != 0;
    const bool attached = (how->flags & TX_ATTACHED) != 0;

    if (container + (how->ttl_ms > 0) + ephemeral + attached > 1) {
        tx_why(t, "the options ephemeral, container and TTL cannot be combined: choose "
                  "one");
        return ERR_BAD_OPTION;
    }
    if (how->ttl_ms > TTL_MS_MAX) {
        tx_why(t, "a TTL must not exceed 100 years");
        return ERR_BAD_OPTION;
    }
    if (how->linger_ms > LINGER_MS_MAX || (how->linger_ms > 0 && !ephemeral)) {
        tx_why(t, "the lock delay (`linger_ms`) can be set only on an ephemeral node, "
                  "and must not exceed %u ms",
               LINGER_MS_MAX);
        return ERR_BAD_OPTION;
    }
    op->owner = ephemeral ? t->session : 0;
    op->life_ms = how->ttl_ms + how->linger_ms;
    op->life = container            ? NODE_CONTAINER
               : how->ttl_ms > 0    ? NODE_TTL
               : how->linger_ms > 0 ? NODE_LINGERS
               : ephemeral          ? NODE_STAYS
                                    : parents_life(how->flags);
    if (attached && op->life == NODE_TRANSIENT) op->life = NODE_ATTACHED;
    if (container && (how->flags & TX_GRACE) != 0) {
        op->life = NODE_GRACE_CONTAINER;
    }
    return how->lease_ms > 0 ? resolve_lease(t, how, op) : 0;
}

/* Programs create their directories and ignore ERR_NODE_EXISTS, which needs no permission. */
static int ask_to_create(struct tx *t, struct bytes path, const struct missing *missing)
{
    struct node n;

    if (missing->count == 0 && node_read_head(&t->over.view, path, &n) && n.acl.len == 0) return 0;
    return tx_ask_acl(t, ACL_CREATE, missing->above, &missing->ancestor);
}

static int check_create(struct tx *t, const struct op *op, unsigned flags,
                        struct missing *missing)
{
    struct node n;
    int err;

    if (op->data.len > REQUEST_BYTES_MAX) return ERR_TOO_LARGE;
    note_read(t, op->path);
    if (path_is_root(op->path)) return ERR_NODE_EXISTS;
    const size_t reads_len = t->reads.len;

    err = check_ancestors(t, op->path, flags, missing);
    /* The root's ACL does not govern the server's own subtree. */
    if (err == 0 && missing->ancestor.acl.len > 0 && !path_is_reserved(op->path))
        err = ask_to_create(t, op->path, missing);
    if (err != 0) return err;
    /* A missing or empty parent spares the lookup of a new name, which would reach the disk. */
    if (missing->count == 0 && missing->ancestor.children > 0 &&
        node_find(&t->over.view, op->path, &n)) {
        t->reads.len = reads_len; /* the result does not depend on the parent */
        return ERR_NODE_EXISTS;
    }
    if ((flags & TX_EPHEMERAL) != 0 && !session_is_alive(t, t->session)) {
        return ERR_SESSION_EXPIRED;
    }
    err = tx_check_room(t, missing->count + 1,
                        missing->bytes + op->path.len + op->data.len);
    if (err == 0 && missing->count > 1)
        err = tx_check_cost(t, missing->count * tx_estimate_quotas(t, op->path));
    if (err != 0) return err;
    return tx_check_quotas(t, op->path, missing->count + 1, op->data.len);
}

static void create_parents(struct tx *t, struct bytes path, struct bytes existing,
                           enum node_life life)
{
    /* From the top down: every round ends the path at its next slash. */
    for (size_t i = existing.len + 1; i < path.len; i++) {
        if (path.ptr[i] != '/') continue;
        tx_append(t, &(struct op){ .kind = OP_CREATE, .path = bytes_of(path.ptr, i), .life = life });
    }
}

int tx_create(struct tx *t, struct bytes path, struct bytes data, unsigned flags,
              struct buf *created)
{
    return tx_create_as(t, path, data, &(struct tx_creation){ .flags = flags }, created);
}

int tx_create_as(struct tx *t, struct bytes path, struct bytes data,
                 const struct tx_creation *how, struct buf *created)
{
    struct op op = { .kind = OP_CREATE, .data = data };
    struct missing missing = { 0 };
    int err = resolve_name(t, path, how->flags, created);

    op.path = buf_bytes(created);
    if (err == 0) err = resolve_life(t, how, &op);
    if (err == 0) err = check_create(t, &op, how->flags, &missing);
    if (err != 0) {
        buf_clear(created);
        return err;
    }
    const enum node_life life = parents_life(how->flags);

    if (life == NODE_STAYS) tx_keep(t, missing.above, &missing.ancestor);
    if (missing.count > 0) create_parents(t, op.path, missing.above, life);
    append_write(t, &op);
    if (op.owner != 0) creators_record(t, op.path);
    return 0;
}

/* -- Set and delete ------------------------------------------------------------------- */

static int read_at_version(struct tx *t, enum acl_permission permission, struct bytes path,
                           int64_t version, struct node *n)
{
    if (!tx_find_head(t, path, n)) return ERR_NO_NODE;
    const int err = permission == ACL_DELETE ? tx_ask_parent_acl(t, path)
                                             : tx_ask_acl(t, permission, path, n);

    if (err != 0) return err;
    return version != -1 && version != n->version ? ERR_BAD_VERSION : 0;
}

int tx_set(struct tx *t, struct bytes path, struct bytes data, int64_t version)
{
    return tx_set_as(t, path, data, version, 0);
}

/* A rewrite adds nothing to the tree, but takes its whole size from the disk's reserve. */
static int check_rewrite(struct tx *t, size_t len)
{
    enum { REWRITTEN_BYTES_MAX = 16 << 10 };

    if (!t->full || t->overdraft != OVERDRAFT_NONE) return 0;
    t->rewritten_bytes += len;
    if (t->rewritten_bytes <= REWRITTEN_BYTES_MAX) return 0;
    t->rewritten_bytes -= len;
    tx_why(t, "until disk space is freed, a transaction can replace only 16 KiB of data");
    return ERR_DISK_FULL;
}

int tx_set_as(struct tx *t, struct bytes path, struct bytes data, int64_t version,
              unsigned flags)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_WRITE, path);

    if (err == 0 && data.len > REQUEST_BYTES_MAX) err = ERR_TOO_LARGE;
    if (err == 0) err = read_at_version(t, ACL_WRITE, path, version, &n);
    if (err == 0 && (flags & TX_SHARED) == 0) err = tx_ask_owner(t, path, &n);
    if (err == 0) err = tx_check_room(t, 1, path.len + data.len);
    if (err == 0) err = check_rewrite(t, data.len);
    if (err == 0 && data.len > n.data.len) {
        err = tx_check_quotas(t, path, 0, data.len - n.data.len);
    }
    if (err != 0) return err;
    if ((flags & TX_TRANSIENT) == 0) tx_keep(t, path, &n); /* first, so that the set has a history */
    append_write(t, &(struct op){ .kind = OP_SET, .path = path, .data = data });
    return 0;
}

int tx_touch(struct tx *t, struct bytes path)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_WRITE, path);

    if (err == 0) err = read_at_version(t, ACL_WRITE, path, -1, &n);
    if (err == 0) err = tx_ask_owner(t, path, &n);
    if (err == 0) err = tx_check_room(t, 1, path.len);
    if (err != 0) return err;
    tx_keep(t, path, &n);
    tx_append(t, &(struct op){ .kind = OP_TOUCH, .path = path });
    return 0;
}

static int delete_node(struct tx *t, struct bytes path, int64_t version, bool delays)
{
    struct node n;
    int err = tx_check_writable(t, PERMISSION_DELETE, path);

    if (err == 0) err = tx_check_not_root(t, path);
    if (err == 0) err = read_at_version(t, ACL_DELETE, path, version, &n);
    if (err == 0) err = tx_ask_owner(t, path, &n);
    if (err == 0 && n.children > 0) err = ERR_NOT_EMPTY;
    if (err == 0) err = tx_check_room(t, 1, path.len);
    if (err != 0) return err;
    if (!delays) n.life = NODE_STAYS;
    tx_append_placeholder(t, path, tx_remove(t, path, &n));
    return 0;
}

int tx_delete(struct tx *t, struct bytes path, int64_t version)
{
    return delete_node(t, path, version, true);
}

int tx_delete_without_delay(struct tx *t, struct bytes path, int64_t version)
{
    return delete_node(t, path, version, false);
}

uint64_t tx_remove(struct tx *t, struct bytes path, const struct node *n)
{
    const uint64_t linger_ms = node_linger_ms(n->life, n->life_ms);

    if (linger_ms > 0 && n->owner != t->session) lock_delay_start(t, path, linger_ms);
    const uint64_t taken_ms = grant_record_end(t, path, n);

    tx_append_delete(t, path);
    return taken_ms;
}

void tx_append_placeholder(struct tx *t, struct bytes path, uint64_t linger_ms)
{
    if (linger_ms == 0) return;
    const struct tx_unasked unasked = tx_unasked_begin(t);

    tx_append(t, &(struct op){ .kind = OP_CREATE,
                               .path = path,
                               .life = NODE_TTL,
                               .life_ms = linger_ms });
    tx_unasked_end(t, unasked);
}

void tx_append_delete(struct tx *t, struct bytes path)
{
    append(t, &(struct op){ .kind = OP_DELETE, .path = path }, &t->emptied);
}

/* -- Conditions ----------------------------------------------------------------------- */

/* A condition adds no op, so it pays for its node here. */
static int pay_for_condition(struct tx *t, const struct node *n)
{
    tx_charge(t, cost_of_load(n));
    return tx_check_cost(t, 0);
}

int tx_check(struct tx *t, struct bytes path, int64_t version)
{
    struct node n;
    int err = check_path(t, path);

    if (err == 0) err = tx_ask(t, PERMISSION_READ, path);
    if (err == 0) err = read_at_version(t, ACL_READ, path, version, &n);
    return err != 0 ? err : pay_for_condition(t, &n);
}

int tx_check_absent(struct tx *t, struct bytes path)
{
    struct node n;
    int err = path_check(path);

    if (err == 0) err = tx_ask(t, PERMISSION_READ, path);
    if (err != 0) return err;
    return tx_find(t, path, &n) ? ERR_NODE_EXISTS : 0;
}

int tx_guard(struct tx *t, struct bytes path, uint64_t token)
{
    struct node n;
    int err = check_path(t, path);

    if (err != 0) return err;
    /* Who has the token may ask whether it stands. */
    if (!tx_find(t, path, &n) || n.czxid != token) return ERR_GUARD_FAILED;
    /* A large session's nodes are deleted in steps, and its grants end with the first. */
    if (n.owner != 0 && !session_is_alive(t, n.owner)) return ERR_GUARD_FAILED;
    /* A lock's directory has the czxid of its first grant, and outlives that grant. */
    if (n.life == NODE_TRANSIENT && n.created > 0) return ERR_GUARD_FAILED;
    return pay_for_condition(t, &n);
}

int tx_judge(struct tx *t, struct bytes path, struct bytes data)
{
    struct node n;
    int err = path_check(path);

    if (err == 0) err = tx_ask(t, PERMISSION_READ, path);
    /* A validating trigger gets the node's data, and may quote it in its error. */
    if (err == 0 && node_find(&t->over.view, path, &n)) err = tx_ask_acl(t, ACL_READ, path, &n);
    if (err != 0) return err;
    if (t->read_only) return ERR_READ_ONLY;
    if (t->judged.len + path.len + data.len > TX_BYTES_MAX) return ERR_TOO_LARGE;
    buf_put_bytes(&t->judged, path);
    buf_put_bytes(&t->judged, data);
    return 0;
}
