#include "core/resolver/calls/queue_entries.h"

#include <inttypes.h>

#include "core/resolver/calls/call_records.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"
#include "core/tree/path.h"

enum {
    SEARCH_NODES_MAX = 10000,
    SEARCH_US_MAX = 30000,
    DELETIONS_MAX = 512,    /* leaves room for the writes of triggers */
    NOTES_BYTES_MAX = 4096, /* of one call; beyond that, a search finds them */
};

/* No permissions apply here, and a recipe can write a note that names any node of its caller.
 * `created` records the teams whose code created an ephemeral node (core/tree/creators.h). */
static bool have_one_origin(const struct node *a, const struct node *b)
{
    return a->owner == b->owner && a->czxid == b->czxid && a->created == b->created;
}

/* Deletes DIRECTORY/calls/ID, and the entry in DIRECTORY/queue that it names. */
static int leave_queue(struct tx *t, struct bytes note)
{
    struct buf queue = { 0 }, entry = { 0 };
    struct node n, named;
    int code = 0;

    path_join(&queue, path_parent(path_parent(note)), BYTES_LIT("queue"));
    if (tx_read(t, note, &n) && path_check(n.data) == 0 && !path_is_root(n.data) &&
        bytes_equal(path_parent(n.data), buf_bytes(&queue))) {
        buf_put_bytes_raw(&entry, n.data);
        if (tx_read(t, buf_bytes(&entry), &named) && have_one_origin(&n, &named))
            code = tx_delete(t, buf_bytes(&entry), -1);
        if (code == 0) code = tx_delete(t, note, -1);
    }
    buf_fini(&queue);
    buf_fini(&entry);
    return code;
}

static bool ends_with(struct bytes text, struct bytes end)
{
    return text.len > end.len &&
           bytes_equal(bytes_of(text.ptr + text.len - end.len, end.len), end);
}

static void note_suffix(struct buf *out, const struct asker *a)
{
    buf_printf(out, "/calls/s%" PRIu64 "-%" PRIu64, a->session, a->seq);
}

void call_note_queues(struct resolver *r, struct parked_call *c)
{
    struct buf suffix = { 0 };

    if (!c->knows_queues || r->tx.ops.len == 0) return;
    note_suffix(&suffix, &c->asker);
    for (size_t at = 0; at < r->tx.ops.len;) {
        const struct op op = event_op_at(&r->tx.ops, &at);

        if (op.kind == OP_CREATE && ends_with(op.path, buf_bytes(&suffix)))
            buf_put_bytes(&c->queue_notes, op.path);
    }
    buf_fini(&suffix);
    c->knows_queues = c->queue_notes.len <= NOTES_BYTES_MAX;
    if (!c->knows_queues) buf_fini(&c->queue_notes);
}

static void search_notes(struct resolver *r, const struct asker *a, struct buf *notes)
{
    struct kv_view *v = &r->pending.view;
    const uint64_t until_us = kv_took_us(v) + SEARCH_US_MAX;
    struct buf prefix = { 0 }, suffix = { 0 }, keys[2] = { 0 };

    node_owner_prefix(&prefix, a->session);
    note_suffix(&suffix, a);
    struct bytes from = buf_bytes(&prefix);

    for (int i = 0; i < SEARCH_NODES_MAX && kv_took_us(v) < until_us; i++) {
        const enum kv_step step =
            kv_seek_step(v, buf_bytes(&prefix), from, KV_FORWARD, 0, &keys[i % 2]);

        if (step == KV_NONE) break;
        from = buf_bytes(&keys[i % 2]);
        if (step == KV_FOUND && ends_with(node_owner_key_path(from), buf_bytes(&suffix)))
            buf_put_bytes(notes, node_owner_key_path(from));
    }
    buf_fini(&prefix);
    buf_fini(&suffix);
    buf_fini(&keys[0]);
    buf_fini(&keys[1]);
}

static void leave_all(struct tx *t, uint64_t session, struct bytes notes)
{
    const uint32_t ops_before = t->ops_count;
    struct node n;

    t->session = 0; /* as events_follow() requires */
    t->ops_max = UINT32_MAX;
    for (struct reader left = reader_of(notes);
         reader_left(&left) > 0 && t->ops_count - ops_before < DELETIONS_MAX;) {
        const struct bytes note = read_bytes(&left, SIZE_MAX);

        if (!node_find(&t->over.view, note, &n) || n.owner != session) continue;
        if (leave_queue(t, note) != 0) break;
    }
}

static void leave_and_follow(struct resolver *r, const struct parked_call *c,
                             const struct request *q, struct bytes notes)
{
    struct guarded_work work = request_work(&c->asker, q, "cancel");
    const size_t from = r->tx.ops.len;

    leave_all(&r->tx, c->asker.session, notes);
    if (r->tx.ops.len == from || !quarantine_enter(r->quarantine, &work)) return;
    events_follow_from(r, SCRIPT_CLOSED, usage_name(c->usage), from);
    quarantine_leave(r->quarantine, &work);
    if (txn_fits(r, CALL_RECORD_PATH_BYTES + TXN_SMALL_BYTES_MAX)) return;
    txn_begin(r, 0, UINT32_MAX);
    leave_all(&r->tx, c->asker.session, notes);
}

void call_leave_queues(struct resolver *r, const struct parked_call *c,
                       const struct request *q)
{
    struct buf found = { 0 };
    struct session s;

    if (!session_read(&r->pending.view, c->asker.session, &s))
        return; /* its end deletes them */
    if (!c->knows_queues) search_notes(r, &c->asker, &found);
    leave_and_follow(r, c, q, buf_bytes(c->knows_queues ? &c->queue_notes : &found));
    buf_fini(&found);
}
