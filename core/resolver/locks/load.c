/* load.c -- finds the grants of earlier leaders in the tree. A holder's node has a record
 * (grant_record.h). Without one, it has the name of a built-in layout, or, if a leader of 0.5.0 gave it, a lock
 * delay or a time limit. */
#include "core/kv/pause.h"
#include "core/tree/grant_layouts.h"
#include "core/resolver/locks/table.h"
#include "core/resolver/txn/bookkeeping.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"

enum { STEP_NODES = 1000, STEP_BYTES = 1 << 20, STEP_DISK_US = 2000 };
#define RECORDS BYTES_LIT("n" TREE_GRANTS "\0") /* the keys of its children */

static void consider(struct resolver *r, struct bytes node, const struct node *n)
{
    struct bytes lock = path_parent(node);
    const struct holder_layout *l = layout_of_node(node, &lock);
    const bool is_timed = n->life == NODE_LINGERS || n->life == NODE_LEASED;
    const bool is_extra_weight = /* of a semaphore */
        memmem(node.ptr, node.len, "/more/", strlen("/more/")) != NULL;
    struct grant_record record;
    struct grant_giver giver;

    if (n->owner == 0 || path_is_reserved(node)) return;
    const bool is_recorded = grant_record_find(&r->pending.view, node, n->czxid, &record);
    struct reader givers = reader_of(is_recorded ? record.givers : BYTES_LIT(""));

    if (grant_giver_next(&givers, &giver)) {
        if (l == NULL && record.lock_len > 0) lock = bytes_of(node.ptr, record.lock_len);
        locks_adopt(r, lock, giver.function, node, n);
    } else if (l != NULL || (is_timed && !is_extra_weight)) {
        locks_adopt(r, lock, bytes_str(l != NULL ? l->recipe : ""), node, n);
    }
}

/* A leader of 0.5.0 deletes a holder's node without its record. Returns true after a transaction,
 * because a step may add only one to the batch. */
static bool drop_if_stale(struct resolver *r, struct bytes key)
{
    struct buf path = { 0 };
    struct grant_record record;
    struct node n, holder;

    node_key_path(&path, key);
    /* A reentrant call can record an older node, but never a newer one. */
    const bool is_stale =
        node_find(&r->pending.view, buf_bytes(&path), &n) &&
        grant_record_decode(&n, &record) &&
        (!node_read_head(&r->pending.view, record.path, &holder) || holder.czxid > n.czxid);

    if (is_stale) {
        txn_begin(r, 0, 0);
        bookkeeping_delete(&r->tx, buf_bytes(&path));
        if (r->tx.ops.len > 0) txn_commit(r, &(struct asker){ 0 }, 0, (struct bytes){ 0 });
    }
    buf_fini(&path);
    return is_stale;
}

void locks_load_some(struct resolver *r, struct work_item *w)
{
    struct kv_view *v = &r->pending.view;
    struct buf *key = &r->locks->load_key, next = { 0 };
    const uint64_t until_us = kv_took_us(v) + STEP_DISK_US;
    size_t bytes = 0;
    struct node n;

    (void) w;
    if (key->len == 0) buf_put_bytes_raw(key, RECORDS);
    for (int i = 0; i < STEP_NODES && bytes < STEP_BYTES && kv_took_us(v) < until_us; i++) {
        const bool is_record = key->ptr[0] != 'e';
        const enum kv_step step = kv_seek_step(v, is_record ? RECORDS : BYTES_LIT("e"),
                                               buf_bytes(key), KV_FORWARD, 0, &next);

        r->locks->is_loaded = step == KV_NONE && !is_record;
        if (r->locks->is_loaded) break;
        buf_clear(key);
        buf_put_bytes_raw(key, step == KV_NONE ? BYTES_LIT("e") : buf_bytes(&next));
        if (step == KV_PAUSED) break;
        if (step == KV_FOUND && is_record && drop_if_stale(r, buf_bytes(key))) break;
        if (is_record) continue;
        const struct bytes node = node_owner_key_path(buf_bytes(key));

        if (!node_find(v, node, &n)) continue;
        bytes += node.len + node_bytes(&n);
        if (n.czxid <= r->zxid_inherited) consider(r, node, &n);
    }
    buf_fini(&next);
}

static void load_children(struct resolver *r, struct bytes directory)
{
    struct kv_view *v = &r->pending.view;
    struct buf name = { 0 }, node = { 0 };
    const uint64_t until_us = kv_took_us(v) + STEP_DISK_US;
    size_t bytes = 0;
    struct node n;

    for (int i = 0; i < STEP_NODES && bytes < STEP_BYTES && kv_took_us(v) < until_us; i++) {
        const struct bytes after = i == 0 ? BYTES_LIT("") : path_name(buf_bytes(&node));

        if (!node_child_next(v, directory, after, KV_FORWARD, &name)) break;
        path_join(&node, directory, buf_bytes(&name));
        if (!node_find(v, buf_bytes(&node), &n)) continue;
        bytes += node_bytes(&n);
        consider(r, buf_bytes(&node), &n);
    }
    buf_fini(&name);
    buf_fini(&node);
}

void locks_load_one(struct resolver *r, struct bytes path)
{
    struct buf node = { 0 };
    struct node n;

    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        if (!node_read(&r->pending.view, layout_path(l, path, &node), &n)) continue;
        if (!l->is_directory) consider(r, buf_bytes(&node), &n);
        else if (n.children > 0) load_children(r, buf_bytes(&node));
    }
    buf_fini(&node);
}
