#include "core/resolver/deployment/undo.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/resolver/deployment/deployments.h"
#include "core/resolver/deployment/undo_scope.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/path.h"
#include "core/tree/sequence.h"
#include "core/tree/transient.h"
#include "core/tree/tx_acl.h"
#include "core/tree/tx_meter.h"

enum {
    UNDO_NOTE = 0x80,
    UNDO_ACL,
    UNDO_CONTAINER,
    UNDO_KEPT,
    SLICE_BYTES_MAX = REQUEST_BYTES_MAX - 1024,
    /* The size limit for the undo records of a put, the transaction that stores the
     * recipes. The limit is needed because a single transaction must undo the whole put. */
    PUT_BYTES_MAX = 3 << 19,
    UNDO_CHANGES_MAX = 1000,  /* the most changes that one transaction undoes */
    UNDO_BYTES_AIM = 1 << 20, /* the target size of one undo transaction */
    /* The undo creates the missing parents of a long path in portions. Each portion covers
     * this many bytes of the path, and writes at most 512 KiB. */
    PARENTS_STEP_BYTES = 256,
};

/* The flags in the last byte of an UNDO_NOTE record. */
enum { NOTE_INTERMEDIATE = 1, NOTE_PARENT_EXPIRES = 2, NOTE_LIFE_SHIFT = 2 };

struct undo_change {
    enum op_kind kind;
    struct bytes path, before;
    struct bytes acl; /* the ACL of a deleted node */
    enum node_life life;
    /* A deleted node's counter for the names of sequential children. */
    uint64_t sequence;
    bool intermediate;
    bool is_kept;
    /* The node is a container that still exists, but may expire before the undo runs. */
    bool expires;
    bool parent_expires; /* the parent may be deleted automatically once it is empty */
};

struct undo_log {
    struct tx *tx;
    struct kv_view *view;  /* the state before the transaction */
    struct kv_view *seeks; /* the same, for seeks that may pause */
    const struct migration_state *s;
    const struct undo_steps *steps;
    /* True when recording or undoing the put (the transaction that stored the recipes).
     * False for the migration's steps. */
    bool is_put;
    const struct rules *limits; /* while a step is recorded: undo_step_limits() */
    struct kv_overlay *charged; /* while a step is recorded: the parents of containers */
    struct buf path;            /* scratch space for the path of a log node */
};

/* `steps` is NULL for the put. */
static struct undo_log log_of(struct resolver *r, const struct migration_state *s,
                              const struct undo_steps *steps)
{
    return (struct undo_log){ .tx = &r->tx,
                              .view = &r->pending.view,
                              .seeks = &r->deployments->records.view,
                              .s = s,
                              .steps = steps,
                              .is_put = steps == NULL };
}

/* Returns the path of a node of the undo log. The result is valid until the next call. */
static struct bytes log_path(struct undo_log *log, const char *prefix, uint64_t number)
{
    migration_path(&log->path, log->s->lead, "/");
    buf_printf(&log->path, "%s%010" PRIu64, prefix, number);
    return buf_bytes(&log->path);
}

/* Returns the number of the nearest slice in that direction from `number`, or 0. Release 0.2.0
 * leaves gaps in the numbers. Only those need a seek, which costs far more than a read. */
static uint64_t slice_seek(struct undo_log *log, uint64_t number,
                           enum kv_direction direction)
{
    const struct bytes path = log_path(log, "", number);
    struct buf name = { 0 };

    (void) node_child_next(log->seeks, path_parent(path), path_name(path), direction,
                           &name);
    buf_put_u8(&name, '\0');
    number = strtoull((const char *) name.ptr, NULL, 10);
    buf_fini(&name);
    return number;
}

/* Finds the newest slice (one step's undo records) numbered below `end`. */
static bool slice_before(struct undo_log *log, uint64_t end, uint64_t *number,
                         struct node *n)
{
    *number = end - 1;
    if (end > 0 && node_read(log->view, log_path(log, "", *number), n)) return true;
    *number = slice_seek(log, end, KV_BACKWARD);
    return *number < end && node_read(log->view, log_path(log, "", *number), n);
}

/* --- nodes that the migration wrote last ("own" nodes in undo.h) --- */

/* Adds slice `steps->next`, or skips the gap that starts there. */
static void step_load(struct resolver *r, struct undo_log *log, struct undo_steps *steps,
                      uint64_t end)
{
    struct node n;

    if (node_read(log->view, log_path(log, "", steps->next), &n)) {
        buf_put(&steps->zxids, &n.czxid, sizeof n.czxid);
        steps->next++;
    } else {
        const uint64_t following = slice_seek(log, steps->next, KV_FORWARD);

        if (r->deployments->is_paused) return;
        steps->next = following > steps->next && following < end ? following : end;
    }
}

/* The undo counts s->slices down, but keeps the slices. There are no more of them than steps. */
bool undo_load_steps(struct resolver *r, const struct migration_state *s,
                     struct undo_steps *steps)
{
    const uint64_t end = s->phase == MIGRATION_RUNNING ? s->slices : s->steps;
    struct undo_log log = log_of(r, s, steps);

    if (steps->began != s->began) {
        buf_fini(&steps->zxids);
        *steps = (struct undo_steps){ .began = s->began };
    }
    for (uint32_t i = 0;
         i < STEP_NODES_MAX && steps->next < end && !r->deployments->is_paused; i++) {
        step_load(r, &log, steps, end);
        if (scheduler_should_yield(r->scheduler)) break;
    }
    buf_fini(&log.path);
    return steps->next >= end;
}

/* Release 0.2.0 does not mark its undo transactions, and deletes the slices that it has undone.
 * Any transaction after the newest remaining slice, up to `adopted_zxid`, is assumed to be one. */
static bool is_step_or_undo_of_0_2(const struct undo_log *log, uint64_t zxid)
{
    const uint64_t *zxids = (const uint64_t *) (const void *) log->steps->zxids.ptr;
    const size_t count = log->steps->zxids.len / sizeof *zxids;
    size_t low = 0, high = count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (zxids[middle] == zxid) return true;
        if (zxids[middle] > zxid) high = middle;
        else low = middle + 1;
    }
    return count > 0 && low == count && zxid <= log->s->adopted_zxid;
}

static bool is_own(struct undo_log *log, uint64_t zxid)
{
    struct node n;

    if (log->is_put) return zxid == log->s->began;
    if (zxid <= log->s->began) return false;
    return is_step_or_undo_of_0_2(log, zxid) ||
           node_read(log->view, log_path(log, "own-", zxid), &n);
}

/* --- recording --- */

static void record_put(struct buf *out, unsigned kind, struct bytes path, struct bytes data,
                       unsigned flags)
{
    buf_put_u8(out, (uint8_t) kind);
    buf_put_bytes(out, path);
    buf_put_bytes(out, data);
    buf_put_u8(out, (uint8_t) flags);
}

static void note_put(struct buf *out, unsigned flags, uint64_t sequence)
{
    uint8_t counter[sizeof sequence];

    put_u64(counter, sequence);
    record_put(out, UNDO_NOTE, BYTES_LIT(""),
               bytes_of(counter, sequence == 0 ? 0 : sizeof counter), flags);
}

static void change_encode(struct buf *out, const struct undo_change *c)
{
    const unsigned life = c->life == NODE_CONTAINER ? 0 : (unsigned) c->life;
    const unsigned flags = (c->intermediate ? NOTE_INTERMEDIATE : 0u) |
                           (c->parent_expires ? NOTE_PARENT_EXPIRES : 0u) |
                           life << NOTE_LIFE_SHIFT;

    record_put(out, c->expires ? UNDO_CONTAINER : (unsigned) c->kind, c->path, c->before,
               node_is_container(&(struct node){ .life = c->life }));
    if (flags != 0 || c->sequence != 0) note_put(out, flags, c->sequence);
    if (c->acl.len > 0) record_put(out, UNDO_ACL, BYTES_LIT(""), c->acl, 0);
}

/* Records the attributes of a deleted node in `c`. Returns false for an ephemeral or TTL
 * node, which the undo cannot recreate. */
static bool describe_deletion(struct undo_log *log, struct undo_change *c)
{
    struct node n = { 0 }, parent = { 0 };

    (void) node_read(log->view, c->path, &n);
    (void) node_read_head(log->view, path_parent(c->path), &parent);
    c->life = node_is_container(&n) || node_is_transient(&n) ? n.life : NODE_STAYS;
    c->sequence = n.created;
    c->acl = n.acl;
    c->parent_expires = parent.life != NODE_STAYS;
    return n.owner == 0 && n.life != NODE_TTL;
}

static bool is_kept(const struct undo_log *log, const struct op *op)
{
    return log->limits != NULL && !undo_covers_write(log->tx, log->limits, op);
}

/* Appends the undo record for `op` to `out`, if it needs one. `written` holds the paths written
 * earlier in this transaction. Returns false if `op` cannot be undone. */
static bool record_op(struct undo_log *log, const struct op *op, struct bytes before,
                      struct kv_overlay *written, struct buf *out,
                      struct undo_summary *summary)
{
    struct undo_change c = { .kind = op->kind, .path = op->path, .before = before };
    struct bytes unused;
    struct node n;
    const bool own = kv_get(&written->view, op->path, &unused) ||
                     (node_read(log->view, op->path, &n) && is_own(log, n.mzxid));

    kv_put(written, op->path, BYTES_LIT(""), 0);
    summary->writes++;
    summary->changes_data |= op->kind != OP_SET || !bytes_equal(before, op->data);
    summary->reaches_nodes |= op->kind != OP_SET || !own;
    if (is_kept(log, op)) {
        record_put(out, UNDO_KEPT, op->path, (struct bytes){ 0 }, 0);
        return true;
    }
    if (op->kind == OP_SET && own) return true;
    c.intermediate = op->kind == OP_DELETE && own;
    if (op->kind == OP_DELETE && !describe_deletion(log, &c) && !log->is_put) return false;
    change_encode(out, &c);
    return true;
}

static bool must_stop(const struct undo_log *log, const struct buf *out)
{
    return out->len > PUT_BYTES_MAX ||
           (!log->is_put && (log->tx->cost > TX_COST_MAX || tx_gives_way(log->tx)));
}

/* The step itself need not have read the parent of a container. */
static void charge_once(struct undo_log *log, struct bytes path)
{
    struct bytes unused;
    struct node n;

    if (log->is_put || kv_get(&log->charged->view, path, &unused)) return;
    kv_put(log->charged, path, BYTES_LIT(""), 0);
    if (node_read(log->view, path, &n)) tx_charge(log->tx, cost_of_load(&n));
}

/* Writes undo records for `directory` and its ancestors, if they are containers that may
 * expire once they are empty. Then clears `directory`.
 *
 * Call it after recording the deletions of the children. Records are undone in reverse
 * order, so each container is restored before its children. */
static void record_containers(struct undo_log *log, struct buf *directory, struct buf *out)
{
    struct undo_change c = { .kind = OP_DELETE,
                             .path = buf_bytes(directory),
                             .expires = true };
    struct node n;

    while (node_read(log->view, c.path, &n) && n.life == NODE_GRACE_CONTAINER &&
           !must_stop(log, out)) {
        c.before = n.data;
        MAYBE(describe_deletion(log, &c));
        change_encode(out, &c);
        c.path = path_parent(c.path);
        charge_once(log, c.path);
    }
    buf_clear(directory);
}

/* Calls record_containers() at the end of each series of consecutive deletions under one
 * parent. `directory` holds the parent's path during a series, and is empty between
 * series. */
static void follow_directory(struct undo_log *log, const struct op *op,
                             struct buf *directory, struct buf *out)
{
    const bool deletes = op->kind == OP_DELETE;

    if (deletes && bytes_equal(path_parent(op->path), buf_bytes(directory))) return;
    record_containers(log, directory, out);
    if (deletes) buf_put_bytes_raw(directory, path_parent(op->path));
}

static bool record_all(struct undo_log *log, struct buf *out, struct undo_summary *summary)
{
    struct kv_overlay written;
    struct before before;
    struct buf directory = { 0 };
    bool good = true;

    *summary = (struct undo_summary){ 0 };
    note_put(out, 0, 0);
    kv_overlay_init(&written, NULL, log->view->seed);
    before_begin(&before, log->tx);
    for (size_t at = 0; good && at < log->tx->ops.len && !must_stop(log, out);) {
        const size_t here = at;
        const struct op op = event_op_at(&log->tx->ops, &at);

        if (op.kind != OP_CREATE && op.kind != OP_SET && op.kind != OP_DELETE) continue;
        if (log->is_put && !undo_covers_put(log->tx, op.path)) continue;
        if (!is_kept(log, &op)) follow_directory(log, &op, &directory, out);
        good = record_op(log, &op, before_write(&before, here, op.path), &written, out,
                         summary);
    }
    record_containers(log, &directory, out);
    buf_fini(&directory);
    before_end(&before);
    kv_overlay_fini(&written);
    return good;
}

static int reject(struct resolver *r, int code, const char *why)
{
    buf_clear(&r->tx.why);
    buf_put_text(&r->tx.why, why);
    return code;
}

/* Undo records count against quotas and need disk space, like ordinary writes. */
static int slice_create(struct resolver *r, struct bytes path, struct bytes records)
{
    const struct tx_unasked unasked = tx_unasked_begin(&r->tx);

    r->tx.reserved_allowed = true;
    r->tx.ops_max = UINT32_MAX;
    const int code = tx_create(&r->tx, path, records, 0, &r->created);

    tx_unasked_end(&r->tx, unasked);
    return code;
}

int undo_record_step(struct resolver *r, struct migration_state *s,
                     const struct undo_steps *steps, struct undo_summary *summary)
{
    struct undo_log log = log_of(r, s, steps);
    struct buf records = { 0 };
    struct kv_overlay charged;
    int code = 0;

    kv_overlay_init(&charged, NULL, log.view->seed);
    log.charged = &charged;
    log.limits = undo_step_limits(log.tx, s);
    if (!record_all(&log, &records, summary)) {
        code = reject(r, ERR_REFUSED,
                      "a migration cannot delete ephemeral or TTL nodes, because a "
                      "rollback could not restore them");
    } else if (tx_is_put_off(log.tx)) {
        code = ERR_PENDING;
    } else if (log.tx->cost > TX_COST_MAX) {
        code = reject(r, ERR_TOO_LARGE,
                      "one migration step reads too much stored data, including the "
                      "parents of containers: process fewer nodes per step");
    } else if (records.len > SLICE_BYTES_MAX) {
        code = reject(
            r, ERR_TOO_LARGE,
            "one migration step overwrites more than 1 MiB of existing data: process fewer "
            "nodes per step");
    } else if (summary->writes > 0) {
        code = slice_create(r, log_path(&log, "", s->slices), buf_bytes(&records));
        if (code == 0) s->slices++;
    }
    kv_overlay_fini(&charged);
    buf_fini(&records);
    buf_fini(&log.path);
    return code;
}

int undo_record_put(struct resolver *r, const struct migration_state *s)
{
    struct undo_log log = log_of(r, s, NULL);
    struct undo_summary summary;
    struct buf records = { 0 };

    CHECK(record_all(&log, &records, &summary));
    const bool fits = records.len <= PUT_BYTES_MAX;

    for (size_t at = 0; fits && at < records.len; at += SLICE_BYTES_MAX) {
        const size_t left = records.len - at;

        MAYBE(bookkeeping_put(
            log.tx, log_path(&log, "put-", at / SLICE_BYTES_MAX),
            bytes_of(records.ptr + at, left < SLICE_BYTES_MAX ? left : SLICE_BYTES_MAX)));
    }
    buf_fini(&records);
    buf_fini(&log.path);
    return fits ? 0 : ERR_TOO_LARGE;
}

/* --- undoing --- */

static void note_apply(struct undo_change *c, unsigned flags, struct bytes counter)
{
    const struct node n = { .life = (enum node_life)(flags >> NOTE_LIFE_SHIFT) };

    c->intermediate = (flags & NOTE_INTERMEDIATE) != 0;
    c->parent_expires = (flags & NOTE_PARENT_EXPIRES) != 0;
    if (node_is_transient(&n) || n.life == NODE_GRACE_CONTAINER) c->life = n.life;
    if (counter.len == sizeof c->sequence) c->sequence = get_u64(counter.ptr);
}

/* Fills `changes` with one struct undo_change for each record, and returns their number. An
 * administrator can write anything to these nodes, so invalid records are skipped. */
static size_t changes_decode(struct bytes records, struct buf *changes)
{
    const bool legacy = records.len > 0 && records.ptr[0] != UNDO_NOTE;
    struct reader r = reader_of(records);
    size_t count = 0;

    while (reader_left(&r) > 0 && !r.bad) {
        unsigned kind = read_u8(&r);
        struct undo_change c = { .intermediate = legacy,
                                 .expires = kind == UNDO_CONTAINER,
                                 .is_kept = kind == UNDO_KEPT,
                                 .parent_expires = legacy };

        c.path = read_bytes(&r, LONG_PATH_BYTES_MAX);
        c.before = read_bytes(&r, REQUEST_BYTES_MAX);
        const unsigned flags = read_u8(&r);

        if (kind == UNDO_NOTE && count > 0) {
            note_apply((struct undo_change *) (void *) changes->ptr + count - 1, flags,
                       c.before);
        }
        if (kind == UNDO_ACL && count > 0) {
            ((struct undo_change *) (void *) changes->ptr)[count - 1].acl = c.before;
        }
        if (c.expires) kind = OP_DELETE;
        if (c.is_kept) kind = OP_CREATE; /* which can join any transaction */
        if (r.bad || kind < OP_CREATE || kind > OP_DELETE || path_check_long(c.path) != 0)
            continue;
        c.kind = (enum op_kind) kind;
        c.life = flags != 0 ? NODE_CONTAINER : NODE_STAYS;
        buf_put(changes, &c, sizeof c);
        count++;
    }
    return count;
}

static struct bytes gone_path(struct undo_log *log, struct bytes path)
{
    return log_path(log, "gone-", hash_bytes(path, 0));
}

static bool step_is_full(const struct undo_log *log)
{
    return log->tx->ops.len >= UNDO_BYTES_AIM || tx_step_is_full(log->tx);
}

/* Creates the missing parents of a long path, which may not all fit in one transaction.
 * Returns false if only some were created. */
static bool make_some_parents(struct undo_log *log, struct bytes path)
{
    for (size_t len = PARENTS_STEP_BYTES; len < path.len; len += PARENTS_STEP_BYTES) {
        if (!bookkeeping_make_parents(log->tx, bytes_of(path.ptr, len), NODE_CONTAINER))
            break;
        if (step_is_full(log) && !log->is_put) return false;
    }
    return true;
}

/* Recreates a deleted node. Returns false if the transaction filled up first; the next
 * transaction then retries this change. */
static bool create_again(struct undo_log *log, const struct undo_change *c)
{
    struct kv_view *v = &log->tx->over.view;
    struct node n;

    if (!node_read(v, path_parent(c->path), &n)) {
        if (!c->parent_expires) return true;
        if (!make_some_parents(log, c->path)) return false;
    } else {
        tx_charge(log->tx, cost_of_load(&n));
    }
    if (!bookkeeping_make_parents(log->tx, c->path, NODE_CONTAINER)) return true;
    tx_append(log->tx,
              &(struct op){
                  .kind = OP_CREATE, .path = c->path, .data = c->before, .life = c->life });
    if (c->acl.len > 0) {
        tx_append_acl(log->tx, c->path, (struct node_acl){ .list = c->acl });
    }
    if (c->sequence != 0) {
        tx_append_sequence(log->tx, c->path, c->sequence);
    }
    return true;
}

/* A source with children cannot be deleted, but it must not outlive the record of its owner. */
static void undo_create(struct undo_log *log, struct bytes path, const struct node *n)
{
    if (n->children > 0 && bytes_equal(path_parent(path), BYTES_LIT(SCRIPT_DIRECTORY)))
        MAYBE(bookkeeping_put(log->tx, path, (struct bytes){ 0 }));
    else bookkeeping_delete(log->tx, path);
}

/* Undoes one change, unless a client has written the node after the change. If the current
 * transaction has already restored the node, the change is undone only if `intermediate` is
 * true. Returns false if the transaction is full, in which case the caller must retry the
 * change. */
static bool change_undo(struct undo_log *log, const struct undo_change *c,
                        bool intermediate)
{
    struct node n;

    if (node_read(&log->tx->over.view, gone_path(log, c->path), &n) &&
        bytes_equal(n.data, c->path))
        return true;
    if (c->is_kept || !node_read(&log->tx->over.view, c->path, &n)) {
        if (c->kind == OP_DELETE) return create_again(log, c);
        if (c->kind == OP_CREATE)
            MAYBE(bookkeeping_put(log->tx, gone_path(log, c->path), c->path));
        return true;
    }
    tx_charge(log->tx, cost_of_load(&n));
    if (c->expires) return true;
    if (n.mzxid == log->tx->zxid ? !intermediate : !is_own(log, n.mzxid)) return true;
    if (c->kind != OP_CREATE) MAYBE(bookkeeping_put(log->tx, c->path, c->before));
    else if (!path_is_root(c->path)) undo_create(log, c->path, &n);
    return true;
}

/* Undoes the first `left` changes in reverse order, and returns how many remain. One
 * transaction must not mix intermediate changes (undo.h) with other changes, so the loop
 * stops where the `intermediate` flag changes. The undo of a create can join either
 * kind. */
static size_t changes_undo(struct undo_log *log, const struct undo_change *changes,
                           size_t left)
{
    const size_t end = left > UNDO_CHANGES_MAX ? left - UNDO_CHANGES_MAX : 0;
    bool decided = false, intermediate = false;

    for (; left > end && !step_is_full(log); left--) {
        const struct undo_change *c = &changes[left - 1];

        if (c->kind != OP_CREATE && !c->expires) {
            if (decided && c->intermediate != intermediate) break;
            decided = true;
            intermediate = c->intermediate;
        }
        if (!change_undo(log, c, intermediate)) break;
    }
    if (intermediate) {
        MAYBE(
            bookkeeping_put(log->tx, log_path(log, "own-", log->tx->zxid), BYTES_LIT("")));
    }
    return left;
}

void undo_some(struct resolver *r, struct migration_state *s,
               const struct undo_steps *steps)
{
    struct undo_log log = log_of(r, s, steps);
    struct buf changes = { 0 };
    uint64_t number;
    struct node n;

    if (slice_before(&log, s->slices, &number, &n)) {
        const size_t count = changes_decode(n.data, &changes);
        const size_t left =
            s->undo_left != 0 && s->undo_left < count ? s->undo_left : count;

        s->undo_left =
            changes_undo(&log, (const struct undo_change *) (void *) changes.ptr, left);
        s->slices = s->undo_left > 0 ? number + 1 : number;
    } else {
        s->slices = 0;
    }
    buf_fini(&changes);
    buf_fini(&log.path);
}

void undo_put(struct resolver *r, const struct migration_state *s)
{
    struct undo_log log = log_of(r, s, NULL);
    struct buf records = { 0 }, changes = { 0 };
    struct node n;

    for (uint64_t i = 0; node_read(log.view, log_path(&log, "put-", i), &n); i++) {
        if (records.len + n.data.len > PUT_BYTES_MAX) break;
        buf_put_bytes_raw(&records, n.data);
    }
    for (size_t left = changes_decode(buf_bytes(&records), &changes);
         left > 0 && log.tx->ops.len < REQUEST_BYTES_MAX + PUT_BYTES_MAX; left--) {
        (void) change_undo(
            &log, (const struct undo_change *) (void *) changes.ptr + left - 1, true);
    }
    buf_fini(&records);
    buf_fini(&changes);
    buf_fini(&log.path);
}
