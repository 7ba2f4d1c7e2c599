/* feed_inside.h -- what the files of the feed share.
 *
 *     feed.c            arming, and firing live watches
 *     feed_loaders.c    the owners that have replays or snapshots
 *     feed_replays.c    catching up from the log
 *     feed_snapshots.c  sending what is there already */
#ifndef CORE_WATCH_FEED_INSIDE_H
#define CORE_WATCH_FEED_INSIDE_H

#include "core/watch/feed.h"

/* An owner that has replays or snapshots. It is freed with the last of them. */
struct loader {
    struct table_link link;
    uint64_t owner;
    struct list awake, paging;      /* of the feed's lists with these names */
    struct user_turns *turns;       /* of its user in `paging`; may be NULL */
    struct list replays, snapshots; /* all that it has */
    struct list ready;              /* its snapshots that do not wait for the disk */
    uint32_t snapshots_count;
    bool has_queue; /* further snapshots may wait as queued watches */
};

/* Watches of one owner on their way through the log. */
struct replay {
    struct list all; /* of feed->replays */
    struct list of_loader;
    struct loader *loader;
    struct watch_run *run;
    struct buf tags; /* u64 each */
    uint64_t tag;    /* the last of them */
    uint64_t slot;   /* the next to be looked at */
    uint64_t passed; /* the last zxid of that slot that was looked at; 0: none */
};

struct snapshot {
    struct list queue; /* of loader->ready or feed->asked */
    struct list of_loader;
    struct loader *loader;
    uint64_t id;
    bool value;
    struct watch_run *run; /* of its watch */
    struct walk walk;
    uint64_t number;
    bool read; /* its next page: io.ahead */
};

struct loader *loader_find(const struct feed *f, uint64_t owner); /* NULL: it has none */
struct loader *loader_take(struct feed *f, uint64_t owner);
/* Call it when the loader's lists have changed. It may free the loader. */
void loader_settle(struct feed *f, struct loader *l);
/* True: the owner has much unread, and no turn visits it before feed_wake(). */
bool loader_waits(struct feed *f, struct loader *l);

static inline bool loader_is_awake(const struct loader *l)
{
    return !list_empty(&l->awake);
}

static inline bool loader_may_dequeue(const struct loader *l)
{
    return l->has_queue && l->snapshots_count < FEED_SNAPSHOTS_AT_ONCE;
}

void replay_join(struct feed *f, struct watch_spec spec, uint64_t slot, uint64_t tag);
void replay_free(struct feed *f, struct replay *r);
void replays_turn(struct feed *f);

void feed_snapshot_begin(struct feed *f, struct watch_spec spec);
void feed_snapshot_free(struct feed *f, struct snapshot *s);
void feed_snapshots_turn(struct feed *f, struct kv_view *view, uint64_t zxid);

#endif
