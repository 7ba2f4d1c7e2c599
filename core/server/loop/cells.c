#include "core/server/loop/cells.h"

#include "core/base/hash.h"
#include "core/machine/batch.h"
#include "core/machine/request.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum { CHILDREN_USUAL = 100 }; /* of one who did not say how many he wants */

static void add_node(struct state *s, struct buf *cells, struct bytes path, bool with_data)
{
    struct buf key = { 0 };

    if (path_check_long(path) != 0) return;
    node_key(&key, path);
    (with_data ? state_ahead_get_node : state_ahead_get)(s, cells, buf_bytes(&key));
    buf_fini(&key);
}

/* A node that comes or goes changes its parent too. */
static void add_both(struct state *s, struct buf *cells, struct bytes path)
{
    add_node(s, cells, path, true);
    if (path_check_long(path) == 0 && path.len > 1) add_node(s, cells, path_parent(path), false);
}

static void add_session(struct state *s, struct buf *cells, uint64_t id)
{
    uint8_t room[KV_ID_KEY_BYTES];

    if (id != 0) state_ahead_get(s, cells, kv_id_key(room, 's', id));
}

/* --- requests --- */

static void add_request(struct state *s, struct buf *cells, struct bytes bytes)
{
    struct request q;
    struct want w;

    if (request_decode(bytes, &q) != 0) return;
    struct reader wants = reader_of(q.wants);
    add_session(s, cells, q.session);
    for (uint32_t i = 0; i < q.wants_count && want_next(&wants, &w) == 0; i++) {
        const bool stays = w.kind == WANT_SET || want_is_guard(w.kind);

        if (stays || w.kind == WANT_TOUCH) add_node(s, cells, w.path, stays);
        else add_both(s, cells, w.path);
        if (w.kind == WANT_COPY) add_both(s, cells, w.to);
    }
}

static void add_children(struct buf *cells, const struct will_read *w)
{
    struct buf from = { 0 };
    const uint64_t limit = w->limit == 0 ? CHILDREN_USUAL : w->limit;

    if (path_check_long(w->path) != 0 || w->after.len > LONG_PATH_BYTES_MAX) return;
    node_children_prefix(&from, w->path);
    const size_t prefix_len = from.len;
    buf_put_bytes_raw(&from, w->after);
    state_ahead_list(cells, bytes_of(from.ptr, prefix_len), buf_bytes(&from),
                     limit < LIST_COUNT_MAX ? limit : LIST_COUNT_MAX);
    buf_fini(&from);
}

void cells_of_request(struct state *s, const struct will_read *w, struct buf *cells)
{
    if (w->request.len > 0) add_request(s, cells, w->request);
    if (w->path.len > 0) add_node(s, cells, w->path, !w->children);
    if (w->children) add_children(cells, w);
}

/* --- what peers send --- */

/* The cells of one batch, while they are collected. */
struct collection {
    struct state *state;
    struct cells_seen *seen;
    struct buf *cells;
    size_t len; /* of `cells` before the newest one */
    uint32_t count;
};

/* Counts the cell that was just added, if any, or removes it if it is a repetition. */
static void keep_once(struct collection *c)
{
    if (c->cells->len == c->len) return;
    const uint64_t hash = hash_keyed(bytes_of(c->cells->ptr + c->len, c->cells->len - c->len),
                                     state_applied(c->state)->view.seed + c->seen->round);
    uint32_t *mark = &c->seen->marks[hash % (sizeof c->seen->marks / sizeof *c->seen->marks)];

    if (*mark == (uint32_t) (hash >> 32)) c->cells->len = c->len;
    else c->count++;
    *mark = (uint32_t) (hash >> 32);
    c->len = c->cells->len;
}

static void add_node_once(struct collection *c, struct bytes path, bool with_data)
{
    add_node(c->state, c->cells, path, with_data);
    keep_once(c);
}

/* That a new node was not there was seen when it was resolved, and many have one parent: of a copy
 * of 10,000 nodes a few cells are read. */
static void add_txn(struct collection *c, const struct txn *t)
{
    struct reader ops = reader_of(t->ops);
    struct bytes parent = { 0 };
    struct op op;

    add_session(c->state, c->cells, t->session);
    keep_once(c);
    while (reader_left(&ops) > 0 && op_decode(&ops, &op) == 0) {
        const bool changes_parent = op.kind == OP_CREATE || op.kind == OP_DELETE;

        /* A quota does not read its node, and the leader has not charged for that. */
        if (!op_is_of_tree(op.kind) || op.kind == OP_QUOTA) continue;
        if (op.kind != OP_CREATE) add_node_once(c, op.path, op.kind != OP_TOUCH);
        if (!changes_parent || op.path.len == 1 || bytes_equal(parent, path_parent(op.path))) continue;
        parent = path_parent(op.path);
        add_node_once(c, parent, false);
    }
}

/* Adds a random sample of the transactions, or all others. For the sample, it returns an estimate of
 * the cells of all. A thousand cells need several KiB of operations, so it rarely misses them. */
static uint64_t add_txns(struct collection *c, struct batch b, bool of_sample)
{
    enum { STRIDE = 1024 }; /* bytes of operations for each transaction in the sample */
    const uint64_t seed = state_applied(c->state)->view.seed;
    uint64_t estimate = 0;
    struct txn t;

    for (uint32_t i = 0; i < b.count && txn_next(&b, &t) == 0; i++) {
        const uint32_t before = c->count;

        if ((hash_u64(b.zxid_first + i, seed) % STRIDE < t.ops.len) != of_sample) continue;
        add_txn(c, &t);
        if (of_sample) estimate += (c->count - before) * (1 + STRIDE / t.ops.len);
    }
    return estimate;
}

uint32_t cells_of_batch(struct state *s, struct bytes batch, uint32_t count_min, struct cells_seen *seen,
                        struct buf *cells)
{
    struct collection c = { .state = s, .seen = seen, .cells = cells, .len = cells->len };
    struct batch b;

    if (batch_decode_head(batch, &b) != 0) return 0;
    if (add_txns(&c, b, true) >= count_min / 4) add_txns(&c, b, false);
    return c.count;
}

void cells_of_forwarded(struct state *s, const struct frame *f, struct buf *cells)
{
    struct reader items = reader_of(f->items);
    struct bytes request;
    uint64_t tag, flow;

    for (uint32_t i = 0; i < f->count; i++) {
        frame_next_request(&items, &tag, &flow, &request);
        add_request(s, cells, request);
    }
}
