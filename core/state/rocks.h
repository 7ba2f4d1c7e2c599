/* rocks.h -- RocksDB as this project uses it: one column family, no WAL, one writer.
 *
 * Internal to core/state, and with rocks_inside.h the only place that knows RocksDB. A
 * failed read or write does not return: it stops the process with one line that says why.
 *
 * Changes come many at a time and are in the Paxos log already, so they go past RocksDB's
 * own memory: they are written as sorted files, and RocksDB takes these in, all of them by
 * one record of its manifest. They are on disk then, and nothing has to be flushed; new
 * keys never have to be compacted either (sorted.h). For a created node this takes a third
 * of the work that a write, its flush and its compactions did.
 *
 *     DIR/behind-<i>.tmp   part i, written and synced; the next start removes it
 *     DIR/<number>.sst     another name of it, which means nothing ...
 *     DIR/MANIFEST-...     ... before this names it: then it is a part of the state
 *
 * One thread reads (rocks_get, rocks_seek, rocks_refresh, rocks_copy_*), one writes
 * (rocks_gather, rocks_write), one tidies (rocks_compactor), and some read ahead (rocks_touch*),
 * all at the same time.
 *
 * A FULL DISK, a quota and a limit on the size of files are one: a write waits until there
 * is room. RocksDB takes no more writes once one of its own, of a compaction too, found
 * none, and cannot be opened for writing without any; then it is open for reading only, and
 * is opened anew once there is room:
 *
 *     SOUND -> BROKEN [write_gathered, rocks_open]   it found no space
 *     BROKEN -> ASKS  [may_write]                    the writer, once there is some and no compaction runs
 *     ASKS -> SOUND or BROKEN [rocks_mend]           the reader opens it anew
 *
 * In ASKS the writer does not touch the database, so that the reader may close it.
 *
 * MISSING FILES. When the sync of its MANIFEST fails, RocksDB removes the files of that
 * write, and the MANIFEST may name them all the same. A state whose newest files are
 * missing opens as it was before them. It is BROKEN, too: until the next write nothing in
 * the directory is changed. By then the server has found that its log goes on from there,
 * or has refused to start. */
#ifndef CORE_STATE_ROCKS_H
#define CORE_STATE_ROCKS_H

#include <rocksdb/c.h>
#include <stdatomic.h>

#include "core/kv/pause.h"
#include "core/state/level0.h"
#include "core/state/scrub.h"
#include "core/state/reclaim.h"
#include "core/state/reserve.h"
#include "core/state/sorted.h"

enum rocks_phase { ROCKS_SOUND = 0, ROCKS_BROKEN, ROCKS_ASKS };
enum { ROCKS_LOOK_MS = 200 }; /* between looks whether there is room again */
#define ROCKS_AUDIT_NEVER UINT64_MAX /* for rocks_audit(): a period without end */

struct rocks_cursor {
    rocksdb_readoptions_t *listing; /* bounded by `prefix` and `prefix_end` */
    rocksdb_iterator_t *iterator; /* of `listing`; NULL: to be made anew when needed */
    struct buf prefix, prefix_end;
    /* No key lies between `sought` and the iterator's position, in that direction. 0: none yet. */
    struct buf sought;
    struct buf reached; /* takes the place of that position if the seek has paused */
    bool is_paused;
    enum kv_direction sought_direction;
};

struct rocks {
    rocksdb_t *db;
    rocksdb_options_t *options;
    rocksdb_block_based_table_options_t *table;
    rocksdb_cache_t *blocks;
    rocksdb_readoptions_t *reading;
    rocksdb_writeoptions_t *writing;  /* of a new state */
    rocksdb_flushoptions_t *flushing; /* of a new state */
    rocksdb_envoptions_t *files;
    rocksdb_ingestexternalfileoptions_t *taking_in;
    /* For the last two prefixes, so that a walk returns to a directory without a seek. */
    struct rocks_cursor cursor, previous;
    struct sorted gathered; /* the writer's */
    bool failed; /* the writer's: the last write found no space, whatever the disk says */
    uint64_t release_due_ms; /* for os_release_deleted_space() in the writer thread */
    uint64_t reopen_by_ms;   /* the writer's: until then it lets a compaction end; 0: unset */
    size_t largest;         /* the writer's: of what it has gathered so far */
    uint64_t index_bytes;   /* the writer's: of the indexes and filters of all files */
    uint64_t cache_bytes_max; /* of `blocks`; tests lower it */
    bool refills_at_close; /* the reserve; not if a snapshot replaces the database */
    struct reserve reserve; /* the writer's */
    struct scrub audit;     /* the writer's */
    struct reclaim reclaim;
    struct level0 level0;
    char *dir;
    int dir_fd;
    atomic_int phase;    /* enum rocks_phase */
    atomic_bool full;    /* a write waits for space */
    atomic_bool nearly_full;  /* the reserve is not whole: nothing should grow */
    atomic_bool differs; /* it is not what was written: scrub.h */
    atomic_bool closing; /* then it waits no longer */
    atomic_bool gave_up; /* one did not happen: no other may, ever */
    atomic_bool compactor_stops;
};

/* The directory exists. 0, or a code and one line in `why`; then `r` is empty. On a full
 * disk a state that is there can be read. It may be an earlier one than was written last.
 */
int rocks_open(struct rocks *r, const char *dir, char *why, size_t why_size);
/* The same for a snapshot that is being received, which must fit into little free space. */
int rocks_open_stage(struct rocks *r, const char *dir, char *why, size_t why_size);
void rocks_close(struct rocks *r);
/* Before the writer starts. From now on, `*claim` has the space that the reserve lacks. */
void rocks_claim_space(struct rocks *r, _Atomic uint64_t *claim);

/* The value is pinned: release it with rocksdb_pinnableslice_destroy(). NULL: none. */
rocksdb_pinnableslice_t *rocks_get(struct rocks *r, struct bytes key, struct bytes *value);

struct rocks_effort {
    uint64_t until_us;  /* the seek may pause from then on, by CLOCK_MONOTONIC */
    struct bytes limit; /* it may also pause beyond this key, unless that is null */
    uint64_t deleted;   /* the seek adds its work, in tombstones that it could have passed */
};

/* As in pause.h. Sees what was written before the last rocks_refresh() at least. */
enum kv_step rocks_seek(struct rocks *r, struct bytes prefix, struct bytes from,
                        enum kv_direction direction, struct rocks_effort *effort,
                        struct buf *key);
/* True if the last rocks_seek() has found `key`. The value is as old as that seek's view, and borrowed
 * until the next seek or refresh. */
bool rocks_found_value(const struct rocks *r, struct bytes key, struct bytes *value);
/* For threads beside the one that reads: reads a cell, or up to `count` behind `from` that
 * start with `prefix`, and forgets them. They are in memory then, for a while. The first
 * returns the cell's size. The second may stop among deleted keys, at `stop`, and then returns
 * how many cells are left. */
size_t rocks_touch(struct rocks *r, struct bytes key);
uint64_t rocks_touch_next(struct rocks *r, struct bytes prefix, struct bytes from,
                          uint64_t count, struct buf *stop);
/* Seeks see all writes again, and what old ones pinned in memory is let go. */
void rocks_refresh(struct rocks *r);

/* Gathers a change, which is borrowed; rocks_write() writes all at once: a reader meets all
 * of it or nothing, and so does the next start. On disk when it returns; false: it was not
 * written, see rocks_close_soon(). */
void rocks_gather(struct rocks *r, const struct kv_change *change);
bool rocks_write(struct rocks *r);
/* The writer's, after each write and now and then while rocks_is_short(): looks for room, and fills the reserve.
 */
void rocks_look(struct rocks *r);
bool rocks_is_short(const struct rocks *r); /* full or scarce */
/* The writer's, now and then: reads a chunk when it is due, so that all is read in a period. Returns
 * in how many ms the next is due. */
uint64_t rocks_audit(struct rocks *r, uint64_t period_ms);

enum { ROCKS_SCAN_US = 10000 }; /* a flush waits for a scan */

struct rocks_scan {
    struct buf *cursor; /* all keys up to this one have been passed; it need not exist */
    struct bytes end;   /* the first key that is not passed, or empty */
    size_t bytes, bytes_max;
    uint64_t until_us; /* from then on it may stop among deleted keys, by CLOCK_MONOTONIC */
    void (*each)(void *ctx, struct bytes key, struct bytes value);
    void *ctx;
};

/* The writer's: passes the next cells to `each`, and counts their `bytes`, which begin at 0. True: it
 * has passed the last. */
bool rocks_scan(struct rocks *r, struct rocks_scan *s);
/* The writer asks for rocks_mend(), to be called when no copy is open. It takes as long as
 * a start. Values and keys that were given out stay as they are. */
bool rocks_asks(const struct rocks *r);
void rocks_mend(struct rocks *r);
/* From now on a write that finds no space is given up, and all that follow it are dropped:
 * on disk is what was there before, and the log has the rest. */
void rocks_close_soon(struct rocks *r);

/* --- marks of deletions, on a thread beside the others: rocks_tombstones.c --- */

/* How many there are; a deletion leaves one, which goes when RocksDB merges its file. */
uint64_t rocks_marks(const struct rocks *r);
/* Merges each stretch of keys in which there are so many, and one in `share` cells is one.
 */
void rocks_compactor(struct rocks *r, uint64_t marks_min, uint64_t share);
/* One that is under way ends soon, and from now on there is none, until it is opened anew.
 */
void rocks_compactor_stop(struct rocks *r);

/* --- a copy for a peer: all cells as they were at one moment --- */

struct rocks_copy {
    int dir_fd; /* of the state, borrowed */
    rocksdb_readoptions_t *reading;
    rocksdb_iterator_t *iterator; /* NULL: none is open */
};

void rocks_copy_open(struct rocks *r, struct rocks_copy *c);
void rocks_copy_close(struct rocks_copy *c);
/* The value of `key`, cleared first; false: none. */
bool rocks_copy_get(struct rocks_copy *c, struct bytes key, struct buf *value);
/* The first cell whose key is above `after` (empty: the first of all), borrowed until the
 * next call. A call that goes on where the last one stood is a step, any other a seek. */
bool rocks_copy_next(struct rocks_copy *c, struct bytes after, struct bytes *key,
                     struct bytes *value);

/* --- a new state that is filled from a peer: what fails is told, not the end --- */

/* All at once; `cells` as keys and values by buf_put_bytes(). */
int rocks_put_cells(struct rocks *r, struct bytes cells, char *why, size_t why_size);
int rocks_try_flush(struct rocks *r, char *why, size_t why_size);

#endif
