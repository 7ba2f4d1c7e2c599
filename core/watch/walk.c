#include "core/watch/walk.h"

#include "core/kv/pause.h"
#include "core/tree/path.h"

void walk_init(struct walk *w, struct bytes top, bool deep)
{
    *w = (struct walk){ .deep = deep };
    buf_put_bytes_raw(&w->top, top);
}

void walk_fini(struct walk *w)
{
    buf_fini(&w->top);
    buf_fini(&w->passed);
}

/* The end of a path stands before a slash, and a slash before every other byte. */
static int rank(struct bytes path, size_t i)
{
    if (i == path.len) return -1;
    return path.ptr[i] == '/' ? 0 : path.ptr[i];
}

int walk_compare(struct bytes a, struct bytes b)
{
    const size_t both = a.len < b.len ? a.len : b.len;
    size_t i = 0;

    while (i < both && a.ptr[i] == b.ptr[i]) i++;
    return rank(a, i) - rank(b, i);
}

bool walk_has_passed(const struct walk *w, struct bytes path)
{
    if (w->has_left && path_is_within(path, buf_bytes(&w->passed))) return true;
    return w->passed.len > 0 && walk_compare(path, buf_bytes(&w->passed)) <= 0;
}

enum walk_step walk_next(struct walk *w, struct kv_view *view, struct node *n)
{
    struct kv_pausable pausable;
    bool is_paused = false;
    struct tree_walk tree;

    if (w->passed.len > 0 && !w->deep) return WALK_END;
    tree_walk_init(&tree, kv_pausable_init(&pausable, view, w->pauses, &is_paused), buf_bytes(&w->top),
                   buf_bytes(&w->passed));
    tree.has_left = w->has_left;
    tree.omits_data = w->omits_data;
    const enum walk_step step = tree_walk_step(&tree, true, n);

    w->pauses = is_paused ? w->pauses + 1 : 0;
    if (!is_paused) {
        buf_clear(&w->passed);
        buf_put_bytes_raw(&w->passed, buf_bytes(&tree.path));
        w->has_left = tree.has_left;
    }
    tree_walk_fini(&tree);
    return is_paused ? WALK_CLIMBED : step;
}
