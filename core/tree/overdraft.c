#include "core/tree/overdraft.h"

#include "core/tree/path.h"
#include "core/tree/quota.h"
#include "core/tree/tx.h"

/* Divides, because a limit may be as large as its type allows. */
static bool quota_bears(uint64_t max, uint64_t used, uint64_t more, uint64_t margin)
{
    return max == 0 || more == 0 || used + more <= margin ||
           (used + more - margin - 1) / OVERDRAFT_QUOTA_FACTOR < max;
}

static bool tree_bears(uint64_t max, uint64_t used, uint64_t more, uint64_t margin)
{
    return max == 0 || more == 0 || used + more <= max ||
           used + more - max <= max / OVERDRAFT_TREE_DIVISOR + margin;
}

static bool quotas_bear(struct kv_view *v, struct bytes path, uint64_t nodes,
                        uint64_t bytes)
{
    struct bytes at;
    struct quota q;

    for (; quota_exceeded(v, path, nodes, bytes, &at, &q); path = path_parent(at)) {
        if (!quota_bears(q.nodes_max, q.nodes, nodes, OVERDRAFT_MARGIN_NODES) ||
            !quota_bears(q.bytes_max, q.bytes, bytes, OVERDRAFT_MARGIN_BYTES)) {
            return false;
        }
        if (path_is_root(at)) break;
    }
    return true;
}

bool overdraft_allows(struct tx *t, struct bytes path, uint64_t nodes, uint64_t bytes)
{
    if (t->overdraft < (nodes > 0 ? OVERDRAFT_ALL : OVERDRAFT_DATA)) return false;
    return tree_bears(t->limits.nodes, t->tally.nodes, nodes, OVERDRAFT_MARGIN_NODES) &&
           tree_bears(t->limits.bytes, t->tally.bytes, bytes, OVERDRAFT_MARGIN_BYTES) &&
           (t->tally.quotas == 0 || quotas_bear(&t->over.view, path, nodes, bytes));
}
