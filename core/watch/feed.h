/* feed.h -- the watches of all clients of one server. An owner is a connection, known by a handle
 * that the caller chose.
 *
 * LIVE  The caller hands over every transaction when it is applied and before it is answered. Each
 * owner gets all its events of that transaction at once.
 *
 * BEHIND  An owner without room for the events, or for which there is no time, falls behind. It then
 * costs live transactions nothing, and feed_catch_up() serves it from the log, reading only the
 * transactions that hit its watches. Meanwhile the caller must hold back every message that shows a
 * zxid above feed_position(), and must arm no watch for the owner.
 *
 * RESUMING  A watch that is armed with an older `since` replays the log first, and is live as soon as it
 * reaches the newest transaction. The replays of a group read the log together, because the clients of a
 * failed server all resume at once.
 *
 * SNAPSHOTS  A watch may ask for the existing nodes, which come in pages. Meanwhile it hears of changes
 * to the nodes that it has got, and of no others, so no old state is kept for it.
 *
 * LAGGING  Watches end with io.lagged if the log has lost their events, if io.events rejects them, if
 * they exceed WATCH_OWNER_STEPS_MAX, or in feed_give_up(). A watch that still resumes ends with
 * ERR_LAGGED instead.
 *
 * The caller calls feed_txn() and feed_applied() for every slot in order. It decides when the other work
 * runs, and runs none within a slot. Pure.
 *
 * Invariants: F1 an owner gets rising zxids from its live watches, and from those that resume together.
 * F2 a watch gets each transaction above its `since`, or above the zxid at which it was armed, once,
 * until it ends. Unless the owner ended it, the owner learns how far it got. F3 each tag ends once, or is
 * forgotten with its owner. F4 the nodes and events of a snapshot add up to the tree at its last page's
 * zxid. */
#ifndef CORE_WATCH_FEED_H
#define CORE_WATCH_FEED_H

#include "core/base/blob.h"
#include "core/base/limits.h"
#include "core/base/list.h"
#include "core/machine/batch.h"
#include "core/watch/history.h"
#include "core/watch/slot_cache.h"
#include "core/watch/walk.h"
#include "core/watch/watch.h"

enum {
    FEED_HISTORY_SLOTS = LIMIT(65536, 64), /* how far back a watch may come from */
    FEED_SNAPSHOTS_AT_ONCE = 8,            /* of one owner; its others are queued watches */
    FEED_RECLAIMS_A_STEP = LIMIT(2048, 2), /* watches of forgotten owners */
    FEED_PAGE_US = 10000,                  /* of database reads end a page */
    FEED_PATH_BYTES = 512, /* on average, for each of `watches_max` */
    FEED_FEW_WATCHES = 1000,
    FEED_PAGE_NODES = LIMIT(64, 4),
    FEED_PAGE_BYTES = LIMIT(64 << 10, 1024), /* a page ends as soon as it has so many */
};

struct replay_group { /* the caller's; it outlives the replays */
    struct list replays; /* those that can continue; the caller initializes it */
    uint64_t steps;
};

/* Effects. None may call back into the feed, except where this file allows it. */
struct feed_io {
    void *ctx;
    /* What one transaction means to one owner; borrowed. False: the owner must read again, and
     * was told nothing. */
    bool (*events)(void *ctx, uint64_t owner, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
    /* These watches of the owner are gone; they were told everything up to `zxid`. */
    void (*lagged)(void *ctx, uint64_t owner, uint64_t zxid, const uint64_t *ids,
                   size_t count);
    /* Whether the owner can take about so many bytes of events. After false, the caller calls
     * feed_catch_up() and feed_resume_replays() when that may have changed. */
    bool (*has_room)(void *ctx, uint64_t owner, size_t bytes);
    /* Asked before a live delivery of so many steps, and after such work in feed_catch_up() and
     * feed_replay(). */
    bool (*has_time)(void *ctx, uint64_t steps);
    void (*fell_behind)(void *ctx, uint64_t owner);
    /* The owner has a page to send. */
    void (*wake)(void *ctx, uint64_t owner);
    /* Returns the owner's group, for which the caller then runs feed_replay(). */
    struct replay_group *(*wake_replays)(void *ctx, uint64_t owner);
    bool (*hides)(uint64_t owner, struct bytes path); /* as watch_table.hides */
    /* The batch that was chosen in a slot, a reference for the feed; NULL: no longer kept. */
    struct blob *(*batch)(void *ctx, uint64_t slot);
    /* What feed_arm() put off, of all watches with this tag: they have caught up and are
     * armed, or fired and were armed once (0); or they are gone (ERR_LAGGED). It may call
     * feed_unarm(). */
    void (*ended)(void *ctx, uint64_t tag, int code);
    /* Of a snapshot: a node, the transaction that changed its data last, and its data if the
     * watch wants it; then, behind some nodes, whose they are, and the tree they show. */
    void (*node)(void *ctx, uint64_t owner, struct bytes path, uint64_t mzxid, bool value,
                 struct bytes data);
    /* True if the snapshot must omit this node, which has an ACL, and all below it. May be NULL. */
    bool (*denies)(uint64_t owner, struct bytes path, const struct node *n);
    void (*page)(void *ctx, uint64_t owner, uint64_t id, uint64_t zxid, bool more);
    /* The next page of a snapshot is about to be read. True: it lies on a slow disk, and waits
     * until feed_page_is_read(). NULL: none ever waits. */
    bool (*ahead)(void *ctx, uint64_t snapshot, const struct walk *walk, int nodes);
};

struct feed {
    struct feed_io io;
    int page_nodes; /* of a snapshot: FEED_PAGE_NODES, unless the caller wants fewer */
    size_t watches_max; /* of all owners: WATCHES_MAX, unless the caller sets it */
    struct watch_table watches;
    struct changes changes; /* of the transaction at hand */
    struct history history;
    uint64_t changes_zxid;  /* of `changes`, if they borrow from `slots`; else 0 */
    int64_t changes_ms;     /* the time of that transaction */
    struct slot_cache slots;
    uint64_t zxid_first, zxid_last; /* of the slot that is being applied; 0 = none yet */
    uint64_t zxid;                  /* of the latest feed_txn() */
    struct table loaders;           /* owners that are behind, or have replays or snapshots */
    size_t behind_count;
    struct list asked;      /* snapshots that wait for the disk */
    uint64_t recalled_zxid; /* of the latest transaction of feed_recalled() */
    enum watch_audience audience; /* of the transaction for which io.events is called */
    uint64_t snapshots_ever;
    struct buf ids, kept;           /* work space */
};

void feed_init(struct feed *f, const struct feed_io *io, uint64_t seed);
void feed_fini(struct feed *f); /* every owner was forgotten (CHECK) */

/* A transaction of the slot that is being applied; then, of every slot, its end. */
void feed_txn(struct feed *f, const struct txn *t, uint64_t zxid);
void feed_applied(struct feed *f, uint64_t slot);
/* A slot that an earlier life applied, as replica_io.recalled tells it; before all others. */
void feed_recalled(struct feed *f, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last);
/* The state jumped over slots that nobody was told of; every owner was forgotten (CHECK). */
void feed_jump(struct feed *f);

struct feed_wish {
    struct watch_spec spec; /* without a run */
    size_t owner_max;       /* watches of the owner; 0: CONN_WATCHES_MAX */
    bool long_path;         /* the path may be long: core/tree/path.h */
    bool resumes;           /* its events above spec.since come first */
    bool snapshot;          /* it is told what stands there; goes with neither `resumes` nor
                             * `once` nor WATCH_CHILDREN (CHECK) */
    uint64_t tag;           /* several may have one, given one after the other and with the
                             * same `since`; they end together */
};

enum { FEED_LATER = 1 };

/* Arms a watch; `zxid` is the newest applied. 0: it is armed. FEED_LATER: it has to catch up,
 * io.ended tells when it has.
 * ERR_BAD_PATH, ERR_TOO_LARGE (the path, or too many watches of one owner), ERR_BAD_PARAMS
 * (the owner has that id armed), ERR_BUSY (too many watches), ERR_LAGGED (what came after
 * `since` is no longer known, or is still to come). */
int feed_arm(struct feed *f, const struct feed_wish *wish, uint64_t zxid);
bool feed_listens(const struct feed *f); /* some watch is armed */
bool feed_armed(const struct feed *f, uint64_t owner, uint64_t id);
size_t feed_count_of(const struct feed *f, uint64_t owner); /* its watches */
void feed_unarm(struct feed *f, uint64_t owner, uint64_t id);
/* Ends the watches of the owner for which `keeps` is false, with io.lagged. A watch that is still
 * resuming ends with ERR_LAGGED in a later feed_replay() instead. */
void feed_review(struct feed *f, uint64_t owner, uint64_t zxid,
                 bool (*keeps)(void *ctx, const struct watch_spec *spec), void *ctx);
void feed_forget(struct feed *f, uint64_t owner); /* all of it, tags too */
/* Frees some watches of forgotten owners. */
void feed_reclaim(struct feed *f);
bool feed_can_reclaim(const struct feed *f);

/* The owner falls behind, although it has got all events so far. */
void feed_defer(struct feed *f, uint64_t owner);
/* The owner has got all its events up to this zxid. UINT64_MAX: it is not behind. */
uint64_t feed_position(const struct feed *f, uint64_t owner);
/* Serves an owner that is behind, while it has room and there is time. */
void feed_catch_up(struct feed *f, uint64_t owner);
/* The number of transactions by which the owner is behind, or its slowest replay. */
uint64_t feed_backlog(const struct feed *f, uint64_t owner);
/* Ends the watches that are behind or resume, as feed_review() does. The next feed_catch_up() then
 * needs no room. */
void feed_give_up(struct feed *f, uint64_t owner);

/* The next three functions are for owners that are not behind. */
void feed_resume_replays(struct feed *f, uint64_t owner);
bool feed_has_page(const struct feed *f, uint64_t owner);
/* Sends that page from the applied state, or begins to wait for the disk. */
void feed_send_page(struct feed *f, uint64_t owner, struct kv_view *view, uint64_t zxid);
void feed_page_is_read(struct feed *f, uint64_t snapshot); /* which may be gone */

/* Replays at most one slot. There is more to do while the group's list is not empty. */
void feed_replay(struct feed *f, struct replay_group *group);

#endif
