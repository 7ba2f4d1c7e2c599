#include "core/state/node_filter.h"

#include <stdlib.h>

#include "core/base/os_time.h"

static bool is_node(struct bytes key)
{
    return key.len > 0 && key.ptr[0] == 'n';
}

/* All four bits of a key are in one word, so a lookup costs one cache miss. */
static _Atomic uint64_t *word_of(const struct node_filter *f, uint64_t hash)
{
    return &f->words[hash % NODE_FILTER_WORDS];
}

static uint64_t bits_of(uint64_t hash)
{
    const uint64_t one = 1;

    return one << (hash >> 58) | one << (hash >> 52 & 63) | one << (hash >> 46 & 63) |
           one << (hash >> 40 & 63);
}

/* False if the bits were already set. Only the writer changes the words. */
static bool mark(struct node_filter *f, uint64_t hash)
{
    const uint64_t word = atomic_load_explicit(word_of(f, hash), memory_order_relaxed);

    atomic_store_explicit(word_of(f, hash), word | bits_of(hash), memory_order_relaxed);
    return (word & bits_of(hash)) != bits_of(hash);
}

void node_filter_fini(struct node_filter *f)
{
    free(f->words);
    buf_fini(&f->cursor);
}

bool node_filter_may_have(const struct node_filter *f, struct bytes key, uint64_t hash)
{
    if (!is_node(key) || atomic_load(&f->phase) != NODE_FILTER_READY) return true;
    const uint64_t word = atomic_load_explicit(word_of(f, hash), memory_order_relaxed);

    return (word & bits_of(hash)) == bits_of(hash);
}

bool node_filter_miss(struct node_filter *f, struct bytes key)
{
    if (!is_node(key) || ++f->misses % NODE_FILTER_MISSES != 0) return false;
    const enum node_filter_phase phase = atomic_load(&f->phase);

    if (phase == NODE_FILTER_READY && !atomic_load(&f->stale)) return false;
    if (phase == NODE_FILTER_READY || phase == NODE_FILTER_UNUSED) {
        atomic_store(&f->phase, NODE_FILTER_WANTED);
    }
    atomic_store(&f->chunk_due, true);
    return true;
}

void node_filter_add(struct node_filter *f, const struct kv_change *change)
{
    if (f->words == NULL || !is_node(change->key) || change->value.ptr == NULL) return;
    if (mark(f, change->hash) && ++f->added > f->scanned + NODE_FILTER_STALE_MIN) {
        atomic_store(&f->stale, true);
    }
}

static void begin_scan(struct node_filter *f)
{
    free(f->words);
    f->words = mem_zalloc(NODE_FILTER_WORDS * sizeof *f->words);
    f->scanned = f->added = 0;
    buf_clear(&f->cursor);
    buf_put_u8(&f->cursor, 'n');
    atomic_store(&f->stale, false);
    atomic_store(&f->phase, NODE_FILTER_SCANNING);
}

static void mark_scanned(void *ctx, struct bytes key, struct bytes value)
{
    struct node_filter *f = ctx;

    (void) value;
    f->scanned += mark(f, kv_hash(key, f->seed));
}

void node_filter_scan(struct node_filter *f, struct rocks *rocks)
{
    if (!atomic_exchange(&f->chunk_due, false)) return;
    if (atomic_load(&f->phase) == NODE_FILTER_WANTED) begin_scan(f);
    if (atomic_load(&f->phase) != NODE_FILTER_SCANNING) return;
    struct rocks_scan chunk = { .cursor = &f->cursor,
                                .end = BYTES_LIT("o"),
                                .bytes_max = NODE_FILTER_CHUNK_BYTES,
                                .until_us = os_us(CLOCK_MONOTONIC) + ROCKS_SCAN_US,
                                .each = mark_scanned,
                                .ctx = f };

    if (rocks_scan(rocks, &chunk)) atomic_store(&f->phase, NODE_FILTER_READY);
}
