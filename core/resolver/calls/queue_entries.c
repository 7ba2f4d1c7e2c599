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
    NOTES_BYTES_MAX = 8192, /* of one call; beyond that, a search finds them */
};

/* No permissions apply here, and a recipe can write a note that names any node of its caller.
 * `created` records the teams whose code created an ephemeral node (core/tree/creators.h). */
static bool have_one_origin(const struct node *a, const struct node *b)
{
    return a->owner == b->owner && a->czxid == b->czxid && a->created == b->created;
}

/* A call's nodes in one queue. A list of these has three values for each. */
struct queued {
    struct bytes note;  /* DIRECTORY/calls/ID */
    struct bytes entry; /* in DIRECTORY/queue; empty if it is unknown */
    uint64_t czxid;     /* of the entry */
};

/* Appends the note with the entry that it names now, because a user may delete the note later. */
static void put_queued(struct buf *list, struct kv_view *v, struct bytes note)
{
    struct buf queue = { 0 }, entry = { 0 };
    struct node n, named = { 0 };

    path_join(&queue, path_parent(path_parent(note)), BYTES_LIT("queue"));
    if (node_find(v, note, &n) && path_check(n.data) == 0 && !path_is_root(n.data) &&
        bytes_equal(path_parent(n.data), buf_bytes(&queue))) {
        buf_put_bytes_raw(&entry, n.data);
        if (!node_find(v, buf_bytes(&entry), &named) || !have_one_origin(&n, &named))
            buf_clear(&entry);
        buf_put_bytes(list, note);
        buf_put_bytes(list, buf_bytes(&entry));
        buf_put_uint(list, named.czxid);
    }
    buf_fini(&queue);
    buf_fini(&entry);
}

static struct queued read_queued(struct reader *list)
{
    struct queued q;

    q.note = read_bytes(list, SIZE_MAX);
    q.entry = read_bytes(list, SIZE_MAX);
    q.czxid = read_uint(list);
    return q;
}

static int leave_queue(struct tx *t, uint64_t session, struct queued q)
{
    struct node n;
    int code = 0;

    if (q.entry.len > 0 && node_find(&t->over.view, q.entry, &n) && n.owner == session &&
        n.czxid == q.czxid)
        code = tx_delete(t, q.entry, -1);
    if (code == 0 && node_find(&t->over.view, q.note, &n) && n.owner == session)
        code = tx_delete(t, q.note, -1);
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
            put_queued(&c->queue_notes, &r->tx.over.view, op.path);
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
            put_queued(notes, v, node_owner_key_path(from));
    }
    buf_fini(&prefix);
    buf_fini(&suffix);
    buf_fini(&keys[0]);
    buf_fini(&keys[1]);
}

static void leave_all(struct tx *t, uint64_t session, struct bytes notes)
{
    const uint32_t ops_before = t->ops_count;

    t->session = 0; /* as events_follow() requires */
    t->ops_max = UINT32_MAX;
    for (struct reader left = reader_of(notes);
         reader_left(&left) > 0 && t->ops_count - ops_before < DELETIONS_MAX;) {
        if (leave_queue(t, session, read_queued(&left)) != 0) break;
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
