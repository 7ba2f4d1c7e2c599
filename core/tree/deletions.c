#include "core/tree/deletions.h"

#include <stdlib.h>

struct deleted_node {
    struct bytes path;
    uint64_t czxid;
    size_t acl_at, acl_len; /* in deletions.acls */
    int32_t aversion;
};

void deletions_fini(struct deletions *d)
{
    buf_fini(&d->nodes);
    buf_fini(&d->acls);
}

void deletions_clear(struct deletions *d)
{
    enum { KEPT_BYTES_MAX = 1 << 20 };

    buf_clear(&d->nodes);
    if (d->acls.cap > KEPT_BYTES_MAX) buf_fini(&d->acls);
    else buf_clear(&d->acls);
}

void deletions_add(struct deletions *d, struct bytes path, const struct node *n)
{
    const struct deleted_node node = { path, n->czxid, d->acls.len, n->acl.len,
                                       n->aversion };

    d->is_sorted = false;
    buf_put(&d->nodes, &node, sizeof node);
    buf_put_bytes_raw(&d->acls, n->acl);
}

/* By path, then by op: the addresses of the paths increase with the position of their ops. */
static int compare(const void *left, const void *right)
{
    const struct bytes a = ((const struct deleted_node *) left)->path;
    const struct bytes b = ((const struct deleted_node *) right)->path;
    const int order = bytes_cmp(a, b);

    return order != 0 ? order : (a.ptr > b.ptr) - (a.ptr < b.ptr);
}

bool deletions_find(struct deletions *d, struct bytes path, struct node *n)
{
    struct deleted_node *nodes = (void *) d->nodes.ptr;
    const struct deleted_node wanted = { .path = path };
    const size_t count = d->nodes.len / sizeof *nodes;
    size_t low = 0;

    if (!d->is_sorted && count > 1) qsort(nodes, count, sizeof *nodes, compare);
    d->is_sorted = true;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (compare(&nodes[middle], &wanted) < 0) low = middle + 1;
        else high = middle;
    }
    if (low == count || !bytes_equal(nodes[low].path, path)) return false;
    const struct deleted_node *node = &nodes[low];

    *n = (struct node){ .czxid = node->czxid, .aversion = node->aversion };
    if (node->acl_len > 0) n->acl = bytes_of(d->acls.ptr + node->acl_at, node->acl_len);
    return true;
}
