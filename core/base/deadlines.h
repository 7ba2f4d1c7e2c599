/* deadlines.h -- an intrusive binary heap of deadlines. It does not own its entries.
 * Pure. */
#ifndef CORE_BASE_DEADLINES_H
#define CORE_BASE_DEADLINES_H

#include <stddef.h>
#include <stdint.h>

struct deadline {
    uint64_t ms;
    uint64_t order; /* breaks ties: the lowest comes first */
    size_t place;   /* in the heap, from 1; 0 = not in it */
};

struct deadlines {
    struct deadline **heap; /* place 1 is kept at index 0 */
    size_t count, cap;
};

void deadlines_fini(struct deadlines *all); /* it is empty and usable again */

/* Adds the entry, or moves it if it is already in the heap. */
void deadlines_set(struct deadlines *all, struct deadline *d, uint64_t ms);
void deadlines_remove(struct deadlines *all, struct deadline *d); /* if it is there */
struct deadline *deadlines_due(const struct deadlines *all,
                               uint64_t now_ms); /* NULL: none */

#endif
