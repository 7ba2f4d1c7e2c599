#include "core/state/state.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/os_file.h"
#include "core/base/os_time.h"
#include "core/state/ahead.h"
#include "core/state/behind.h"
#include "core/state/snapshot_reader.h"
#include "core/state/dirs.h"
#include "core/state/rocks.h"
#include "core/state/rocks_inside.h"
#include "core/state/stage.h"
#include "core/state/compactor.h"
#include "core/tree/node.h"

enum {
    /* A written layer renews the cache in so many turns or somewhat more; in fewer when the
     * next one is large already. One turn's share takes 1 ms at most, mostly. */
    SETTLE_TURNS = 8,
    /* A layer grows to so many times its due size while the one below it is being written.
     * Memory is the bound that holds always, so then the turn waits: the disk has been
     * slower than the log's for seconds. The leader pauses writers at 6 times that size, and the
     * largest transaction adds 16. */
    DIRTY_GROWTH_MAX = 32,
    DIRTY_GROWTH_PAUSED = 8,
    /* The first seek sorts a layer, so many cells in near 10 ms. Only very small ones get that
     * numerous before they are due, and those are sorted as they come. */
    UNSORTED_CELLS_MAX = 32768,
    /* Deletion marks have few bytes, and one seek may pass all that a layer holds. */
    DIRTY_CELLS_MAX = 2 * UNSORTED_CELLS_MAX,
    SEEK_SLICE_US = 10000, /* core/kv/pause.h */
    AUDIT_MS = 24 * 3600 * 1000,
    /* While a write waits for room on the disk, so much may gather before all must be refused. */
    DIRTY_FULL = 4,
    /* On a full disk changes are written this often: a delete frees nothing before that. */
    FULL_FLUSH_MS = 1000,
};

struct state {
    struct state_config config;
    struct kv_view clean;    /* the cache, and RocksDB below it */
    struct behind behind;    /* on top of that, what is being written behind */
    struct kv_overlay dirty; /* on top of all: applied since */
    size_t sorted;           /* so many of its cells are in key order, at least */
    struct cache cache;
    struct rocks rocks;
    struct compactor compactor;
    uint64_t tidied;        /* what was written when it last looked */
    struct ahead ahead;     /* of the loop's reads, on `rocks` */
    struct snapshot_reader snapshot_reader;   /* for a peer, or */
    bool backup_snapshot;              /* ... for a backup */
    struct stage stage;     /* from a peer */
    struct state_dirs dirs;
    uint64_t slot;          /* the last that a turn named */
    bool flush_wanted;      /* by state_flush() */
    size_t delayed_bytes;   /* of `dirty`: see awaits_compaction() */
    uint64_t generation;    /* rises before cells that are not frozen change in RocksDB */
    uint64_t full_tick_ms;  /* when state_reclaim() next flushes */
};

static bool clean_get(struct kv_view *v, struct bytes key, uint64_t hash,
                      struct bytes *value)
{
    struct state *s = CONTAINER_OF(v, struct state, clean);

    if (!quota_filter_may_have(&s->cache.quota_filter, &s->rocks, key, v->seed, hash)) return false;
    /* A walk reads each node that it has found, and would push all others out of the cache. The
     * iterator is outdated only for keys that the frozen layer hides (behind_settle). */
    if (rocks_found_value(&s->rocks, key, value) && cache_lend(&s->cache, value)) return true;
    if (cache_get(&s->cache, key, hash, value)) return true;
    *value = (struct bytes){ 0 };
    if (!node_filter_may_have(&s->behind.nodes, key, hash)) return false;
    if (absent_has(&s->cache.absent, key, hash)) return false;

    const uint64_t began_us = os_us(CLOCK_MONOTONIC);
    rocksdb_pinnableslice_t *slice = rocks_get(&s->rocks, key, value);
    ahead_note_read(&s->ahead, began_us);
    if (slice == NULL) {
        absent_put(&s->cache.absent, key, hash);
        if (node_filter_miss(&s->behind.nodes, key)) behind_wake(&s->behind);
        return false;
    }
    s->ahead.far.bytes += value->len;
    *value = cache_put(&s->cache, key, hash, *value);
    rocksdb_pinnableslice_destroy(slice);
    return true;
}

/* The cache holds nothing that RocksDB does not hold, so only the latter is asked. */
static bool clean_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                       enum kv_direction direction, struct buf *key)
{
    struct state *s = CONTAINER_OF(v, struct state, clean);
    const uint64_t began_us = os_us(CLOCK_MONOTONIC), after_us = v->far->pause.after_us;
    struct rocks_effort effort = { .until_us = after_us == 0 ? UINT64_MAX : began_us + after_us,
                                   .limit = v->far->limit };
    const enum kv_step step = rocks_seek(&s->rocks, prefix, from, direction, &effort, key);

    v->far->deleted += effort.deleted;
    ahead_note_seek(&s->ahead, began_us);
    v->far->pause.is_reached = step == KV_PAUSED;
    return step != KV_NONE;
}

static int make_dir(const char *dir, char *why, size_t why_size)
{
    struct stat st;
    bool there = mkdir(dir, 0700) == 0 || errno == EEXIST;

    if (there && stat(dir, &st) == 0 && !S_ISDIR(st.st_mode)) {
        errno = ENOTDIR;
        there = false;
    }
    if (there && access(dir, R_OK | W_OK | X_OK) == 0) return 0;
    int code = os_error_code(errno);
    snprintf(why, why_size, "%s: cannot use the state directory: %s", dir,
             strerror(errno));
    return code;
}

/* What a crash left of a change of directories is ended first. */
static int settle_dirs(struct state *s, const char *dir, char *why, size_t why_size)
{
    int err = state_dirs_init(&s->dirs, dir);

    if (err == 0) err = state_dirs_settle(&s->dirs);
    if (err != 0) {
        snprintf(why, why_size,
                 "%s: cannot remove or move the files left by a previous state database: "
                 "%s", dir,
                 strerror(errno));
    }
    return err;
}

/* RocksDB, and what lies on it. */
static int open_layers(struct state *s, char *why, size_t why_size)
{
    int err = rocks_open(&s->rocks, s->dirs.now, why, why_size);

    if (err != 0) return err;
    s->rocks.level0.is_brief = !s->config.paces_users;
    rocks_claim_space(&s->rocks, s->config.claimed_bytes);
    cache_init(&s->cache, s->config.cache_bytes);
    behind_init(&s->behind, &s->rocks, &s->clean, s->config.seed, s->config.audit_ms);
    s->behind.on_flushed = s->config.on_flushed;
    s->behind.before_flush = s->config.before_flush;
    s->behind.ctx = s->config.ctx;
    compactor_begin(&s->compactor, &s->rocks);
    s->slot = s->tidied = 0;
    s->flush_wanted = false;
    return 0;
}

static void close_layers(struct state *s)
{
    state_copy_close(s);
    behind_fini(&s->behind);
    compactor_end(&s->compactor);
    rocks_close(&s->rocks);
    cache_fini(&s->cache);
}

int state_open(const struct state_config *config, struct state **state, char *why,
               size_t why_size)
{
    struct state *s = mem_zalloc(sizeof *s);

    *state = NULL;
    s->config = *config;
    s->config.dir = NULL; /* borrowed for the call only */
    if (s->config.audit_ms == 0) s->config.audit_ms = AUDIT_MS;
    s->clean = (struct kv_view){ config->seed, clean_get, clean_seek, &s->ahead.far };
    int err = settle_dirs(s, config->dir, why, why_size);
    if (err == 0) err = make_dir(config->dir, why, why_size);
    if (err == 0) err = open_layers(s, why, why_size);
    if (err != 0) {
        free(s);
        return err;
    }
    kv_overlay_init(&s->dirty, &s->behind.frozen.view, config->seed);
    ahead_init(&s->ahead, &s->rocks);
    s->ahead.always = config->cold;
    s->ahead.far.slice_us = SEEK_SLICE_US;
    s->ahead.on_done = config->on_flushed;
    s->ahead.ctx = config->ctx;
    snapshot_reader_init(&s->snapshot_reader);
    s->snapshot_reader.on_read = config->on_flushed;
    s->snapshot_reader.ctx = config->ctx;
    stage_init(&s->stage, &s->dirs);
    s->stage.on_done = config->on_flushed;
    s->stage.ctx = config->ctx;
    *state = s;
    return 0;
}

struct kv_overlay *state_applied(struct state *s)
{
    return &s->dirty;
}

/* Without room for any write, no reclaim can begin. A running one may take all room for a moment. */
static bool awaits_reclaim(const struct state *s)
{
    const struct rocks *r = &s->rocks;

    if (!s->config.reclaims || !rocks_is_short(r)) return false;
    if (atomic_load(&r->full) && !reclaim_has_begun(&r->reclaim)) return false;
    return reclaim_goes_first(&r->reclaim, s->dirty.bytes);
}

/* All that is dirty is frozen, if it may be now; R1. */
static bool freeze(struct state *s)
{
    if (s->dirty.count == 0) {
        behind_note_unchanged(&s->behind, s->slot);
        return true;
    }
    if (behind_phase(&s->behind) != BEHIND_EMPTY || awaits_reclaim(s)) return false;
    s->generation++;
    s->delayed_bytes = 0;
    behind_freeze(&s->behind, &s->dirty, s->slot);
    return true;
}

/* Waits for the writing threads: at the end, and when memory is at its bound. */
static void empty_behind(struct state *s)
{
    behind_wait(&s->behind);
    behind_settle(&s->behind, &s->cache, SIZE_MAX);
    CHECK(behind_phase(&s->behind) == BEHIND_EMPTY);
}

static bool write_is_due(const struct state *s)
{
    return s->dirty.bytes >= s->config.dirty_bytes || s->dirty.count >= DIRTY_CELLS_MAX;
}

/* The leader pauses writers before the changes reach DIRTY_GROWTH_PAUSED, although a single
 * transaction can exceed it. If they still grow then, a delay slows down nobody, and only takes memory. */
static bool awaits_compaction(struct state *s)
{
    if (!level0_delays_flush(&s->rocks.level0) || s->dirty.count >= DIRTY_CELLS_MAX)
        return false;
    if (s->delayed_bytes < DIRTY_GROWTH_PAUSED * s->config.dirty_bytes)
        s->delayed_bytes = s->dirty.bytes;
    return s->dirty.bytes < s->delayed_bytes + s->config.dirty_bytes;
}

static void write_behind_when_due(struct state *s)
{
    /* A full disk may stay full. state_spent() then stops further changes. */
    if (s->dirty.bytes >= DIRTY_GROWTH_MAX * s->config.dirty_bytes &&
        behind_wait_unless_full(&s->behind))
        empty_behind(s);
    if ((s->flush_wanted || (write_is_due(s) && !awaits_compaction(s))) && freeze(s))
        s->flush_wanted = false;
}

/* A layer that is due is normally flushed before a seek needs its order, so it is sorted less often. */
static void sort_when_numerous(struct state *s)
{
    const bool is_due = s->dirty.bytes >= s->config.dirty_bytes;

    if (s->dirty.count < s->sorted) s->sorted = s->dirty.count;
    if (s->dirty.count < s->sorted + (is_due ? DIRTY_CELLS_MAX : UNSORTED_CELLS_MAX)) return;
    kv_overlay_order(&s->dirty);
    s->sorted = s->dirty.count;
}

static void mend(struct state *s)
{
    ahead_pause(&s->ahead);
    compactor_end(&s->compactor);
    rocks_mend(&s->rocks);
    compactor_begin(&s->compactor, &s->rocks);
    ahead_go_on(&s->ahead);
}

static void compact_when_written(struct state *s)
{
    const uint64_t flushed = state_flushed(s);

    if (flushed == s->tidied) return;
    s->tidied = flushed;
    compactor_check(&s->compactor);
}

void state_trim(struct state *s)
{
    cache_trim(&s->cache);
}

void state_turn(struct state *s, uint64_t slot)
{
    CHECK(slot >= s->slot);
    s->slot = slot;
    if (rocks_asks(&s->rocks) && !snapshot_reader_uses_database(&s->snapshot_reader)) mend(s);
    behind_settle(&s->behind, &s->cache,
                  (s->config.dirty_bytes + s->dirty.bytes) / SETTLE_TURNS);
    write_behind_when_due(s);
    sort_when_numerous(s);
    compact_when_written(s);
    cache_trim(&s->cache);
}

static void turn_after_write(struct state *s, uint64_t slot)
{
    if (write_is_due(s) && behind_wait_unless_full(&s->behind)) empty_behind(s);
    state_turn(s, slot);
}

/* A state that lacks files must stay as it is until the whole replay has succeeded (rocks.h). */
void state_turn_replaying(struct state *s, uint64_t slot)
{
    if (atomic_load(&s->rocks.phase) == ROCKS_SOUND) turn_after_write(s, slot);
    else state_trim(s);
}

void state_turn_blocking(struct state *s, uint64_t slot)
{
    for (turn_after_write(s, slot); state_spent(s); state_turn(s, slot)) usleep(ROCKS_LOOK_MS * 1000);
}

/* An open copy keeps the input files of a compaction on the disk, so a reclaim waits for it.
 * The reader's iterator would keep them too. */
bool state_reclaim(struct state *s, bool log_is_full)
{
    struct reclaim *reclaim = &s->rocks.reclaim;
    const bool full = log_is_full || state_full(s);

    if (full && !snapshot_reader_uses_database(&s->snapshot_reader)) reclaim_request(reclaim);
    if (full && os_ms(CLOCK_MONOTONIC) >= s->full_tick_ms) {
        s->full_tick_ms = os_ms(CLOCK_MONOTONIC) + FULL_FLUSH_MS;
        s->flush_wanted = true;
        behind_wake(&s->behind);
    }
    if (reclaim_phase(reclaim) == RECLAIM_IDLE) return false;
    if (reclaim_phase(reclaim) == RECLAIM_RUNNING) compactor_check(&s->compactor);
    rocks_refresh(&s->rocks);
    return true;
}

bool state_full(const struct state *s)
{
    return rocks_is_short(&s->rocks);
}

bool state_is_stuck(const struct state *s)
{
    return atomic_load(&s->rocks.full) && behind_phase(&s->behind) == BEHIND_WRITING;
}

uint64_t state_free_bytes(const struct state *s)
{
    return rocks_space(&s->rocks);
}

bool state_spent(const struct state *s)
{
    if (awaits_reclaim(s)) return s->dirty.bytes >= RECLAIM_FLUSH_BYTES;
    return atomic_load(&s->rocks.full) &&
           s->dirty.bytes >= DIRTY_FULL * s->config.dirty_bytes;
}

bool state_differs(const struct state *s)
{
    return atomic_load(&s->rocks.differs);
}

void state_stop_if_differs(const struct state *s)
{
    if (!state_differs(s)) return;
    rocks_stop_if_failed(s->rocks.dir_fd, "the state database is corrupt",
                         "Corruption: the scrub has failed");
}

uint64_t state_marks(const struct state *s)
{
    return rocks_marks(&s->rocks);
}

uint64_t state_flushed(const struct state *s)
{
    return atomic_load(&s->behind.flushed);
}

bool state_is_flushed(const struct state *s)
{
    return s->dirty.count == 0 && behind_phase(&s->behind) != BEHIND_WRITING;
}

void state_flush(struct state *s, uint64_t slot)
{
    s->flush_wanted = true;
    state_turn(s, slot);
}

void state_close(struct state *s)
{
    ahead_fini(&s->ahead);
    rocks_close_soon(&s->rocks);
    empty_behind(s);
    freeze(s);
    stage_fini(&s->stage);
    snapshot_reader_fini(&s->snapshot_reader);
    s->rocks.refills_at_close = true;
    close_layers(s);
    kv_overlay_fini(&s->dirty);
    free(s);
}

/* --- reading ahead --- */

bool state_is_cold(struct state *s)
{
    return ahead_is_cold(&s->ahead);
}

static void put_cells(struct buf *cells, uint64_t count, size_t prefix_len, struct bytes key)
{
    buf_put_uint(cells, count);
    buf_put_uint(cells, prefix_len);
    buf_put_bytes(cells, key);
}

static bool needs_disk(struct state *s, struct bytes key)
{
    const uint64_t hash = kv_hash(key, s->config.seed);
    struct bytes value;

    if (kv_overlay_changes(&s->dirty, key, hash)) return false;
    if (kv_overlay_changes(&s->behind.frozen, key, hash)) return false;
    if (!node_filter_may_have(&s->behind.nodes, key, hash)) return false;
    if (absent_has(&s->cache.absent, key, hash)) return false;
    if (!quota_filter_may_have(&s->cache.quota_filter, &s->rocks, key, s->config.seed, hash)) return false;
    return !cache_get(&s->cache, key, hash, &value);
}

void state_ahead_get(struct state *s, struct buf *cells, struct bytes key)
{
    if (needs_disk(s, key)) put_cells(cells, 0, 0, key);
}

void state_ahead_get_node(struct state *s, struct buf *cells, struct bytes key)
{
    uint8_t room[NODE_KEY_BYTES_MAX];
    struct bytes cell;

    if (needs_disk(s, key)) put_cells(cells, 0, AHEAD_WITH_DATA, key);
    else if (kv_get(&s->dirty.view, key, &cell) && node_cell_lacks_data(cell))
        state_ahead_get(s, cells, node_data_key(room, key));
}

void state_ahead_list(struct buf *cells, struct bytes prefix, struct bytes from,
                      uint64_t count)
{
    if (count > 0) put_cells(cells, count, prefix.len, from);
}

void state_ahead(struct state *s, struct state_ahead *ahead)
{
    ahead->generation = s->generation;
    ahead_ask(&s->ahead, ahead);
}

/* state_ahead_get() leaves out changed cells, so only a later freeze or installation can have
 * changed these in RocksDB. */
void state_ahead_keep(struct state *s, struct state_ahead *ahead)
{
    struct reader values = reader_of(buf_bytes(&ahead->values));

    while (ahead->generation == s->generation && reader_left(&values) > 0) {
        const struct bytes key = read_bytes(&values, SIZE_MAX);
        const struct bytes value = read_bytes(&values, SIZE_MAX);
        const uint64_t hash = kv_hash(key, s->config.seed);
        struct bytes cached;

        if (!cache_get(&s->cache, key, hash, &cached)) (void) cache_put(&s->cache, key, hash, value);
    }
    buf_fini(&ahead->values);
}

void state_ahead_cancel(struct state *s, struct state_ahead *ahead)
{
    ahead_cancel(&s->ahead, ahead);
}

void state_ahead_turn(struct state *s)
{
    ahead_turn(&s->ahead);
}

/* --- for a peer --- */

void state_copy_open(struct state *s)
{
    if (s->backup_snapshot) state_copy_close(s);
    snapshot_reader_open(&s->snapshot_reader, &s->rocks);
}

bool state_copy_get(struct state *s, struct bytes key, struct buf *value)
{
    return snapshot_reader_get(&s->snapshot_reader, key, value);
}

bool state_copy_ready(struct state *s, struct bytes after, size_t bytes_aim)
{
    return snapshot_reader_ready(&s->snapshot_reader, after, bytes_aim);
}

bool state_copy_read(struct state *s, struct bytes after, size_t bytes_aim,
                     struct buf *cells)
{
    return snapshot_reader_read(&s->snapshot_reader, after, bytes_aim, cells);
}

void state_copy_close(struct state *s)
{
    snapshot_reader_close(&s->snapshot_reader);
    s->backup_snapshot = false;
}

bool state_copy_lend(struct state *s)
{
    if (snapshot_reader_is_open(&s->snapshot_reader)) return false;
    snapshot_reader_open(&s->snapshot_reader, &s->rocks);
    s->backup_snapshot = true;
    return true;
}

bool state_copy_is_borrowed(const struct state *s)
{
    return s->backup_snapshot;
}

/* --- from a peer --- */

void state_stage_begin(struct state *s)
{
    stage_begin(&s->stage);
}

void state_stage_put(struct state *s, struct bytes cells)
{
    stage_put(&s->stage, cells);
}

void state_stage_seal(struct state *s)
{
    stage_seal(&s->stage);
}

void state_stage_drop(struct state *s)
{
    stage_drop(&s->stage);
}

int state_staged(struct state *s, uint64_t *done, char *why, size_t why_size)
{
    return stage_done(&s->stage, done, why, why_size);
}

int state_install(struct state *s, char *why, size_t why_size)
{
    ahead_pause(&s->ahead);
    s->generation++;
    snapshot_reader_wait(&s->snapshot_reader);
    kv_overlay_clear(&s->dirty);
    rocks_close_soon(&s->rocks); /* a write may be waiting for space that never comes */
    close_layers(s);
    int err = state_dirs_swap(&s->dirs);
    if (err != 0) {
        snprintf(why, why_size, "%s: cannot install the snapshot from a peer: %s",
                 s->dirs.now, strerror(errno));
        return err;
    }
    stage_sweep(&s->stage);
    err = open_layers(s, why, why_size);
    if (err == 0) ahead_go_on(&s->ahead);
    return err;
}
