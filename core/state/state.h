/* state.h -- the state at rest: RocksDB below, a bounded cache of clean cells, and on top
 * the overlay of applied changes that are not yet written behind.
 *
 * The log is the durable truth, so applied changes gather in memory and are written behind:
 * one atomic write holds all dirty cells up to exactly one applied slot, the cell 'm' that
 * names that slot among them. After a crash the last write plus the log give the state back.
 * It goes to disk as sorted files that RocksDB takes in, past its WAL and its own memory
 * (rocks.h). One column family, and few of RocksDB's features.
 *
 * A thread of its own writes (behind.h); the loop reads through what is dirty, what is
 * being written, the cache and RocksDB, in this order, and waits for nothing. Only
 * when the disk has fallen so far behind that 32 times `dirty_bytes` are dirty does a turn
 * wait for the write at hand. On a full disk it does not, and the caller must heed state_spent().
 *
 * A failed read or write stops the process with one line that says why: a server that
 * cannot read its state must not answer. Only on a full disk a write waits for space, and
 * reads go on meanwhile: state_full(), state_spent(). Invariants: R1 what is on disk is the state at one
 * applied slot, never between. R2 a view's borrowed values live until the next state_turn()
 * or state_install(). R3 a crash while a state is installed leaves the old or the new one. */
#ifndef CORE_STATE_STATE_H
#define CORE_STATE_STATE_H

#include "core/base/list.h"
#include "core/kv/kv.h"

struct state;

/* The process ends by log_exit() with this when it meets damage. That is noted, and
 * state_open() returns ERR_DAMAGED from then on: another state has to take its place. */
enum { STATE_EXIT_DAMAGED = 71 };

struct state_config {
    const char *dir;     /* created if missing */
    size_t cache_bytes;  /* bound of the clean cache; RocksDB's own block cache is small */
    size_t dirty_bytes;  /* write behind when the overlay holds so much, 32 times at most */
    uint64_t seed;
    bool reclaims; /* the caller calls state_reclaim(), and its log keeps what is not flushed */
    /* Borrowed, or NULL. The state keeps here how much free space its reserve lacks or has
     * released for a compaction. Nothing else should allocate that space. */
    _Atomic uint64_t *claimed_bytes;
    bool paces_users; /* a late flush pauses only the users who write much (level0.h) */
    bool cold; /* for tests: takes the disk for cold always */
    uint64_t audit_ms; /* the state at rest is read once in this time; 0 = a day, UINT64_MAX = never */
    void (*before_flush)(void *ctx); /* on the writing thread; may be NULL */
    void (*on_flushed)(void *ctx); /* on a thread, after a write: wake the loop only */
    void *ctx;
};

/* 0, or a code and one line for a person in `why`. */
int state_open(const struct state_config *config, struct state **state, char *why,
               size_t why_size);
void state_close(struct state *s); /* writes behind, flushes, waits */

/* The applied state; changes go in here (core/machine). */
struct kv_overlay *state_applied(struct state *s);

/* Between steps, cheap when there is nothing to do: has changes written behind when it is
 * due, keeps the cache true and in its bound. To be called now and then also while nothing is
 * applied, or what was begun is not ended. `slot` is the applied slot. */
void state_turn(struct state *s, uint64_t slot);
/* For offline commands, which cannot reject changes: it also waits while state_spent(). */
void state_turn_blocking(struct state *s, uint64_t slot);
/* A turn between replayed slots. It waits for the previous write, unless the disk is full. */
void state_turn_replaying(struct state *s, uint64_t slot);
/* Only the part of it that keeps the cache in its bound. */
void state_trim(struct state *s);

/* The disk is nearly full, or full: what makes the state larger should be refused. The rest goes
 * on, out of a reserve (reserve.h) and in memory ... */
bool state_full(const struct state *s);
/* ... until that is used up as well: then no more changes must come. */
bool state_spent(const struct state *s);
/* A write is waiting for disk space, and the reserve is used up. Deletes cannot help then,
 * because they are written after it. */
bool state_is_stuck(const struct state *s);
uint64_t state_free_bytes(const struct state *s);
/* Call this every few milliseconds, between turns. While the state or the log is out of space, it
 * frees the space of deleted and overwritten values (reclaim.h). True: that is in progress. */
bool state_reclaim(struct state *s, bool log_is_full);
/* What is at rest is not what was written there (scrub.h): it must not be served. */
bool state_differs(const struct state *s);
/* If the state differs, ends the process as for any other damage (STATE_EXIT_DAMAGED). */
void state_stop_if_differs(const struct state *s);
/* How many deletions the disk still knows of: what a seek may have to pass (compactor.h). */
uint64_t state_marks(const struct state *s);
/* The slot up to which everything is on disk. */
uint64_t state_flushed(const struct state *s);
/* No change awaits its write. state_flushed() cannot show that for changes within one slot. */
bool state_is_flushed(const struct state *s);
/* A turn that has all of this written behind, whatever is due: now, or in one of the next
 * turns when another write is on its way. */
void state_flush(struct state *s, uint64_t slot);

/* --- reading ahead of the loop, while the disk is cold (ahead.h) --- */

/* Reads have to wait for the disk these days: who is about to read had better ask for it to
 * be read ahead, and go on when that is done. Nothing but time depends on it. */
bool state_is_cold(struct state *s);

struct state_ahead {
    struct list link;      /* internal */
    struct ahead_lane *lane; /* internal */
    size_t at, read_bytes; /* internal: the progress in `cells`, and the size of what was read */
    struct buf list_stop;  /* internal: where a list continues, */
    uint64_t list_left;    /* ... and with how many cells */
    struct buf cells; /* what to read, by the two functions below; the caller frees it */
    /* Or NULL: reads what cells cannot name, on a thread; `disk` lacks what is new. */
    void (*read)(struct state_ahead *ahead, struct kv_view *disk);
    bool first; /* of its asker nothing else is being read: it has every second turn, so that
                   it does not wait for all of those who ask for much */
    uint64_t user; /* users take turns; 0 for all who have no limits */
    _Atomic bool is_abandoned; /* nobody needs it any more; may be set at any time */
    bool is_brief; /* others wait behind it, so it ends after about a megabyte */
    /* All threads read it at once. It must have no lists and no `read`, and `done` must call
     * state_ahead_keep(). */
    bool is_parallel;
    uint32_t readers;    /* internal: the threads that are reading it */
    struct buf values;   /* internal: keys and values that a parallel ask has read */
    uint64_t generation; /* internal: of the database when it was asked for */
    /* It is yours again. Within state_ahead_turn(), or at last within state_close(). */
    void (*done)(struct state_ahead *ahead);
};

/* Adds a cell, unless it is in memory. */
void state_ahead_get(struct state *s, struct buf *cells, struct bytes key);
/* The same for a node's cell and, if that lacks the data, for the data's cell (core/tree/node.h). */
void state_ahead_get_node(struct state *s, struct buf *cells, struct bytes key);
/* Adds up to `count` cells behind `from` that start with `prefix`, as `from` does. */
void state_ahead_list(struct buf *cells, struct bytes prefix, struct bytes from,
                      uint64_t count);
/* Asks for it; `on_flushed` is called when it is done. */
void state_ahead(struct state *s, struct state_ahead *ahead);
/* It leaves the queue at once. `done` follows as usual, when no thread reads it. */
void state_ahead_cancel(struct state *s, struct state_ahead *ahead);
void state_ahead_turn(struct state *s);
/* Puts what a parallel ask has read into the cache, unless it may be outdated. The ask's cells
 * must have been added after the last state_turn() before state_ahead(). */
void state_ahead_keep(struct state *s, struct state_ahead *ahead);

/* --- for a peer: a copy of what is written behind, at one slot --- */

/* Opens one, of which there is one at most. It keeps what it shows until it is closed. */
void state_copy_open(struct state *s);
bool state_copy_get(struct state *s, struct bytes key, struct buf *value); /* cleared first */
/* True: the same state_copy_read() will not wait for the disk. Otherwise a thread reads that now,
 * and `on_flushed` is called when it is time to ask again. */
bool state_copy_ready(struct state *s, struct bytes after, size_t bytes_aim);
/* Appends the cells behind the key `after` (empty: from the first) in key order, each as key
 * and value by buf_put_bytes(): about `bytes_aim`, one at least. True: there are no more. */
bool state_copy_read(struct state *s, struct bytes after, size_t bytes_aim,
                     struct buf *cells);
void state_copy_close(struct state *s);

/* The same one for a backup, while no peer needs it. False: it is open. A peer that needs it
 * comes first, and takes it away: look whether it is lent still before each use. */
bool state_copy_lend(struct state *s);
bool state_copy_is_borrowed(const struct state *s);

/* --- from a peer: a whole new state beside the old one (stage.h) --- */

/* Queued, in order: each returns at once, and `on_flushed` is called after each. */
void state_stage_begin(struct state *s); /* an empty one, whatever was there */
void state_stage_put(struct state *s, struct bytes cells);
void state_stage_seal(struct state *s); /* it is whole: brings it to disk */
void state_stage_drop(struct state *s);
/* How many puts and seals since the last begin are done, or the code of what failed. */
int state_staged(struct state *s, uint64_t *done, char *why, size_t why_size);

/* The stage is sealed, and that is done: it becomes the state, durably and in one step (R3,
 * dirs.h). What was applied, cached or copied from is gone; views stay where they are. A code
 * and `why`: this state can only be closed, and the next start finds the old or the new. */
int state_install(struct state *s, char *why, size_t why_size);

#endif
