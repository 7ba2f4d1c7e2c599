/* io_budget.h -- limits how long one attempt at a transaction or query may block on the
 * disk.
 *
 * A recipe's reads cannot be prefetched, and a cache miss blocks the event loop. After a
 * few milliseconds of disk waits, the attempt is aborted before its next read and
 * retried in a later loop iteration. The data that it read stays cached, so each retry
 * gets further. The budget grows with every retry, so a recipe that reads different
 * nodes each time still finishes.
 *
 * Copying large cells into the cache is slow even without a disk wait, so the first attempts
 * are also limited in bytes. Later ones are not: the cache would not keep what they load.
 *
 * Pure: the view's lowest layer measures the time (kv.h). */
#ifndef CORE_TREE_IO_BUDGET_H
#define CORE_TREE_IO_BUDGET_H

#include "core/kv/kv.h"

enum {
    IO_BUDGET_US = 3000,
    IO_BUDGET_MORE_US = 30, /* the extra budget for each earlier attempt */
    /* If an attempt's reads take at most this long in total, only its disk waits are
     * charged. The time for its cached reads is included in the fixed cost of a write. */
    IO_BUDGET_FREE_US = 100,
    IO_BUDGET_BYTES = 5 << 20,
    IO_BUDGET_BYTES_TRIES = 10,
    /* Work that should rarely be repeated starts with this many tries, which give it 30 ms. */
    IO_BUDGET_LONG_TRIES = 900,
};

struct io_budget {
    const struct kv_view *view;
    uint64_t began_us, max_us; /* measured by kv_waited_us() */
    uint64_t took_before_us;   /* measured by kv_took_us() */
    uint64_t loaded_before;    /* measured by kv_loaded_bytes() */
    uint32_t tries;
    bool is_final; /* of tx_seeks_begin() */
    bool gave_way; /* also after a paused seek (tx_seek_view()) */
};

/* `tries` is the number of earlier attempts that were aborted. */
static inline struct io_budget io_budget_of(const struct kv_view *v, uint32_t tries)
{
    return (struct io_budget){ .view = v,
                               .began_us = kv_waited_us(v),
                               .took_before_us = kv_took_us(v),
                               .loaded_before = kv_loaded_bytes(v),
                               .tries = tries,
                               .max_us =
                                   IO_BUDGET_US + (uint64_t) tries * IO_BUDGET_MORE_US };
}

static inline uint64_t io_budget_spent_us(const struct io_budget *p)
{
    return kv_waited_us(p->view) - p->began_us;
}

/* Returns the read time to charge to this loop iteration. If the reads took at most
 * IO_BUDGET_FREE_US, that is only the time spent waiting for the disk. Otherwise it is the
 * time of all reads, including cached reads. */
static inline uint64_t io_budget_cost_us(const struct io_budget *p)
{
    const uint64_t took_us = kv_took_us(p->view) - p->took_before_us;

    return took_us > IO_BUDGET_FREE_US ? took_us : io_budget_spent_us(p);
}

/* For other work whose result stays cached, such as compiling permission rules. */
static inline void io_budget_reduce(struct io_budget *p, uint64_t us)
{
    p->max_us -= us < p->max_us ? us : p->max_us;
}

static inline bool io_budget_is_exhausted(const struct io_budget *p)
{
    return io_budget_spent_us(p) >= p->max_us ||
           (kv_loaded_bytes(p->view) - p->loaded_before >= IO_BUDGET_BYTES &&
            p->tries < IO_BUDGET_BYTES_TRIES && !p->is_final);
}

/* For work that should rarely be repeated, in an attempt that began without IO_BUDGET_LONG_TRIES. */
static inline bool io_budget_has_waited_long(const struct io_budget *p)
{
    return io_budget_spent_us(p) >= p->max_us + IO_BUDGET_LONG_TRIES * IO_BUDGET_MORE_US;
}

#endif
