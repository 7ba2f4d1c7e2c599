/* events.c -- a binary heap of what is to come, by (time, order). */
#include <stdlib.h>

#include "core/base/check.h"
#include "tests/sim/world/world.h"

struct happening {
    uint64_t at_us, order; /* order: ties go by when they were scheduled */
    happen_fn run;
    void *ctx;
};

struct events {
    struct happening *heap;
    size_t count, cap;
    uint64_t order;
};

static bool earlier(const struct happening *a, const struct happening *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

static void swap(struct happening *a, struct happening *b)
{
    struct happening c = *a;

    *a = *b;
    *b = c;
}

void events_init(struct world *w)
{
    w->events = mem_zalloc(sizeof *w->events);
}

void events_fini(struct world *w)
{
    free(w->events->heap);
    free(w->events);
}

uint64_t world_now_us(const struct world *w)
{
    return w->now_us;
}

void world_at(struct world *w, uint64_t delay_us, happen_fn run, void *ctx)
{
    struct events *e = w->events;
    size_t i = e->count++;

    if (e->count > e->cap) {
        e->cap = e->cap == 0 ? 1024 : 2 * e->cap;
        e->heap = mem_grow(e->heap, e->cap * sizeof *e->heap);
    }
    e->heap[i] = (struct happening){ w->now_us + delay_us, ++e->order, run, ctx };
    while (i > 0 && earlier(&e->heap[i], &e->heap[(i - 1) / 2])) {
        swap(&e->heap[i], &e->heap[(i - 1) / 2]);
        i = (i - 1) / 2;
    }
}

static struct happening take_first(struct events *e)
{
    struct happening first = e->heap[0];
    size_t i = 0;

    e->heap[0] = e->heap[--e->count];
    for (;;) {
        size_t least = i, child = 2 * i + 1;

        for (size_t c = child; c < child + 2 && c < e->count; c++) {
            if (earlier(&e->heap[c], &e->heap[least])) least = c;
        }
        if (least == i) return first;
        swap(&e->heap[i], &e->heap[least]);
        i = least;
    }
}

bool events_run_next(struct world *w)
{
    struct happening next;

    if (w->events->count == 0) return false;
    next = take_first(w->events);
    CHECK(next.at_us >= w->now_us);
    w->now_us = next.at_us;
    w->stats.events++;
    next.run(w, next.ctx);
    return true;
}
