#include <stdlib.h>

#include "core/watch/watch_inside.h"

void watch_park(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);
    struct watch_path *p = w->path;

    if (p->backlog == NULL) p->backlog = mem_zalloc(sizeof *p->backlog);
    watch_list_take(t, &p->watches, w, OF_PATH);
    watch_list_add(t, &p->backlog->watches, place, OF_PATH);
    p->backlog->count++;
    w->owner->parked++;
    w->parked = true;
}

void watch_leave_path(struct watch_table *t, struct watch *w)
{
    struct watch_backlog *b = w->path->backlog;

    watch_list_take(t, w->parked ? &b->watches : &w->path->watches, w, OF_PATH);
    if (!w->parked) return;
    w->parked = false;
    w->owner->parked--;
    if (--b->count > 0) return;
    t->range_bytes -= b->ranges_size * sizeof *b->ranges;
    free(b->ranges);
    free(b);
    w->path->backlog = NULL;
}

void watch_make_live(struct watch_table *t, uint32_t place)
{
    struct watch *w = watch_at(t, place);

    watch_leave_path(t, w);
    watch_list_add(t, &w->path->watches, place, OF_PATH);
}

/* The search begins at the end, where the watches that resume are. Returns 0 if none is parked. */
static uint32_t first_parked(const struct watch_table *t, uint64_t owner)
{
    const struct watch_owner *o = watch_owner_find(t, owner);

    if (o == NULL || o->parked == 0) return 0;
    size_t left = o->parked;

    for (uint32_t place = o->watches.last;; place = watch_at(t, place)->before[OF_OWNER]) {
        left -= watch_at(t, place)->parked;
        if (left == 0) return place;
    }
}

void watch_unpark(struct watch_table *t, uint64_t owner)
{
    for (uint32_t place = first_parked(t, owner); place != 0;
         place = watch_at(t, place)->next[OF_OWNER]) {
        if (watch_is_behind(watch_at(t, place))) watch_make_live(t, place);
    }
}

/* --- the transactions that hit a path --- */

static void merge_older_half(struct watch_backlog *b)
{
    const uint32_t merged = b->ranges_count / 2;

    b->ranges[merged].first = b->ranges[0].first;
    b->ranges_count -= merged;
    memmove(b->ranges, b->ranges + merged, b->ranges_count * sizeof *b->ranges);
}

static void make_room(struct watch_table *t, struct watch_backlog *b)
{
    if (b->ranges_size > 0 &&
        (b->ranges_size >= WATCH_RANGES_MAX || t->range_bytes >= WATCH_RANGE_BYTES_MAX)) {
        merge_older_half(b);
        return;
    }
    const uint32_t more = b->ranges_size == 0 ? 2 : b->ranges_size;

    b->ranges_size += more;
    b->ranges = mem_grow(b->ranges, b->ranges_size * sizeof *b->ranges);
    t->range_bytes += more * sizeof *b->ranges;
}

void watch_backlog_note(struct watch_table *t, struct watch_backlog *b, uint64_t zxid)
{
    if (b->ranges_count > 0 && b->ranges[b->ranges_count - 1].last + 1 >= zxid) {
        b->ranges[b->ranges_count - 1].last = zxid;
        return;
    }
    if (b->ranges_count == b->ranges_size) make_room(t, b);
    b->ranges[b->ranges_count++] = (struct zxid_range){ zxid, zxid };
}

static uint64_t next_hit_of(const struct watch_backlog *b, uint64_t zxid)
{
    uint32_t low = 0, high = b->ranges_count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (b->ranges[middle].last > zxid) high = middle;
        else low = middle + 1;
    }
    if (low == b->ranges_count) return UINT64_MAX;
    return b->ranges[low].first > zxid ? b->ranges[low].first : zxid + 1;
}

uint64_t watch_next_hit(const struct watch_table *t, uint64_t owner, uint64_t zxid)
{
    uint64_t next = UINT64_MAX;

    for (uint32_t place = first_parked(t, owner); place != 0 && next > zxid + 1;
         place = watch_at(t, place)->next[OF_OWNER]) {
        const struct watch *w = watch_at(t, place);
        const uint64_t hit =
            watch_is_behind(w) ? next_hit_of(w->path->backlog, zxid) : next;

        if (hit < next) next = hit;
    }
    return next;
}
