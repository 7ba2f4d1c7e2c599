/* io_budget.h -- how long one try at a transaction or a query may wait for the disk.
 *
 * Nobody knows beforehand what a function will read, and everybody waits while it reads. So
 * a try that has waited for some milliseconds GIVES WAY before its next read: it is
 * dropped, and made again in a later turn. What it has read is in memory then, so each try
 * gets further. Later tries are more patient, so that even one that reads other nodes each
 * time ends.
 *
 * Pure: the lowest layer of the view does the measuring (kv.h). */
#ifndef CORE_TREE_IO_BUDGET_H
#define CORE_TREE_IO_BUDGET_H

#include "core/kv/kv.h"

enum {
    IO_BUDGET_US = 3000,
    IO_BUDGET_MORE_US = 30,  /* for each try before */
    IO_BUDGET_FREE_US = 100, /* the reads of a small write, which are counted with it */
};

struct io_budget {
    const struct kv_view *view;
    uint64_t began_us, max_us; /* by kv_waited_us() */
    uint64_t took_before_us;   /* by kv_took_us() */
    bool gave_way;
};

/* `tries`: how many gave way before this one. */
static inline struct io_budget io_budget_of(const struct kv_view *v, uint32_t tries)
{
    return (struct io_budget){ .view = v,
                               .began_us = kv_waited_us(v),
                               .took_before_us = kv_took_us(v),
                               .max_us =
                                   IO_BUDGET_US + (uint64_t) tries * IO_BUDGET_MORE_US };
}

static inline uint64_t io_budget_spent_us(const struct io_budget *p)
{
    return kv_waited_us(p->view) - p->began_us;
}

/* Of its turn. Reads that need no disk make no try give way, as the next one would be no
 * faster; but fewer tries fit into a turn. */
static inline uint64_t io_budget_cost_us(const struct io_budget *p)
{
    const uint64_t took_us = kv_took_us(p->view) - p->took_before_us;

    return took_us > IO_BUDGET_FREE_US ? took_us : io_budget_spent_us(p);
}

static inline bool io_budget_is_exhausted(const struct io_budget *p)
{
    return io_budget_spent_us(p) >= p->max_us;
}

#endif
