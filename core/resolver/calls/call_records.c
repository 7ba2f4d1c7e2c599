#include "core/resolver/calls/call_records.h"

#include <inttypes.h>

#include "core/resolver/txn/bookkeeping.h"
#include "core/session/session.h"
#include "core/tree/path.h"

#define CALL_RECORDS "/tidelock/calls"

/* The padding makes a session's cleanups run in the order of its calls. */
static void record_path(struct buf *out, const struct asker *a)
{
    buf_printf(out, CALL_RECORDS "/%" PRIu64 "-%020" PRIu64, a->session, a->seq);
}

static bool put(struct tx *t, uint64_t session, struct bytes path, struct bytes data)
{
    struct op op = { .kind = OP_SET, .path = path, .data = data };
    struct node n;

    if (t->full && !tx_take_reserve(t, data.len + tree_overhead_bytes(path.len)))
        return false;
    if (!node_find(&t->over.view, path, &n)) {
        if (!bookkeeping_make_parents(t, path, NODE_STAYS)) return false;
        op.kind = OP_CREATE;
        op.owner = session;
    }
    tx_append(t, &op);
    return true;
}

bool call_record_put(struct resolver *r, const struct parked_call *c)
{
    struct buf path = { 0 }, data = { 0 };
    struct asker a = c->asker;

    if (a.began == 0) a.began = r->tx.zxid;
    record_path(&path, &a);
    deferred_encode_cancel(&data, &a, c->request);
    buf_put_bytes_raw(&data, bytes_of(c->released, c->released_len));
    const bool is_stored = put(&r->tx, a.session, buf_bytes(&path), buf_bytes(&data));

    buf_fini(&path);
    buf_fini(&data);
    return is_stored;
}

void call_record_delete_at(struct resolver *r, struct bytes path)
{
    bookkeeping_delete(&r->tx, path);
}

void call_record_delete(struct resolver *r, const struct asker *a)
{
    struct buf path = { 0 };

    record_path(&path, a);
    call_record_delete_at(r, buf_bytes(&path));
    buf_fini(&path);
}

bool call_record_load(struct resolver *r, struct parked_call *c)
{
    struct buf path = { 0 };
    struct deferred record;
    struct node n;

    record_path(&path, &c->asker);
    const bool exists = node_find(&r->pending.view, buf_bytes(&path), &n);

    if (exists && deferred_decode(n.data, &record) && record.released.len > 0) {
        c->released = mem_grow(c->released, record.released.len);
        c->released_len = (uint32_t) record.released.len;
        memcpy(c->released, record.released.ptr, record.released.len);
    }
    buf_fini(&path);
    return exists;
}

bool call_record_read(struct resolver *r, struct bytes path, struct buf *data,
                      struct deferred *record)
{
    struct node n;

    if (!node_find(&r->pending.view, path, &n)) return false;
    buf_clear(data);
    buf_put_bytes_raw(data, n.data);
    return deferred_decode(buf_bytes(data), record) && record->kind == DEFERRED_CANCEL &&
           record->asker.session == n.owner;
}

enum kv_step call_record_next(struct resolver *r, uint64_t session, struct buf *path)
{
    struct buf prefix = { 0 }, from = { 0 }, key = { 0 };
    struct node n;

    if (!node_find(&r->pending.view, BYTES_LIT(CALL_RECORDS), &n) || n.children == 0)
        return KV_NONE;
    node_owner_key(&prefix, session, BYTES_LIT(CALL_RECORDS "/"));
    if (path->len > 0) node_owner_key(&from, session, buf_bytes(path));
    const enum kv_step step =
        kv_seek_step(&r->pending.view, buf_bytes(&prefix),
                     buf_bytes(path->len > 0 ? &from : &prefix), KV_FORWARD, 0, &key);

    if (step != KV_NONE) {
        buf_clear(path);
        buf_put_bytes_raw(path, node_owner_key_path(buf_bytes(&key)));
    }
    buf_fini(&prefix);
    buf_fini(&from);
    buf_fini(&key);
    return step;
}

/* The inverse of record_path(). */
static uint64_t record_seq(struct bytes path)
{
    uint64_t seq = 0;

    for (size_t i = 0; i < path.len; i++)
        seq = path.ptr[i] == '-' ? 0 : 10 * seq + (uint64_t) (path.ptr[i] - '0');
    return seq;
}

/* It is one step, so it reads only the paths: thousands of records may be uncached. */
void call_records_prune(struct resolver *r, uint64_t session)
{
    struct buf path = { 0 };

    while (call_record_next(r, session, &path) != KV_NONE) {
        const uint64_t seq = record_seq(buf_bytes(&path));

        if (session_judge(&r->pending.view, session, seq, 0) != SESSION_WAITING)
            call_record_delete_at(r, buf_bytes(&path));
    }
    buf_fini(&path);
}
