#include "core/machine/resolver/txn/bookkeeping.h"

bool bookkeeping_make_parents(struct tx *t, struct bytes path, enum node_life life)
{
    struct node n;

    for (size_t i = 1; i < path.len; i++) {
        const struct bytes parent = bytes_of(path.ptr, i);

        if (path.ptr[i] != '/') continue;
        if (!node_find(&t->over.view, parent, &n)) {
            tx_append(t, &(struct op){ .kind = OP_CREATE, .path = parent, .life = life });
        } else if (n.owner != 0) {
            return false;
        }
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
