/* load.c -- finds the grants of earlier leaders in the tree. A holder's node has the name of a built-in
 * layout, a lock delay or a time limit. */
#include "core/kv/pause.h"
#include "core/resolver/locks/layouts.h"
#include "core/resolver/locks/table.h"
#include "core/tree/path.h"

enum { STEP_NODES = 1000, STEP_BYTES = 1 << 20, STEP_DISK_US = 2000 };

static void consider(struct resolver *r, struct bytes node, const struct node *n)
{
    struct bytes lock = path_parent(node);
    const struct holder_layout *l = layout_of_node(node, &lock);
    const bool is_timed = n->life == NODE_LINGERS || n->life == NODE_LEASED;
    const bool is_extra_weight = /* of a semaphore */
        memmem(node.ptr, node.len, "/more/", strlen("/more/")) != NULL;

    if (n->owner == 0 || path_is_reserved(node)) return;
    if (l != NULL) locks_adopt(r, lock, l->recipe, node, n);
    else if (is_timed && !is_extra_weight) locks_adopt(r, lock, "", node, n);
}

void locks_load_some(struct resolver *r, struct work_item *w)
{
    struct kv_view *v = &r->pending.view;
    struct buf *key = &r->locks->load_key, next = { 0 };
    const uint64_t until_us = kv_took_us(v) + STEP_DISK_US;
    size_t bytes = 0;
    struct node n;

    (void) w;
    if (key->len == 0) buf_put_u8(key, 'e');
    for (int i = 0; i < STEP_NODES && bytes < STEP_BYTES && kv_took_us(v) < until_us; i++) {
        const enum kv_step step =
            kv_seek_step(v, BYTES_LIT("e"), buf_bytes(key), KV_FORWARD, 0, &next);

        r->locks->is_loaded = step == KV_NONE;
        if (step == KV_NONE) break;
        buf_clear(key);
        buf_put_bytes_raw(key, buf_bytes(&next));
        if (step == KV_PAUSED) break;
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
        buf_clear(&node);
        buf_put_bytes_raw(&node, path);
        buf_put_bytes_raw(&node, l->suffix);
        if (!node_read(&r->pending.view, buf_bytes(&node), &n)) continue;
        if (!l->is_directory) consider(r, buf_bytes(&node), &n);
        else if (n.children > 0) load_children(r, buf_bytes(&node));
    }
    buf_fini(&node);
}
