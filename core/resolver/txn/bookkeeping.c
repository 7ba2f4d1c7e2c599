#include "core/resolver/txn/bookkeeping.h"

#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

/* Searches upward, because the ancestors that exist can be many and large. */
bool bookkeeping_make_parents(struct tx *t, struct bytes path, enum node_life life)
{
    struct bytes top = path_parent(path);
    struct node n = { 0 };

    for (; !path_is_root(top) && !node_find(&t->over.view, top, &n); top = path_parent(top))
        tx_charge(t, COST_OF_WALKED_NODE);
    if (n.owner != 0) return false;
    for (size_t i = top.len + 1; i < path.len; i++) {
        const struct op op = { .kind = OP_CREATE,
                               .path = bytes_of(path.ptr, i),
                               .life = life };

        if (path.ptr[i] == '/') tx_append(t, &op);
    }
    return true;
}

bool bookkeeping_put(struct tx *t, struct bytes path, struct bytes data)
{
    struct node n;
    const bool exists = node_find(&t->over.view, path, &n);

    if (data.len > REQUEST_BYTES_MAX) return false;
    if (!exists && !bookkeeping_make_parents(t, path, NODE_STAYS)) return false;
    tx_append(
        t, &(struct op){ .kind = exists ? OP_SET : OP_CREATE, .path = path, .data = data });
    return true;
}

void bookkeeping_delete(struct tx *t, struct bytes path)
{
    struct node n;

    if (!node_find(&t->over.view, path, &n) || n.children > 0) return;
    tx_append(t, &(struct op){ .kind = OP_DELETE, .path = path });
}
