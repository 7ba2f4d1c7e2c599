/* t_heap.c -- the memory of a Lua state: blocks do not overlap, and after heap_restore() all
 * is as it was at heap_keep().
 *
 * Method: a seeded storm of blocks, each filled with a number of its own, which is read again
 * before the block moves or goes. Replay a failing storm with: SEED=<n> ./t_heap */
#include "core/base/rng.h"
#include "lua/sandbox/heap.h"
#include "tests/lib/tap.h"

enum { BLOCKS = 400, SIZE_MAX_ = 3000, STEPS = 5000, ROUNDS = 20 };

struct block {
    uint8_t *at; /* NULL: none */
    size_t size;
    uint8_t fill;
};

static struct rng rng;
static struct heap heap;
static struct block blocks[BLOCKS];

/* Mostly small, as Lua's are. */
static size_t any_size(void)
{
    return 1 + rng_below(&rng, rng_below(&rng, 8) == 0 ? SIZE_MAX_ : 200);
}

static bool is_whole(const struct block *b, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (b->at[i] != b->fill) return false;
    }
    return true;
}

static bool all_are_whole(void)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        if (blocks[i].at != NULL && !is_whole(&blocks[i], blocks[i].size)) return false;
    }
    return true;
}

static void fill(struct block *b)
{
    b->fill = (uint8_t) rng_next(&rng);
    memset(b->at, b->fill, b->size);
}

/* One block comes, moves, is written to or goes. */
static bool step(void)
{
    struct block *b = &blocks[rng_below(&rng, BLOCKS)];
    const size_t size = any_size();

    if (b->at == NULL) {
        b->at = heap_alloc(&heap, size);
        b->size = size;
        fill(b);
        return (uintptr_t) b->at % HEAP_STEP == 0;
    }
    if (!is_whole(b, b->size)) return false;
    if (rng_below(&rng, 3) == 0) {
        heap_free(&heap, b->at, b->size);
        b->at = NULL;
    } else if (rng_below(&rng, 2) == 0) {
        b->at = heap_move(&heap, b->at, b->size, size);
        if (!is_whole(b, b->size < size ? b->size : size)) return false;
        b->size = size;
        fill(b);
    } else {
        fill(b);
    }
    return true;
}

static bool storm(void)
{
    for (int i = 0; i < STEPS; i++) {
        if (!step()) return false;
    }
    return all_are_whole();
}

static void blocks_keep_their_content(void)
{
    heap_init(&heap);
    OK(storm());
}

static void check_restores(void)
{
    struct block kept[BLOCKS];
    int good = 0;

    memcpy(kept, blocks, sizeof kept);
    for (int i = 0; i < ROUNDS; i++) {
        const bool stormed = storm();

        heap_restore(&heap);
        memcpy(blocks, kept, sizeof kept);
        good += stormed && all_are_whole();
    }
    IS(good, ROUNDS);
    heap_fini(&heap);
}

static void all_is_as_it_was_kept(void)
{
    heap_keep(&heap);
    check_restores();
}

/* More than is copied: the pages that a run wrote to are put back, and no others. */
static void much_is_put_back_too(void)
{
    enum { MANY = 1500 };
    uint8_t *large = NULL, *at[MANY];
    bool good = true;

    heap_init(&heap);
    for (size_t i = 0; i < MANY; i++) {
        at[i] = heap_alloc(&heap, 900);
        memset(at[i], (int) i, 900);
    }
    large = heap_alloc(&heap, 3 << 20);
    memset(large, 7, 3 << 20);
    heap_keep(&heap);
    for (int round = 0; round < ROUNDS; round++) {
        for (size_t i = (size_t) round; i < MANY; i += 7) memset(at[i], 0xee, 900);
        large[1 << 20] = 1;
        heap_free(&heap, large, 3 << 20);
        memset(heap_alloc(&heap, 2 << 20), 1, 2 << 20);
        heap_restore(&heap);
        for (size_t i = 0; i < MANY; i++) {
            good = good && at[i][0] == (uint8_t) i && at[i][899] == (uint8_t) i;
        }
        good = good && large[1 << 20] == 7;
    }
    OK(good);
    heap_fini(&heap);
}

/* Runs write to the same pages, to new ones, and to more than are kept. */
static void pages_are_put_back_whether_they_are_kept_or_dropped(void)
{
    enum { PAGE = 4096, PAGES = 300, BYTES = PAGE * PAGES };
    static uint8_t sevens[BYTES];
    int good = 0;

    heap_init(&heap);
    uint8_t *large = memset(heap_alloc(&heap, BYTES), 7, BYTES);

    memset(sevens, 7, BYTES);
    heap_keep(&heap);
    for (int round = 0; round < 10 * ROUNDS; round++) {
        const size_t reach = round % 50 < 20 ? 3 * PAGE : BYTES;

        for (int i = 0; i < (round % 50 == 49 ? 2 * PAGES : 2); i++) large[rng_below(&rng, reach)] = 1;
        heap_restore(&heap);
        good += memcmp(large, sevens, BYTES) == 0;
    }
    IS(good, 10 * ROUNDS);
    heap_fini(&heap);
}

/* Of every 50 blocks, 10 in a row stay in use. */
static void long_free_stretches_are_not_copied(void)
{
    enum { BYTES = 48 };

    heap_init(&heap);
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = (struct block){ .at = heap_alloc(&heap, BYTES), .size = BYTES };
        fill(&blocks[i]);
    }
    for (size_t i = 0; i < BLOCKS; i++) {
        if (i % 50 < 10) continue;
        heap_free(&heap, blocks[i].at, BYTES);
        blocks[i].at = NULL;
    }
    heap_keep(&heap);
    IS(heap.copy_len, BLOCKS / 5 * BYTES);
    check_restores();
}

/* The address sanitizer's build has no shelf. */
static void a_heap_that_is_large_from_the_start_is_restored_only_by_the_page(void)
{
    heap_init(&heap);
    heap.shelf.takes_all = true;
    memset(blocks, 0, sizeof blocks);
    OK(storm());
    memset(heap_alloc(&heap, 1 << 20), 7, 1 << 20);
    heap_keep(&heap);
    OK(HEAP_SMALL_MAX == 0 || heap.copy_len == 0);
    check_restores();
}

int main(void)
{
    rng_init(&rng, tap_seed(1));
    TEST(blocks_keep_their_content);
    TEST(all_is_as_it_was_kept);
    TEST(long_free_stretches_are_not_copied);
    TEST(much_is_put_back_too);
    TEST(pages_are_put_back_whether_they_are_kept_or_dropped);
    TEST(a_heap_that_is_large_from_the_start_is_restored_only_by_the_page);
    return tap_done();
}
