#include "core/server/clients/zookeeper/sorted_names.h"

#include <stdlib.h>

enum {
    BLOCK_BYTES = 32 << 10, /* a change moves half of them */
    BEHIND_BYTES = 128,     /* room for what stands behind them in a reply */
};

void zk_names_fini(struct zk_names *n)
{
    for (size_t i = 0; i < n->blocks_count; i++) buf_fini(&n->blocks[i]);
    free(n->blocks);
    *n = (struct zk_names){ 0 };
}

static struct buf *block_add(struct zk_names *n, size_t at)
{
    if (n->blocks_count == n->blocks_size) {
        n->blocks_size = 2 * n->blocks_size + 8;
        n->blocks = mem_grow(n->blocks, n->blocks_size * sizeof *n->blocks);
    }
    memmove(n->blocks + at + 1, n->blocks + at, (n->blocks_count - at) * sizeof *n->blocks);
    n->blocks_count++;
    n->blocks[at] = (struct buf){ 0 };
    return &n->blocks[at];
}

/* The last block that begins with this name or one before it; else the first. */
static size_t block_of(const struct zk_names *n, struct bytes name)
{
    size_t low = 0, high = n->blocks_count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        struct reader r = reader_of(buf_bytes(&n->blocks[middle]));
        if (bytes_cmp(jute_bytes(&r), name) <= 0) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Where the name stands in its block, or would. */
static size_t place_of(const struct buf *block, struct bytes name, bool *there)
{
    struct reader r = reader_of(buf_bytes(block));

    *there = false;
    while (reader_left(&r) > 0) {
        const size_t at = block->len - reader_left(&r);
        const int order = bytes_cmp(jute_bytes(&r), name);
        *there = order == 0;
        if (order >= 0) return at;
    }
    return block->len;
}

static void split(struct zk_names *n, size_t at)
{
    struct buf *after = block_add(n, at + 1), *block = &n->blocks[at];
    struct reader r = reader_of(buf_bytes(block));

    while (reader_left(&r) > block->len / 2) (void) jute_bytes(&r);
    const size_t kept = block->len - reader_left(&r);
    buf_put(after, block->ptr + kept, block->len - kept);
    block->len = kept;
}

void zk_names_put(struct zk_names *n, struct bytes name)
{
    if (n->blocks_count == 0) (void) block_add(n, 0);
    const size_t at = block_of(n, name), size = name.len + 4;
    struct buf *block = &n->blocks[at];
    bool there;
    const size_t place = place_of(block, name, &there);

    if (there) return;
    const size_t behind = block->len - place;
    jute_put_bytes(block, name); /* has room made */
    memmove(block->ptr + place + size, block->ptr + place, behind);
    struct buf one = { .ptr = block->ptr + place, .cap = size };
    jute_put_bytes(&one, name);
    n->bytes += size;
    n->count++;
    if (block->len > BLOCK_BYTES) split(n, at);
}

void zk_names_take_out(struct zk_names *n, struct bytes name)
{
    bool there = false;

    if (n->blocks_count == 0) return;
    const size_t at = block_of(n, name), size = name.len + 4;
    struct buf *block = &n->blocks[at];
    const size_t place = place_of(block, name, &there);
    if (!there) return;
    memmove(block->ptr + place, block->ptr + place + size, block->len - place - size);
    block->len -= size;
    n->bytes -= size;
    n->count--;
    if (block->len > 0) return;
    buf_fini(block);
    n->blocks_count--;
    memmove(block, block + 1, (n->blocks_count - at) * sizeof *block);
}

void zk_names_append(struct zk_names *n, struct bytes name)
{
    struct buf *block = n->blocks_count == 0 ? NULL : &n->blocks[n->blocks_count - 1];

    if (block == NULL || block->len > BLOCK_BYTES / 2)
        block = block_add(n, n->blocks_count);
    jute_put_bytes(block, name);
    n->bytes += name.len + 4;
    n->count++;
}

void zk_names_copy(const struct zk_names *n, struct buf *out)
{
    buf_reserve(out, n->bytes + BEHIND_BYTES);
    for (size_t i = 0; i < n->blocks_count; i++) {
        buf_put_bytes_raw(out, buf_bytes(&n->blocks[i]));
    }
}
