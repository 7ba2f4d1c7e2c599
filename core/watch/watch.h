/* watch.h -- who hears of what: a table of watches by path, and what one transaction fires.
 *
 * A watch belongs to an owner (the caller's handle of a connection) and has an id that the
 * owner chose. It stands on a path, whether a node is there or not; a watch of a TREE hears
 * of all below its path as well. What a transaction adds up to (changes.h) is given to
 * watch_fire(), and every owner that is concerned is told of all its events at once. An
 * event costs one look for the path and one for each of those above it, however many
 * watches there are elsewhere.
 *
 * PARKING  A watch that must not hear live transactions is parked, and then costs them nothing. Its
 * path only records which transactions hit it. A watch is parked in three cases:
 *
 *     its owner is behind        the caller deferred a transaction; WATCH_FIRE_OWNER fires it later
 *     its run is not live        it resumes from the log with the run's other watches: WATCH_FIRE_RUNS
 *     it is queued               its snapshot has not begun
 *
 * A live run may have a walk (walk.h). Its watch then hears only of paths that the walk has passed.
 *
 * STEPS  A step is about 30 ns. An owner's steps for a transaction are known before they are taken.
 * Beyond WATCH_OWNER_STEPS_MAX, its watches on the affected paths end instead: each fires once, marked
 * `too_much`, or fails its run.
 *
 * Not here: reading the log, bytes of the wire, what becomes of it (feed.h). Pure.
 *
 * Invariants: W1 an id is armed at most once per owner. W2 firings of one owner come in the
 * order of events; of one event, those on its path before those on the trees above it, each
 * in the order in which they became live. W3 a watch that is armed once fires for one event and has gone when
 * watch_fire() tells of it. W4 a watch fires for exactly what it was armed for. */
#ifndef CORE_WATCH_WATCH_H
#define CORE_WATCH_WATCH_H

#include "core/base/limits.h"
#include "core/base/list.h"
#include "core/base/table.h"
#include "core/watch/changes.h"
#include "core/watch/walk.h"

enum watch_what {
    WATCH_DATA = 1,     /* created, changed, deleted */
    WATCH_CHILDREN = 2, /* a child created or deleted; the node itself deleted */
    WATCH_TREE = 4,     /* as DATA, of the node and of all below it; goes with no other */
};

enum {
    WATCH_STEP_BYTES = 32,    /* of a path or a message that count as one step */
    WATCH_DELIVERY_STEPS = 8, /* for each owner and transaction */
    /* Of one owner in one transaction. It bounds the memory for firings, and their message. */
    WATCH_OWNER_STEPS_MAX = 1 << 20,
    /* A path remembers this many ranges of zxids for its parked watches, and all paths this many
     * bytes. Older ranges are merged, which only makes catching up read more of the log. */
    WATCH_RANGES_MAX = LIMIT(1024, 4),
    WATCH_RANGE_BYTES_MAX = 32 << 20,
};

struct watch_run {
    bool live;                /* what was its own is live now */
    bool now;                 /* the transaction at hand is one of the log that it needs */
    bool failed;              /* it has missed events, and fires no more */
    bool held;                /* by the caller; else it goes with its last watch */
    uint32_t watches;
    const struct walk *walk;  /* or NULL; the caller's */
};

struct watch_spec {
    uint64_t owner, id;
    struct bytes path; /* copied */
    unsigned what;     /* of enum watch_what */
    bool once;
    bool value;     /* the owner wants the data: told with each firing */
    bool filtered;  /* watch_table.hides sees its events first */
    bool queued;    /* it hears nothing until watch_dequeue() */
    bool is_behind; /* only in results: it is parked because its owner is behind */
    uint64_t since; /* the owner has seen up to this zxid: nothing up to it is fired */
    struct watch_run *run; /* NULL: live */
    /* A sum of watch_weight() that the table keeps current; NULL: none. The owner's first watch
     * decides it, and several owners may share one. */
    uint64_t *account;
};

/* What a watch counts for in an account: more than 1 only if its path is long. */
enum { WATCH_WEIGHT_PATH_BYTES = 256 };
static inline uint64_t watch_weight(size_t path_len)
{
    return path_len == 0 ? 1 : 1 + (path_len - 1) / WATCH_WEIGHT_PATH_BYTES;
}

struct watch_firing {
    uint64_t id;
    uint32_t event; /* its index in the changes */
    bool value;
    bool once;     /* the watch has gone */
    bool too_much; /* the watch ends instead of firing */
    bool tree;      /* of a watch of a TREE */
    uint16_t path_len; /* of the watch */
    uint64_t since; /* the owner has seen up to this zxid without it */
};

struct watch_place {
    uint32_t first, last; /* of a list of watches; 0 = none */
};

struct watch_table {
    uint64_t seed;             /* clients choose paths and ids */
    struct table paths;        /* of struct watch_path */
    struct table owners;       /* of struct watch_owner */
    struct watch **chunks;     /* every watch has a place: its number, from 1 */
    uint32_t places, free;     /* how many there are, and how many of them are free */
    uint64_t *vacant;          /* a bit for each place */
    uint32_t vacant_at;        /* the word in which the next search begins */
    uint32_t *ids;             /* chains of watches by owner and id */
    size_t ids_size, count;    /* without dropped watches */
    struct list dropped;       /* owners whose watches wait for watch_reclaim() */
    size_t path_bytes;         /* of all paths, each counted once */
    size_t trees;              /* paths with watches of trees */
    size_t tree_len_max;       /* none of them is longer */
    size_t range_bytes;        /* of all backlogs */
    struct buf hits, hit_paths, found, groups, members, cursors, firings; /* watch_fire.c */
    /* True: the event must not fire, and so use up, a filtered watch. */
    bool (*hides)(uint64_t owner, struct bytes path);
};

/* Empties work space, and frees it if one large transaction has inflated it. */
static inline void watch_space_clear(struct buf *b)
{
    if (b->cap > 1 << 20) buf_fini(b);
    else buf_clear(b);
}

void watch_table_init(struct watch_table *t, uint64_t seed);
void watch_table_fini(struct watch_table *t); /* frees every watch */

/* False when the owner has that id armed already. */
bool watch_add(struct watch_table *t, const struct watch_spec *spec);
bool watch_armed(const struct watch_table *t, uint64_t owner, uint64_t id);
/* Sets `path` (borrowed), `what`, `once`, `since` and `run`. False if there is no such watch. */
bool watch_describe(const struct watch_table *t, uint64_t owner, uint64_t id,
                    struct watch_spec *spec);
void watch_remove(struct watch_table *t, uint64_t owner, uint64_t id); /* none: fine */
/* Ends all watches of the owner in constant time. Their memory waits for watch_reclaim(), but
 * cannot pile up, because each watch_add() reclaims at least one of them. */
void watch_drop(struct watch_table *t, uint64_t owner);
/* Likewise for the watches for which `ends` is true. It visits all watches of the owner, and `ends`
 * must not add or remove any. The spec is borrowed, and has no `owner` or `account`. */
void watch_drop_if(struct watch_table *t, uint64_t owner,
                   bool (*ends)(void *ctx, const struct watch_spec *spec), void *ctx);
void watch_reclaim(struct watch_table *t, size_t watches_max);
/* Puts the owner's oldest queued watch into a new, live run, which the caller holds. Sets `id`,
 * `path` (borrowed), `what`, `value` and `run`. False if none is queued. */
bool watch_dequeue(struct watch_table *t, uint64_t owner, struct watch_spec *spec);

/* Makes the owner's parked watches live, except those that are queued or in a run that is not live. */
void watch_unpark(struct watch_table *t, uint64_t owner);
/* No transaction above `zxid` and below the result has hit a watch that watch_unpark() would make live.
 * UINT64_MAX: none has at all. It visits the owner's watches. */
uint64_t watch_next_hit(const struct watch_table *t, uint64_t owner, uint64_t zxid);

size_t watch_count(const struct watch_table *t);
size_t watch_count_of(const struct watch_table *t, uint64_t owner);

/* Every watch, in no order that means anything; the path is borrowed for the call. */
typedef void (*watch_each_fn)(void *ctx, uint64_t owner, struct bytes path);
void watch_each(const struct watch_table *t, watch_each_fn each, void *ctx);

/* A run, held by the caller until it is let go: its watches, if there are any, are live from
 * the next watch_unpark(). */
struct watch_run *watch_run_new(void);
void watch_run_let_go(struct watch_run *run);
/* Ends the watches of a run, which are all of that owner, and those of its other failed runs. */
void watch_run_drop(struct watch_table *t, uint64_t owner, struct watch_run *run);

/* Firings are borrowed for the call, which may end watches of any owner. */
typedef void (*watch_fire_fn)(void *ctx, uint64_t owner, uint64_t zxid,
                              const struct changes *changes,
                              const struct watch_firing *firings, size_t count);

enum watch_audience {
    WATCH_FIRE_LIVE,  /* the transaction was applied just now */
    WATCH_FIRE_RUNS,  /* it is from the log, for the runs that are at hand */
    WATCH_FIRE_OWNER, /* it is from the log, for one owner that is behind */
};

struct watch_delivery {
    enum watch_audience audience;
    uint64_t owner; /* for WATCH_FIRE_OWNER */
    const struct changes *changes;
    uint64_t zxid;
    /* Asked before an owner's watches fire, with the steps and about the bytes of its events. True:
     * they do not fire, and a live transaction parks them. May be NULL. */
    bool (*defers)(void *ctx, uint64_t owner, uint64_t steps, size_t bytes);
    watch_fire_fn each;
    void *ctx;
};
/* Returns the steps that it took. */
uint64_t watch_fire(struct watch_table *t, const struct watch_delivery *d);

/* W1 and the counts; for tests. */
void watch_table_check(const struct watch_table *t);

#endif
