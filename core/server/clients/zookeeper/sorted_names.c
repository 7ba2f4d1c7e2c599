#include "core/server/clients/zookeeper/sorted_names.h"

#include <stdlib.h>

enum {
    /* Blocks are small, because each change in a multi searches one block. */
    BLOCK_BYTES = 1 << 10,
    /* With a block for each long name, every deletion would move the array of all blocks. */
    SPLIT_NAMES_MIN = 32,
    MERGED_NAMES_MAX = SPLIT_NAMES_MIN / 4,
    BEHIND_BYTES = 128, /* spare space for the rest of a reply */
};

static void runs_fini(struct zk_name_runs *all)
{
    for (size_t run = 0; run < all->runs_count; run++) {
        for (size_t i = 0; i < all->runs[run].blocks_count; i++)
            buf_fini(&all->runs[run].blocks[i]);
        free(all->runs[run].blocks);
    }
    free(all->runs);
}

void zk_names_fini(struct zk_names *set)
{
    runs_fini(&set->short_names);
    runs_fini(&set->long_names);
    *set = (struct zk_names){ 0 };
}

static struct zk_name_runs *runs_for(struct zk_names *set, struct bytes name)
{
    return name.len <= ZK_SHORT_NAME_BYTES_MAX ? &set->short_names : &set->long_names;
}

static struct buf *block_add(struct zk_name_blocks *n, size_t at)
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

static bool starts_after(const struct buf *block, struct bytes name)
{
    struct reader r = reader_of(buf_bytes(block));

    return bytes_cmp(jute_bytes(&r), name) > 0;
}

/* Returns the block in which `name` belongs: the last block whose first name is <= `name`, or
 * the first block if there is none. */
static size_t block_of(const struct zk_name_blocks *n, struct bytes name)
{
    size_t low = 0, high = n->blocks_count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        if (starts_after(&n->blocks[middle], name)) high = middle;
        else low = middle;
    }
    return low;
}

/* The same for runs. */
static size_t run_of(const struct zk_name_runs *all, struct bytes name)
{
    size_t low = 0, high = all->runs_count;

    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        if (starts_after(all->runs[middle].blocks, name)) high = middle;
        else low = middle;
    }
    return low;
}

static struct zk_name_blocks *run_add(struct zk_name_runs *all, size_t at)
{
    all->runs = mem_grow(all->runs, ++all->runs_count * sizeof *all->runs);
    memmove(all->runs + at + 1, all->runs + at,
            (all->runs_count - 1 - at) * sizeof *all->runs);
    all->runs[at] = (struct zk_name_blocks){ 0 };
    return &all->runs[at];
}

/* For a run that has changed: removes it if it is empty, and halves it if it is too long. */
static void run_tidy(struct zk_name_runs *all, size_t at)
{
    if (all->runs[at].blocks_count == 0) {
        free(all->runs[at].blocks);
        all->runs_count--;
        memmove(all->runs + at, all->runs + at + 1,
                (all->runs_count - at) * sizeof *all->runs);
    } else if (all->runs[at].blocks_count > ZK_RUN_BLOCKS_MAX) {
        struct zk_name_blocks *after = run_add(all, at + 1), *run = &all->runs[at];

        for (size_t i = ZK_RUN_BLOCKS_MAX / 2; i < run->blocks_count; i++)
            *block_add(after, after->blocks_count) = run->blocks[i];
        run->blocks_count = ZK_RUN_BLOCKS_MAX / 2;
    }
}

/* Returns the name's offset in the block, or the offset at which to insert it. */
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

/* Passes at most `index` names, and returns the offset of the next one. */
static size_t offset_of(const struct buf *block, size_t index, size_t *passed)
{
    struct reader r = reader_of(buf_bytes(block));

    for (*passed = 0; *passed < index && reader_left(&r) > 0; ++*passed)
        (void) jute_bytes(&r);
    return block->len - reader_left(&r);
}

static void block_remove(struct zk_name_blocks *n, size_t at)
{
    buf_fini(&n->blocks[at]);
    n->blocks_count--;
    memmove(n->blocks + at, n->blocks + at + 1, (n->blocks_count - at) * sizeof *n->blocks);
}

static void merge_if_small(struct zk_name_blocks *n, size_t at)
{
    size_t first, second;

    if (at + 1 >= n->blocks_count) return;
    (void) offset_of(&n->blocks[at], MERGED_NAMES_MAX, &first);
    (void) offset_of(&n->blocks[at + 1], MERGED_NAMES_MAX, &second);
    if (n->blocks[at].len + n->blocks[at + 1].len > BLOCK_BYTES / 2 &&
        first + second > MERGED_NAMES_MAX)
        return;
    buf_put_bytes_raw(&n->blocks[at], buf_bytes(&n->blocks[at + 1]));
    block_remove(n, at + 1);
}

/* For a block that has lost names. It keeps the number of blocks and their memory in proportion
 * to the bytes of the names. */
static void tidy(struct zk_name_blocks *n, size_t at)
{
    struct buf *block = &n->blocks[at];

    if (block->len == 0) {
        block_remove(n, at);
    } else {
        if (block->cap > 2 * block->len + BLOCK_BYTES / 4) {
            block->ptr = mem_grow(block->ptr, block->len);
            block->cap = block->len;
        }
        merge_if_small(n, at);
    }
    if (at > 0) merge_if_small(n, at - 1);
}

/* One long name exceeds BLOCK_BYTES, and must not cause a split for each name that joins it. */
static void split(struct zk_name_blocks *n, size_t at)
{
    size_t count;

    (void) offset_of(&n->blocks[at], SIZE_MAX, &count);
    if (count < SPLIT_NAMES_MIN) return;
    const size_t kept = offset_of(&n->blocks[at], count / 2, &count);
    struct buf *after = block_add(n, at + 1), *block = &n->blocks[at];

    buf_put(after, block->ptr + kept, block->len - kept);
    block->len = kept;
    merge_if_small(n, at + 1);
    tidy(n, at);
}

void zk_names_put(struct zk_names *set, struct bytes name)
{
    struct zk_name_runs *all = runs_for(set, name);

    if (all->runs_count == 0) (void) block_add(run_add(all, 0), 0);
    const size_t run = run_of(all, name);
    struct zk_name_blocks *n = &all->runs[run];
    const size_t at = block_of(n, name), size = name.len + 4;
    struct buf *block = &n->blocks[at];
    bool there;
    const size_t place = place_of(block, name, &there);

    if (there) return;
    const size_t behind = block->len - place;
    /* This only grows the block. The name is written to its position below. */
    jute_put_bytes(block, name);
    memmove(block->ptr + place + size, block->ptr + place, behind);
    struct buf one = { .ptr = block->ptr + place, .cap = size };
    jute_put_bytes(&one, name);
    set->bytes += size;
    set->count++;
    if (block->len > BLOCK_BYTES) split(n, at);
    run_tidy(all, run);
}

void zk_names_take_out(struct zk_names *set, struct bytes name)
{
    struct zk_name_runs *all = runs_for(set, name);
    bool there = false;

    if (all->runs_count == 0) return;
    const size_t run = run_of(all, name);
    struct zk_name_blocks *n = &all->runs[run];
    const size_t at = block_of(n, name), size = name.len + 4;
    struct buf *block = &n->blocks[at];
    const size_t place = place_of(block, name, &there);
    if (!there) return;
    memmove(block->ptr + place, block->ptr + place + size, block->len - place - size);
    block->len -= size;
    set->bytes -= size;
    set->count--;
    tidy(n, at);
    run_tidy(all, run);
}

void zk_names_append(struct zk_names *set, struct bytes name)
{
    struct zk_name_runs *all = runs_for(set, name);
    struct zk_name_blocks *n =
        all->runs_count == 0 ? run_add(all, 0) : &all->runs[all->runs_count - 1];
    struct buf *block = n->blocks_count == 0 ? NULL : &n->blocks[n->blocks_count - 1];

    if (block == NULL ||
        (block->len > BLOCK_BYTES / 2 && all->appended % (SPLIT_NAMES_MIN / 2) == 0))
        block = block_add(n, n->blocks_count);
    jute_put_bytes(block, name);
    run_tidy(all, all->runs_count - 1);
    all->appended++;
    set->bytes += name.len + 4;
    set->count++;
}

struct position {
    size_t run, block, offset;
};

/* NULL after the last block. */
static const struct buf *block_at(const struct zk_name_runs *all, struct position at)
{
    return at.run < all->runs_count ? &all->runs[at.run].blocks[at.block] : NULL;
}

/* Copies the names from `*at` on that sort before `name`, or all if it is null, and moves `*at`
 * past them. It scans only the last of their blocks, and no name of it twice. */
static void copy_before(const struct zk_name_runs *all, struct position *at,
                        struct bytes name, struct buf *out)
{
    for (const struct buf *block; (block = block_at(all, *at)) != NULL;) {
        const struct buf rest = { .ptr = block->ptr + at->offset,
                                  .len = block->len - at->offset };
        struct position next = { .run = at->run, .block = at->block + 1 };
        bool there;

        if (next.block == all->runs[next.run].blocks_count)
            next = (struct position){ .run = next.run + 1 };
        const struct buf *after = block_at(all, next);

        if (name.ptr != NULL && (after == NULL || starts_after(after, name))) {
            const size_t len = place_of(&rest, name, &there);

            buf_put(out, rest.ptr, len);
            at->offset += len;
            return;
        }
        buf_put(out, rest.ptr, rest.len);
        *at = next;
    }
}

void zk_names_copy(const struct zk_names *set, struct buf *out)
{
    const struct zk_name_runs *shorts = &set->short_names, *longs = &set->long_names;
    struct position at = { 0 };

    buf_reserve(out, set->bytes + BEHIND_BYTES);
    for (size_t run = 0; run < longs->runs_count; run++) {
        for (size_t i = 0; i < longs->runs[run].blocks_count; i++) {
            for (struct reader r = reader_of(buf_bytes(&longs->runs[run].blocks[i]));
                 reader_left(&r) > 0;) {
                const struct bytes name = jute_bytes(&r);

                copy_before(shorts, &at, name, out);
                jute_put_bytes(out, name);
            }
        }
    }
    copy_before(shorts, &at, (struct bytes){ 0 }, out);
}
