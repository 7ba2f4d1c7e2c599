#include "core/base/blob.h"

#include <stdlib.h>

#include "core/base/check.h"

struct blob *blob_join(struct bytes head, struct bytes tail)
{
    CHECK(head.len + tail.len <= UINT32_MAX);
    struct blob *b = mem_alloc(sizeof *b + head.len + tail.len);

    atomic_init(&b->refs, 1);
    b->len = (uint32_t) (head.len + tail.len);
    if (head.len > 0) memcpy(b->data, head.ptr, head.len);
    if (tail.len > 0) memcpy(b->data + head.len, tail.ptr, tail.len);
    return b;
}

struct blob *blob_new(struct bytes content)
{
    return blob_join(content, (struct bytes){ 0 });
}

struct blob *blob_ref(struct blob *b)
{
    if (b != NULL) atomic_fetch_add_explicit(&b->refs, 1, memory_order_relaxed);
    return b;
}

void blob_unref(struct blob *b)
{
    if (b == NULL) return;

    unsigned before = atomic_fetch_sub_explicit(&b->refs, 1, memory_order_acq_rel);

    CHECK(before > 0);
    if (before == 1) free(b);
}

struct bytes blob_bytes(const struct blob *b)
{
    return b == NULL ? (struct bytes){ 0 } : bytes_of(b->data, b->len);
}
