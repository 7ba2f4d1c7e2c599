#include "core/tree/id_sequence.h"

#include "core/tree/node.h"

bool id_sequence_skipped(struct kv_view *v, uint64_t *count)
{
    struct node n;

    *count = 0;
    if (!node_find(v, BYTES_LIT(ID_SEQUENCE_SKIPPED_NODE), &n)) return true;
    if (n.data.len == 0 || n.data.len >= ID_SEQUENCE_DIGITS_MAX) return false;
    for (size_t i = 0; i < n.data.len; i++) {
        if (n.data.ptr[i] < '0' || n.data.ptr[i] > '9') return false;
        *count = *count * 10 + (uint64_t) (n.data.ptr[i] - '0');
    }
    return true;
}
