#include "core/state/reclaim.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_time.h"
#include "core/state/rocks_blocks.h"
#include "core/state/rocks_inside.h"

enum {
    GARBAGE_BYTES_MIN = 256 << 10, /* less is not worth a compaction */
    /* A reclaim follows this many writes at the latest. Otherwise their files would trigger
     * an automatic compaction, which cannot use the reserve and would fail. */
    WRITES_MAX = 16,
    RETRY_MS = 30000,
    LAST_LEVEL = 6,
    FILE_BYTES_PER_BYTE_MAX = 3, /* a long key is also in the index, twice */
    /* A file at each end of a compacted range can overlap RECLAIM_COMPACTION_BYTES of the
     * next level, plus some partly covered files. */
    END_FILES_BYTES = 4 * (2 * RECLAIM_FILE_BYTES),
    STEP_BYTES_MAX = 2 * RECLAIM_COMPACTION_BYTES + END_FILES_BYTES,
    END_INDEXES_BYTES_MAX = 2 * END_FILES_BYTES / BLOCK_BYTES_PER_INDEX_BYTE, /* B1 */
};

/* An earlier run may have left any amount of garbage. */
void reclaim_init(struct reclaim *c)
{
    *c = (struct reclaim){ .garbage_bytes = GARBAGE_BYTES_MIN };
}

void reclaim_count_garbage(struct reclaim *c, uint64_t bytes)
{
    atomic_fetch_add(&c->garbage_bytes, bytes);
}

void reclaim_count_write(struct reclaim *c)
{
    reclaim_count_garbage(c, GARBAGE_BYTES_MIN / WRITES_MAX);
}

void reclaim_request(struct reclaim *c)
{
    if (reclaim_phase(c) != RECLAIM_IDLE) return;
    const uint64_t retry_ms = atomic_load(&c->retry_ms);

    if (atomic_load(&c->garbage_bytes) >= GARBAGE_BYTES_MIN ||
        (retry_ms != 0 && os_ms(CLOCK_MONOTONIC) >= retry_ms)) {
        atomic_store(&c->phase, RECLAIM_REQUESTED);
    }
}

bool reclaim_goes_first(const struct reclaim *c, uint64_t flush_bytes)
{
    if (FILE_BYTES_PER_BYTE_MAX * flush_bytes <= atomic_load(&c->spare_bytes) ||
        atomic_load(&c->retry_ms) != 0)
        return false;
    return atomic_load(&c->garbage_bytes) >= GARBAGE_BYTES_MIN ||
           reclaim_phase(c) != RECLAIM_IDLE;
}

/* RocksDB does not count a file's index toward its size limit. */
static uint64_t step_bytes(const struct rocks *r)
{
    return STEP_BYTES_MAX + (r->index_bytes < END_INDEXES_BYTES_MAX
                                 ? r->index_bytes
                                 : END_INDEXES_BYTES_MAX);
}

/* Levels 0 and 1 are compacted together, however large they have grown. */
uint64_t reclaim_room_bytes(struct rocks *r, uint64_t growth)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    const uint64_t step = step_bytes(r);
    uint64_t all = growth, top = 0;

    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        all += rocksdb_livefiles_size(files, i);
        if (rocksdb_livefiles_level(files, i) <= 1) top += rocksdb_livefiles_size(files, i);
    }
    rocksdb_livefiles_destroy(files);
    if (top > step) return top;
    return all < step ? all : step;
}

void reclaim_measure(struct rocks *r)
{
    const uint64_t needed = reclaim_room_bytes(r, 0) + 2 * SPACE_BYTES_MIN;
    uint64_t space;

    if (__builtin_add_overflow(rocks_space(r), r->reserve.bytes, &space))
        space = UINT64_MAX;
    atomic_store(&r->reclaim.spare_bytes, space > needed ? space - needed : 0);
}

/* What remains is for the writes that continue during the compaction. */
static void release_room(struct rocks *r)
{
    const uint64_t keep = 2 * SPACE_BYTES_MIN, held = r->reserve.bytes;

    if (held > r->reclaim.refill_bytes) r->reclaim.refill_bytes = held;
    if (held > keep) reserve_yield(&r->reserve, held - keep);
}

static struct bytes first_key(const rocksdb_livefiles_t *files, int i)
{
    struct bytes key;

    key.ptr = (const uint8_t *) rocksdb_livefiles_smallestkey(files, i, &key.len);
    return key;
}

static struct bytes last_key(const rocksdb_livefiles_t *files, int i)
{
    struct bytes key;

    key.ptr = (const uint8_t *) rocksdb_livefiles_largestkey(files, i, &key.len);
    return key;
}

/* True if a file overlaps too much of the next level. A step can take two files of a level. */
static bool is_wide(const rocksdb_livefiles_t *files, int file)
{
    const int level = rocksdb_livefiles_level(files, file);
    uint64_t bytes = 0;

    if (level == 0 || level == LAST_LEVEL) return false;
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        if (rocksdb_livefiles_level(files, i) == level + 1 &&
            bytes_cmp(first_key(files, i), last_key(files, file)) <= 0 &&
            bytes_cmp(last_key(files, i), first_key(files, file)) >= 0)
            bytes += rocksdb_livefiles_size(files, i);
    }
    return bytes > STEP_BYTES_MAX / 2;
}

/* RocksDB places an ingested file directly above the files that it overlaps. A small file
 * with distant keys could therefore pull the whole last level into one compaction. A file of one
 * key above it forces a merge first, and RocksDB cuts the output of a merge into files
 * that each overlap at most RECLAIM_COMPACTION_BYTES. The flushes of a full disk hold the slot's key.
 * They are always cut, because even a small state has little room to spare. */
static bool cover_wide_files(struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    bool done = rocks_rewrite_slot_cell(r);

    for (int i = 0; done && i < rocksdb_livefiles_count(files); i++)
        done = !is_wide(files, i) || rocks_rewrite_cell(r, first_key(files, i));
    rocksdb_livefiles_destroy(files);
    return done;
}

static void begin(struct rocks *r, bool may_write)
{
    release_room(r);
    if (!may_write || !cover_wide_files(r)) return;
    atomic_store(&r->reclaim.garbage_bytes, 0);
    atomic_store(&r->reclaim.retry_ms, 0);
    atomic_store(&r->reclaim.phase, RECLAIM_RUNNING);
}

/* RocksDB keeps a background error until it is reopened. The first failure may be that of
 * an earlier automatic compaction, which had no room. */
static void handle_failure(struct rocks *r)
{
    struct reclaim *c = &r->reclaim;

    atomic_store(&r->phase, ROCKS_BROKEN);
    if (!c->retried) {
        c->retried = true;
        atomic_store(&c->phase, RECLAIM_REQUESTED);
        return;
    }
    log_line(LOG_WARN, "state",
             "msg=\"the compaction that frees the space of deleted data failed. The "
             "compaction needs free disk space: add some, and the server retries "
             "automatically\" needs_bytes=%llu",
             (unsigned long long) reclaim_room_bytes(r, 0));
    atomic_store(&c->retry_ms, os_ms(CLOCK_MONOTONIC) + RETRY_MS);
    atomic_store(&c->phase, RECLAIM_SETTLING);
}

void reclaim_step(struct rocks *r, bool may_write)
{
    const enum reclaim_phase phase = reclaim_phase(&r->reclaim);

    if (phase == RECLAIM_REQUESTED) begin(r, may_write);
    if (phase == RECLAIM_FAILED) handle_failure(r);
    if (phase == RECLAIM_DONE) atomic_store(&r->reclaim.phase, RECLAIM_SETTLING);
}

void reclaim_finish(struct reclaim *c)
{
    c->retried = false;
    atomic_store(&c->phase, RECLAIM_IDLE);
}

/* Compacts the keys from `first` to `last`; a NULL pointer leaves that end open. The C API
 * does not return the status of a manual compaction. */
static bool compact_range(struct rocks *r, struct bytes first, struct bytes last)
{
    rocksdb_compactoptions_t *how = rocksdb_compactoptions_create();
    uint64_t errors = 0;

    rocksdb_compactoptions_set_exclusive_manual_compaction(how, 1); /* room is for one */
    rocksdb_compact_range_opt(r->db, how, (const char *) first.ptr, first.len,
                              (const char *) last.ptr, last.len);
    rocksdb_compactoptions_destroy(how);
    return rocksdb_property_int(r->db, "rocksdb.background-errors", &errors) == 0 &&
           errors == 0 && !atomic_load(&r->compactor_stops);
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_cmp(*(const struct bytes *) a, *(const struct bytes *) b);
}

/* Runs the merges of cover_wide_files(). RocksDB lists the files from the top level down. */
static bool compact_single_keys(struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    bool done = true;

    for (int i = 0; done && i < rocksdb_livefiles_count(files); i++) {
        const struct bytes key = first_key(files, i);

        if (rocksdb_livefiles_level(files, i) < LAST_LEVEL &&
            bytes_equal(key, last_key(files, i)))
            done = compact_range(r, key, key);
    }
    rocksdb_livefiles_destroy(files);
    return done;
}

/* The last keys of all files divide the key space into ranges of at most one file per
 * level. With a wider range, RocksDB would compact two distant files with everything
 * between them. */
static bool compact_all(struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    const int count = rocksdb_livefiles_count(files);
    struct bytes *ends = mem_zalloc(((size_t) count + 1) * sizeof *ends); /* [0] is open */
    bool done = true;

    for (int i = 0; i < count; i++) ends[i + 1] = last_key(files, i);
    qsort(ends + 1, (size_t) count, sizeof *ends, compare_keys);
    for (int i = 0; done && i < count; i++) {
        if (!bytes_equal(ends[i], ends[i + 1]))
            done = compact_range(r, ends[i], ends[i + 1]);
    }
    free(ends);
    rocksdb_livefiles_destroy(files);
    return done;
}

void reclaim_run(struct rocks *r)
{
    enum reclaim_phase next = RECLAIM_REQUESTED;

    if (reclaim_phase(&r->reclaim) != RECLAIM_RUNNING) return;
    if (atomic_load(&r->phase) == ROCKS_SOUND) {
        const bool done = compact_single_keys(r) && compact_all(r);

        if (!atomic_load(&r->compactor_stops)) next = done ? RECLAIM_DONE : RECLAIM_FAILED;
    }
    atomic_store(&r->reclaim.phase, next);
}
