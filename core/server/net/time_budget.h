/* time_budget.h -- limits the time that one kind of work takes in one loop iteration.
 *
 * The clock is read once for every TIME_BUDGET_BATCH items, and first after one batch. An
 * iteration with few items therefore never reads it, and every iteration completes at least
 * two batches, however slow the machine is. */
#ifndef CORE_SERVER_NET_TIME_BUDGET_H
#define CORE_SERVER_NET_TIME_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

enum { TIME_BUDGET_BATCH = 16 };

struct time_budget {
    uint64_t (*now_us)(void);
    uint64_t limit_us;
    uint64_t started_us;
    uint64_t later_us; /* of work that the items leave for later in the iteration */
    uint32_t items;
    bool exhausted;
};

static inline void time_budget_reset(struct time_budget *b)
{
    b->later_us = b->items = 0;
    b->exhausted = false;
}

/* Call before each item. False: the item must wait until the budget is reset. */
static inline bool time_budget_take(struct time_budget *b)
{
    if (b->exhausted) return false;
    if (b->items == TIME_BUDGET_BATCH) {
        b->started_us = b->now_us();
    } else if (b->items > 0 && b->items % TIME_BUDGET_BATCH == 0) {
        b->exhausted = b->now_us() - b->started_us + b->later_us >= b->limit_us;
    }
    b->items++;
    return !b->exhausted;
}

/* The current item is as slow as a whole batch, so the next one reads the clock. */
static inline void time_budget_end_batch(struct time_budget *b)
{
    b->items += (TIME_BUDGET_BATCH - b->items % TIME_BUDGET_BATCH) % TIME_BUDGET_BATCH;
}

#endif
