/* backlog.h -- an upper bound on the total size of the unfinished items of a sequence.
 *
 * Items are numbered, and finish in order. Two sums take the place of a list of them, so the
 * total may include some finished items. It is 0 once all have finished. Pure. */
#ifndef CORE_BASE_BACKLOG_H
#define CORE_BASE_BACKLOG_H

#include <stdint.h>

struct backlog {
    struct backlog_part {
        uint64_t last; /* the number of its last item */
        uint64_t size;
    } older, newer;
};

static inline void backlog_add(struct backlog *b, uint64_t number, uint64_t size)
{
    b->newer.last = number;
    b->newer.size += size;
}

/* All items up to `number` have finished. */
static inline void backlog_finish(struct backlog *b, uint64_t number)
{
    if (number < b->older.last) return;
    b->older = number < b->newer.last ? b->newer : (struct backlog_part){ 0 };
    b->newer.size = 0;
}

static inline uint64_t backlog_size(const struct backlog *b)
{
    return b->older.size + b->newer.size;
}

#endif
