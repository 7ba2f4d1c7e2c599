/* heap.h -- the memory of one Lua state, which can be put back to what it was.
 *
 * All that a Lua state is lies in the memory that its allocator gave: its stack, its tables,
 * its strings, what its garbage collector knows. heap_keep() copies the bytes that are in use;
 * heap_restore() puts them back, and frees what came since. So a state forgets all that a run
 * did, whatever it was, for the price of copying some ten kilobytes: less than to let the
 * garbage collector find what the run left behind.
 *
 * More than some hundred kilobytes, as a recipe has that brings long tables, are put back by
 * the page instead: only what runs have written is copied (heap_pages.h). So constant data
 * costs a run little, however much it is.
 *
 * Small blocks are cut from chunks, and a block given back waits in a list of its size. A
 * large one is a chunk of its own. With the address sanitizer each is, so that it sees every
 * byte beyond a block.
 *
 * Invariant E1  After heap_restore() every byte that was in use at heap_keep() is as it was
 *               then, at the same address, and no other block is in use. */
#ifndef LUA_SANDBOX_HEAP_H
#define LUA_SANDBOX_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/bytes.h"
#include "core/base/list.h"
#include "lua/sandbox/heap_pages.h"

enum {
    HEAP_STEP = 16, /* blocks are multiples of that */
    HEAP_SIZES = 64,
#ifdef __SANITIZE_ADDRESS__
    HEAP_SMALL_MAX = 0,
#else
    HEAP_SMALL_MAX = HEAP_STEP * HEAP_SIZES,
#endif
};

/* Where the next small block comes from. */
struct heap_cut {
    uint8_t *next, *end;    /* what is left of the newest chunk of small blocks */
    void *idle[HEAP_SIZES]; /* given back, by size */
};

/* What a large state asks for before heap_keep() lies in one piece, as far as it goes. */
enum { HEAP_SHELF_BYTES = 32 << 20 };
struct heap_shelf {
    uint8_t *base; /* NULL: not asked for yet */
    size_t used;
    size_t before; /* bytes that were asked for before it began */
    bool takes_all; /* set it before the first block of a state that will be large */
    bool is_frozen; /* it is put back by the page */
    struct heap_pages pages;
};

struct heap {
    struct list chunks; /* since heap_keep(), if that was called */
    struct list copied; /* before it, but for what is put back by the page */
    struct buf spans;   /* the stretches of `copied` that were in use */
    uint8_t *copy;      /* their content, one after another */
    size_t copy_len;
    struct heap_cut cut, kept;
    struct heap_shelf shelf;
    bool is_kept;
};

void heap_init(struct heap *h);
void heap_fini(struct heap *h); /* frees every block */

/* `size` is not 0. Moving keeps what fits of the content. */
void *heap_alloc(struct heap *h, size_t size);
void *heap_move(struct heap *h, void *block, size_t size_old, size_t size);
void heap_free(struct heap *h, void *block, size_t size);

void heap_keep(struct heap *h); /* once; before any heap_restore() */
void heap_restore(struct heap *h);
size_t heap_kept_bytes(const struct heap *h); /* the memory that it holds between runs */

#endif
