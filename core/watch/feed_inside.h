/* feed_inside.h -- what the files of the feed share.
 *
 *     feed.c            arming, and firing live watches
 *     feed_loaders.c    the owners that have work, and reading the log for them
 *     feed_behind.c     owners that are behind
 *     feed_replays.c    watches that resume
 *     feed_snapshots.c  sending what is there already */
#ifndef CORE_WATCH_FEED_INSIDE_H
#define CORE_WATCH_FEED_INSIDE_H

#include "core/watch/feed.h"

/* An owner that is behind, or has replays or snapshots. It is freed when none of that holds. */
struct loader {
    struct table_link link;
    uint64_t owner;
    bool is_behind;
    uint64_t position;              /* feed_position() */
    struct list replays, snapshots; /* all that it has */
    struct list ready;              /* its snapshots that do not wait for the disk */
    uint32_t snapshots_count;
    bool has_queue; /* further snapshots may wait as queued watches */
};

/* Watches of one owner on their way through the log. */
struct replay {
    struct list of_group; /* empty while its owner is behind or has no room */
    struct list of_loader;
    struct loader *loader;
    struct watch_run *run;
    struct buf tags; /* u64 each */
    uint64_t tag;    /* the last of them */
    uint64_t passed; /* the last zxid that was looked at */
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
/* Sets f->changes to those of an applied transaction. False: the log no longer has it. */
bool feed_load_changes(struct feed *f, uint64_t zxid);

/* The owner has got all events up to `position`. Does nothing if it is behind already. */
void feed_fall_behind(struct feed *f, uint64_t owner, uint64_t position);
/* A watch_fire_fn for watches that do not resume, with the feed as its context. */
void feed_deliver(void *ctx, uint64_t owner, uint64_t zxid, const struct changes *changes,
                  const struct watch_firing *firings, size_t count);

static inline bool loader_may_dequeue(const struct loader *l)
{
    return l->has_queue && l->snapshots_count < FEED_SNAPSHOTS_AT_ONCE;
}

void replay_join(struct feed *f, struct watch_spec spec, uint64_t passed, uint64_t tag);
void replay_free(struct feed *f, struct replay *r);
void replays_suspend(struct loader *l); /* until feed_resume_replays() */

void feed_snapshot_begin(struct feed *f, struct watch_spec spec);
void feed_snapshot_free(struct feed *f, struct snapshot *s);

#endif
