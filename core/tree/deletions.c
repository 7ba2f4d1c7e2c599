#include "core/tree/deletions.h"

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
    buf_clear(&d->nodes);
    buf_clear(&d->acls);
}

void deletions_add(struct deletions *d, struct bytes path, const struct node *n)
{
    const struct deleted_node node = { path, n->czxid, d->acls.len, n->acl.len,
                                       n->aversion };

    buf_put(&d->nodes, &node, sizeof node);
    buf_put_bytes_raw(&d->acls, n->acl);
}

/* The addresses of the paths increase with the position of their ops. */
static size_t first_from(const struct deleted_node *nodes, size_t count, struct bytes path)
{
    size_t low = 0;

    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if ((uintptr_t) nodes[middle].path.ptr < (uintptr_t) path.ptr) low = middle + 1;
        else high = middle;
    }
    return low;
}

bool deletions_find(const struct deletions *d, struct bytes path, struct node *n)
{
    const struct deleted_node *nodes = (const void *) d->nodes.ptr;
    const size_t count = d->nodes.len / sizeof *nodes;

    for (size_t i = first_from(nodes, count, path); i < count; i++) {
        const struct deleted_node *node = &nodes[i];

        if (!bytes_equal(node->path, path)) continue;
        *n = (struct node){ .czxid = node->czxid, .aversion = node->aversion };
        if (node->acl_len > 0) n->acl = bytes_of(d->acls.ptr + node->acl_at, node->acl_len);
        return true;
    }
    return false;
}
