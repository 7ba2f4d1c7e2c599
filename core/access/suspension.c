#include "core/access/suspension.h"

#include <stdio.h>

#include "core/tree/node.h"

static bool is_number(struct bytes text, uint64_t number)
{
    char digits[24];

    snprintf(digits, sizeof digits, "%llu", (unsigned long long) number);
    return bytes_equal(text, bytes_str(digits));
}

bool suspension_is_active(struct kv_view *v)
{
    struct node n;

    return node_read_head(v, BYTES_LIT(SUSPENSION_NODE), &n);
}

/* The suspension has the zxid of the last write that was kept. */
bool suspension_covers(struct kv_view *v, uint64_t principal)
{
    struct buf path = { 0 };
    struct node n;

    if (principal < PRINCIPAL_KEYS_FIRST || !node_find(v, BYTES_LIT(SUSPENSION_NODE), &n) ||
        is_number(n.data, principal))
        return false;
    const uint64_t since = n.mzxid;

    principal_key_path(&path, principal);
    const bool is_older = node_read_head(v, buf_bytes(&path), &n) && n.czxid <= since;

    buf_fini(&path);
    return is_older;
}

bool suspension_is_needed(struct kv_view *v, uint64_t exempt)
{
    struct buf name = { 0 };
    bool needed = suspension_is_active(v);

    while (!needed &&
           node_child_next(v, BYTES_LIT(ACCESS_KEYS), buf_bytes(&name), KV_FORWARD, &name))
        needed = !is_number(buf_bytes(&name), exempt);
    buf_fini(&name);
    return needed;
}
