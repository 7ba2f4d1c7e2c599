#include "core/base/deadlines.h"

#include <stdlib.h>

#include "core/base/bytes.h"

static bool is_before(const struct deadline *a, const struct deadline *b)
{
    return a->ms != b->ms ? a->ms < b->ms : a->order < b->order;
}

static struct deadline *at(const struct deadlines *all, size_t place)
{
    return all->heap[place - 1];
}

static void put(struct deadlines *all, size_t place, struct deadline *d)
{
    all->heap[place - 1] = d;
    d->place = place;
}

/* Sifts `d` up or down from the vacant position `place`. */
static void settle(struct deadlines *all, size_t place, struct deadline *d)
{
    for (; place > 1 && is_before(d, at(all, place / 2)); place /= 2) {
        put(all, place, at(all, place / 2));
    }
    for (size_t child; (child = 2 * place) <= all->count; place = child) {
        if (child < all->count && is_before(at(all, child + 1), at(all, child))) child++;
        if (!is_before(at(all, child), d)) break;
        put(all, place, at(all, child));
    }
    put(all, place, d);
}

void deadlines_fini(struct deadlines *all)
{
    free(all->heap);
    *all = (struct deadlines){ 0 };
}

void deadlines_set(struct deadlines *all, struct deadline *d, uint64_t ms)
{
    if (d->place == 0 && all->count == all->cap) {
        all->cap = all->cap == 0 ? 64 : 2 * all->cap;
        all->heap = mem_grow(all->heap, all->cap * sizeof *all->heap);
    }
    d->ms = ms;
    settle(all, d->place == 0 ? ++all->count : d->place, d);
}

void deadlines_remove(struct deadlines *all, struct deadline *d)
{
    if (d->place == 0) return;
    struct deadline *last = at(all, all->count--);

    if (last != d) settle(all, d->place, last);
    d->place = 0;
}

struct deadline *deadlines_due(const struct deadlines *all, uint64_t now_ms)
{
    return all->count > 0 && at(all, 1)->ms <= now_ms ? at(all, 1) : NULL;
}
