/* deadlines.h -- an intrusive binary heap of deadlines. It does not own its entries.
 * Pure. */
#ifndef CORE_BASE_DEADLINES_H
#define CORE_BASE_DEADLINES_H

#include <stddef.h>
#include <stdint.h>

struct deadline {
    uint64_t ms;
    uint64_t order; /* breaks ties between equal deadlines: lowest first */
    /* The position in the heap, counted from 1, or 0 if the entry is not in the heap. */
    size_t place;
};

struct deadlines {
    struct deadline **heap; /* position 1 is stored at index 0 */
    size_t count, cap;
};

void deadlines_fini(struct deadlines *all); /* leaves the heap empty and reusable */

/* Adds the entry, or moves it if it is already in the heap. */
void deadlines_set(struct deadlines *all, struct deadline *d, uint64_t ms);
/* Does nothing if the entry is not in the heap. */
void deadlines_remove(struct deadlines *all, struct deadline *d);
/* Returns the earliest entry that is due, or NULL. */
struct deadline *deadlines_due(const struct deadlines *all, uint64_t now_ms);

#endif
