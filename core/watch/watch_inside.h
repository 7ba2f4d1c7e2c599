/* watch_inside.h -- what the files of the table of watches share, for them only.
 *
 *     watch.c          places, ids, paths, owners: arming, and the end of a watch
 *     watch_parking.c  watches that wait, and the transactions that they miss
 *     watch_fire.c     what a transaction fires */
#ifndef CORE_WATCH_WATCH_INSIDE_H
#define CORE_WATCH_WATCH_INSIDE_H

#include <assert.h>

#include "core/watch/watch.h"

enum { WATCH_CHUNK = 1024 };

enum list_of { OF_PATH = 0, OF_OWNER = 1 };

struct zxid_range {
    uint64_t first, last;
};

struct watch_backlog { /* of a path; goes with its last parked watch */
    struct watch_place watches;
    uint32_t count;
    uint32_t ranges_count, ranges_size;
    struct zxid_range *ranges; /* ascending; they include every hit since the first parking */
};

struct watch_path { /* goes with its last watch */
    struct table_link link;
    struct watch_place watches;    /* the live ones */
    struct watch_backlog *backlog; /* NULL: none is parked */
    uint32_t hit; /* its entry in hit_paths + 1; 0 = the transaction has not hit it */
    uint16_t len;
    uint8_t what; /* of all watches that it has had */
    bool tree; /* watches of the tree below it: apart from those of the node */
    uint8_t bytes[];
};

struct watch_owner { /* goes with its last watch */
    struct table_link link;
    uint64_t handle;
    struct watch_place watches; /* in the order of arming */
    size_t count, parked;
    uint64_t *account; /* as in struct watch_spec */
    uint64_t weight;   /* of all its watches */
    struct list dropped; /* of the table's list; the owner then has no handle and no account */
    uint32_t queue; /* the first of its watches that may be queued; 0 = none */
    uint32_t group; /* its group of the transaction at hand + 1; 0 = not concerned yet */
};

struct watch {
    struct watch_path *path; /* NULL: the place is free */
    struct watch_owner *owner;
    struct watch_run *run;
    uint64_t id, since;
    uint32_t next[2], before[2]; /* by enum list_of */
    uint32_t chain;              /* the next of its chain of ids */
    unsigned what : 3;
    unsigned once : 1, value : 1, queued : 1, filtered : 1, parked : 1;
};

static_assert(sizeof(struct watch) == 64, "what a million of them take");

static inline struct watch *watch_at(const struct watch_table *t, uint32_t place)
{
    return &t->chunks[(place - 1) / WATCH_CHUNK][(place - 1) % WATCH_CHUNK];
}

/* Its place is free, or waits for watch_reclaim(). */
static inline bool watch_has_ended(const struct watch *w)
{
    return w->path == NULL || !list_empty(&w->owner->dropped);
}

static inline bool watch_is_resuming(const struct watch *w)
{
    return w->run != NULL && !w->run->live;
}

/* It is parked only because its owner is behind. */
static inline bool watch_is_behind(const struct watch *w)
{
    return w->parked && !w->queued && !watch_is_resuming(w);
}

static inline void watch_list_add(struct watch_table *t, struct watch_place *list,
                                  uint32_t place, enum list_of which)
{
    watch_at(t, place)->before[which] = list->last;
    watch_at(t, place)->next[which] = 0;
    if (list->last == 0) list->first = place;
    else watch_at(t, list->last)->next[which] = place;
    list->last = place;
}

static inline void watch_list_take(struct watch_table *t, struct watch_place *list,
                                   const struct watch *w, enum list_of which)
{
    const uint32_t next = w->next[which], before = w->before[which];

    if (before == 0) list->first = next;
    else watch_at(t, before)->next[which] = next;
    if (next == 0) list->last = before;
    else watch_at(t, next)->before[which] = before;
}

struct watch_owner *watch_owner_find(const struct watch_table *t, uint64_t handle);

void watch_park(struct watch_table *t, uint32_t place);
void watch_make_live(struct watch_table *t, uint32_t place);
/* Takes the watch off its path, parked or not. */
void watch_leave_path(struct watch_table *t, struct watch *w);
void watch_backlog_note(struct watch_table *t, struct watch_backlog *b, uint64_t zxid);

void watch_release(struct watch_table *t, uint32_t place);
/* Takes a dropped watch off its path, which is several times faster than releasing it. */
void watch_set_aside(struct watch_table *t, uint32_t place);

/* The paths of trees are hashed part by part, from the table's seed for the root, so that those
 * above a path are hashed on the way: `*at` moves to the end of the part. */
uint64_t watch_hash_part(struct bytes path, size_t *at, uint64_t hash);
uint64_t watch_hash_path(const struct watch_table *t, struct bytes path, bool tree);
struct watch_path *watch_path_find(const struct watch_table *t, struct bytes path,
                                   uint64_t hash, bool tree);

#endif
