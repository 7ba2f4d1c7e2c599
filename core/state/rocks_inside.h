/* rocks_inside.h -- declarations shared by the files that implement rocks.h.
 *
 *     rocks_open.c        options, opening, reopening, closing
 *     rocks.c             reading
 *     rocks_seek.c        the event loop's iterator
 *     rocks_write.c       background flushes, filling a new state
 *     rocks_cache.c       the block cache, which limits the memory for indexes
 *     rocks_free_space.c  free disk space
 *     rocks_scrub.c       the checksum scrub
 *     rocks_copy.c        snapshots for peers
 *     rocks_tombstones.c  tombstones
 *     level0.c            the delay of flushes that outrun the compaction
 *     reclaim.c           compaction on a full disk
 *     rocks_error.c       error classification */
#ifndef CORE_STATE_ROCKS_INSIDE_H
#define CORE_STATE_ROCKS_INSIDE_H

#include "core/base/errors.h"
#include "core/state/rocks.h"
#include "core/state/rocks_error.h"

/* The free space that is needed to open the database. Each write also needs this much space in
 * addition to its own size. */
enum { SPACE_BYTES_MIN = 2 << 20 };
/* A block ends early only if it holds over 1% of its size. At this size, even the shortest tombstone
 * of a node does. */
enum { BLOCK_BYTES_MIN = 2048 };
enum {
    BLOCK_CACHE_DATA_BYTES = 4 << 20, /* small, because Tidelock has its own cache */
    BLOCK_CACHE_BYTES_MAX =
        256 << 20, /* holds the indexes of tens of millions of ordinary nodes */
};

/* For options that the C API lacks. One that this version of RocksDB does not know is ignored. */
void rocks_set_by_name(rocksdb_options_t *o, const char *assignment);
rocksdb_cache_t *rocks_cache_new(void);
/* Updates `index_bytes` and the settings of the cache. Call it after the files have changed. */
void rocks_cache_fit(struct rocks *r);

/* Exits the process if `error` is set, because a server that cannot use its state must not
 * respond. The next start recovers from the Paxos log. This is not a CHECK, since a disk
 * failure is not a bug. */
void rocks_stop_if_failed(int dir_fd, const char *what, const char *error);
/* Returns the corruption error that an earlier run saved in DIR/damaged, or NULL. The caller
 * frees it with rocksdb_free(). The file keeps a restarted server from serving clients from a
 * corrupt state. */
char *rocks_damage_told(int dir_fd);

static inline bool rocks_is_incomplete(const char *error)
{
    return error != NULL &&
           bytes_begin_with(bytes_str(error), BYTES_LIT("Result incomplete"));
}

/* Call rocks_refresh() first. */
void rocks_cursor_fini(struct rocks_cursor *c);
/* The key at which an iterator gave up after max_skippable_internal_keys. Returns false if
 * RocksDB cannot tell. */
bool rocks_stopped_key(rocksdb_iterator_t *iterator, struct buf *key);

/* Deletes the partial files that a crash or a failed write left. Returns 0, or an error
 * code if some remain. */
int rocks_remove_parts(const struct rocks *r);
/* Writes a new table file that contains only the current value of `key`, or its tombstone. Tries
 * only once, and returns false if there is no space. */
bool rocks_rewrite_cell(struct rocks *r, struct bytes key);
bool rocks_rewrite_slot_cell(struct rocks *r);
/* Returns the disk space available to this user, excluding the reserve. */
uint64_t rocks_space(const struct rocks *r);
/* Ensures that `bytes` are free, shrinking the reserve if needed. Returns false if it
 * cannot. */
bool rocks_make_room(struct rocks *r, uint64_t bytes);
void rocks_set_full(struct rocks *r, bool full);
/* These functions maintain the scrub's checksum. Call rocks_scrub_write() for each flush,
 * rocks_scrub_put() for each entry that fills a new state, and rocks_scrub_open() after
 * opening the database. */
void rocks_scrub_write(struct rocks *r);
void rocks_scrub_put(struct rocks *r, struct bytes key, struct bytes value);
void rocks_scrub_open(struct rocks *r);
/* Call after reopening the database. Returns true if it is at the expected slot: the slot
 * either before or after the latest write. */
bool rocks_scrub_is_same(const struct rocks *r);
/* Waits until the pending changes can be written. Returns false if the server is
 * stopping. */
bool rocks_wait_for_room(struct rocks *r);

#endif
