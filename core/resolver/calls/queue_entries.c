/* queue_entries.c -- removes a call from its wait queues when its `cancel` function cannot.
 *
 * An entry without a call would block its lock for every user. Only the tree knows the entries
 * after a leader change, so this searches the session's nodes for the layout of lua/api/line.c. */
#include <inttypes.h>

#include "core/resolver/calls/calls.h"
#include "core/resolver/txn/shares.h"
#include "core/session/session.h"
#include "core/tree/path.h"

enum {
    SEARCH_NODES_MAX = 10000,
    SEARCH_US_MAX = 30000,
    DELETIONS_MAX = 512, /* leaves room for the writes of triggers */
    NODE_FUEL = 20,
    PATH_BYTES_OF_A_FUEL = 8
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

void call_leave_queues(struct resolver *r, const struct asker *a)
{
    struct kv_view *v = &r->pending.view;
    const uint64_t until_us = kv_took_us(v) + SEARCH_US_MAX;
    struct buf prefix = { 0 }, suffix = { 0 }, keys[2] = { 0 };
    struct session s;

    txn_begin(r, 0, UINT32_MAX);                  /* as events_follow() requires */
    if (!session_read(v, a->session, &s)) return; /* its end deletes them */
    node_owner_prefix(&prefix, a->session);
    buf_printf(&suffix, "/calls/s%" PRIu64 "-%" PRIu64, a->session, a->seq);
    struct bytes from = buf_bytes(&prefix);

    for (int i = 0; i < SEARCH_NODES_MAX && kv_took_us(v) < until_us; i++) {
        const enum kv_step step =
            kv_seek_step(v, buf_bytes(&prefix), from, KV_FORWARD, 0, &keys[i % 2]);

        if (step == KV_NONE) break;
        from = buf_bytes(&keys[i % 2]);
        r->fuel += NODE_FUEL + from.len / PATH_BYTES_OF_A_FUEL;
        if (step != KV_FOUND || !ends_with(node_owner_key_path(from), buf_bytes(&suffix)))
            continue;
        if (leave_queue(&r->tx, node_owner_key_path(from)) != 0) break;
        if (r->tx.ops_count >= DELETIONS_MAX) break;
    }
    buf_fini(&prefix);
    buf_fini(&suffix);
    buf_fini(&keys[0]);
    buf_fini(&keys[1]);
}

void call_follow_leaving(struct resolver *r, const struct asker *a, const struct request *q,
                         uint32_t began_cpu_ms, uint64_t fuel_before)
{
    struct guarded_work work = request_work(a, q, "cancel");

    if (r->tx.ops.len == 0 || !quarantine_enter(r->quarantine, &work)) return;
    work.began_cpu_ms = began_cpu_ms;
    (void) events_follow_after(r, SCRIPT_CLOSED, usage_name(principal_usage(r, a)), false,
                               r->fuel - fuel_before);
    quarantine_leave(r->quarantine, &work);
    if (!txn_fits(r, 0)) call_leave_queues(r, a);
}
