#include "core/tree/walk.h"

#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

void tree_walk_init(struct tree_walk *w, struct kv_view *v, struct bytes top,
                    struct bytes after)
{
    *w = (struct tree_walk){ .view = v, .top = top, .began_us = walk_delay_us(v) };
    buf_put_bytes_raw(&w->path, after);
}

void tree_walk_fini(struct tree_walk *w)
{
    buf_fini(&w->path);
    buf_fini(&w->scratch);
}

static bool read_node(struct tree_walk *w, struct bytes path, struct node *n)
{
    w->nodes++;
    if (!(w->omits_data ? node_read_head : node_read)(w->view, path, n)) return false;
    w->nodes += node_bytes(n) / WALK_WORK_BYTES;
    return true;
}

static bool read_here(struct tree_walk *w, struct node *n)
{
    return read_node(w, buf_bytes(&w->path), n);
}

static void append_name(struct tree_walk *w)
{
    if (!path_is_root(buf_bytes(&w->path))) buf_put_u8(&w->path, '/');
    buf_put_bytes_raw(&w->path, buf_bytes(&w->scratch));
}

static bool to_first_child(struct tree_walk *w)
{
    if (!node_child_next(w->view, buf_bytes(&w->path), BYTES_LIT(""), KV_FORWARD,
                         &w->scratch)) {
        return false;
    }
    append_name(w);
    return true;
}

static bool at_top(const struct tree_walk *w)
{
    return w->path.len <= w->top.len;
}

/* False: there is none behind it. */
static bool to_sibling(struct tree_walk *w)
{
    const struct bytes path = buf_bytes(&w->path);
    const struct bytes parent = path_parent(path);

    if (!node_child_next(w->view, parent, path_name(path), KV_FORWARD, &w->scratch)) {
        return false;
    }
    w->path.len = parent.len;
    append_name(w);
    return true;
}

static void to_parent(struct tree_walk *w)
{
    w->path.len = path_parent(buf_bytes(&w->path)).len;
}

static enum walk_step arrive(struct tree_walk *w, struct node *n)
{
    w->has_left = false;
    return read_here(w, n) ? WALK_NODE : WALK_END;
}

enum walk_step tree_walk_step(struct tree_walk *w, bool into, struct node *n)
{
    if (w->path.len == 0) {
        buf_put_bytes_raw(&w->path, w->top);
        return arrive(w, n);
    }
    if (into && !w->has_left && node_read_head(w->view, buf_bytes(&w->path), n) &&
        n->children > 0 && to_first_child(w)) {
        return arrive(w, n);
    }
    for (int levels = 0; !at_top(w); levels++) {
        if (levels == WALK_CLIMB_LEVELS_MAX) return WALK_CLIMBED;
        if (to_sibling(w)) return arrive(w, n);
        to_parent(w);
        w->has_left = true;
    }
    return WALK_END;
}

bool tree_walk_down(struct tree_walk *w, bool into, struct node *n)
{
    enum walk_step step;

    do step = tree_walk_step(w, into, n);
    while (step == WALK_CLIMBED);
    return step == WALK_NODE;
}

/* False: there is no node here, or the leaf is too deep. */
static bool to_leaf(struct tree_walk *w)
{
    const uint64_t until_us = kv_slow_seeks_us(w->view) + WALK_DESCENT_US_MAX;
    struct node n;

    for (size_t bytes = 0, levels = 0; read_here(w, &n); bytes += node_bytes(&n), levels++) {
        if (n.children == 0) return true;
        w->is_too_deep = bytes > WALK_DESCENT_BYTES_MAX ||
                         (levels >= WALK_DESCENT_LEVELS_MIN && kv_slow_seeks_us(w->view) > until_us);
        if (w->is_too_deep) break;
        if (!to_first_child(w)) return true;
    }
    return false;
}

bool tree_walk_up(struct tree_walk *w)
{
    if (w->path.len == 0) {
        buf_put_bytes_raw(&w->path, w->top);
        return to_leaf(w);
    }
    if (at_top(w)) return false;
    if (to_sibling(w)) return to_leaf(w);
    to_parent(w);
    return true;
}

uint64_t tree_count(struct kv_view *v, struct bytes top, uint64_t work_max, uint64_t *nodes,
                    uint64_t *bytes)
{
    struct tree_walk w;
    struct node n;

    *nodes = *bytes = 0;
    tree_walk_init(&w, v, top, BYTES_LIT(""));
    w.omits_data = true;
    while (tree_walk_down(&w, true, &n) && tree_walk_work(&w) <= work_max) {
        *nodes += 1;
        *bytes += n.data.len;
    }
    const uint64_t work = tree_walk_work(&w);

    tree_walk_fini(&w);
    return work;
}
