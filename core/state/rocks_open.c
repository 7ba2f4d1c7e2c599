/* rocks_open.c -- opens, reopens and closes RocksDB. */
#include "core/state/rocks_inside.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "core/base/os_descriptors.h"
#include "core/state/rocks_blocks.h"

enum {
    WRITE_BUFFER_BYTES = 8 << 20, /* used only to fill a new state */
    WRITE_BUFFERS_MAX = 3,
    /* Bloom filter bits per key. With 14, 0.1% of the lookups of absent keys read a
     * block. */
    BLOOM_BITS = 14,
    /* The newest table format that Debian 12 reads (core/FORMATS.md). */
    ROCKS_TABLE_FORMAT = 5,
    INDEX_WITH_FIRST_KEY =
        3, /* kBinarySearchWithFirstKey, which has no name in the C API */
    INDEX_RESTART_KEYS = 16,
    INFO_LOG_HEADER = 5, /* HEADER_LEVEL, the highest level that RocksDB defines */
    INFO_LOGS_MAX = 1,
    STAGE_MANIFEST_BYTES = 64 << 10, /* by default, RocksDB preallocates 4 MiB */
    /* The number of level-0 files that triggers a compaction. It is high because every write
     * adds small files, and compacting each time would dominate the cost. Few lookups search
     * these files. */
    L0_FILES_COMPACT = 32,
    /* The numbers of level-0 files at which RocksDB slows and stops writes.
     * They apply only while a new state is filled. For flushes, see level0.h. */
    L0_FILES_SLOW = 100,
    L0_FILES_STOP = 200,
};

/* Keeps RocksDB's own log empty, because some builds abort if writing it fails on a full disk.
 * Errors are still returned to the caller. */
static void set_info_log(rocksdb_options_t *o)
{
    rocksdb_options_set_info_log_level(o, INFO_LOG_HEADER);
    /* 0 turns off size-based rotation of RocksDB's LOG file. With rotation, RocksDB writes
     * header lines to that file at any log level. */
    rocksdb_options_set_max_log_file_size(o, 0);
    rocksdb_options_set_keep_log_file_num(o, INFO_LOGS_MAX);
    rocksdb_options_set_stats_dump_period_sec(o, 0);
}

/* Returns false in a child that was forked after RocksDB started its threads. RocksDB does not
 * start them again, so the child would wait forever for background work. */
static bool has_threads(void)
{
    static _Atomic pid_t starter;
    pid_t first = 0;

    return atomic_compare_exchange_strong(&starter, &first, getpid()) || first == getpid();
}

void rocks_set_by_name(rocksdb_options_t *o, const char *assignment)
{
    rocksdb_options_t *base = rocksdb_options_create_copy(o);
    char *unknown = NULL;

    rocksdb_get_options_from_string(base, assignment, o, &unknown);
    rocksdb_options_destroy(base);
    if (unknown != NULL) rocksdb_free(unknown);
}

/* Limits the size of a compaction so that it fits into the reserve (reclaim.h). RocksDB 7.8
 * exceeds the limit unless ignore_max_compaction_bytes_for_input is false. Versions without
 * that option keep to the limit. */
static void limit_compactions(rocksdb_options_t *o)
{
    rocksdb_options_set_target_file_size_base(o, RECLAIM_FILE_BYTES);
    rocksdb_options_set_max_bytes_for_level_base(o, RECLAIM_LEVEL_BYTES);
    rocksdb_options_set_max_compaction_bytes(o, RECLAIM_COMPACTION_BYTES);
    rocks_set_by_name(o, "ignore_max_compaction_bytes_for_input=false");
}

static void set_options(struct rocks *r)
{
    rocksdb_options_t *o = r->options = rocksdb_options_create();
    rocksdb_block_based_table_options_t *t = r->table =
        rocksdb_block_based_options_create();

    r->blocks = rocks_cache_new();
    r->cache_bytes_max = BLOCK_CACHE_BYTES_MAX;
    rocksdb_block_based_options_set_block_cache(t, r->blocks);
    /* Otherwise each open file keeps its index and its filter in memory, without a limit. */
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(t, 1);
    rocksdb_block_based_options_set_filter_policy(
        t, rocksdb_filterpolicy_create_bloom_full(BLOOM_BITS)); /* now owned by `t` */
    rocksdb_block_based_options_set_format_version(t, ROCKS_TABLE_FORMAT);
    /* Ends a block before a value that does not fit. A read of a small node would otherwise load
     * its large neighbor too. The value 100 would turn this off. */
    rocksdb_block_based_options_set_block_size_deviation(t, 99);
    rocksdb_block_based_options_set_block_size(t, BLOCK_BYTES_MIN);
    rocks_blocks_follow_keys(t);
    /* A seek lands on some block in every file. With each block's first key in the index, it need
     * not load a large value that follows the keys that it looks for. A partitioned index has no
     * first keys. */
    rocksdb_block_based_options_set_index_type(t, INDEX_WITH_FIRST_KEY);
    /* Shared prefixes in the index save about as much memory as the first keys take. */
    rocksdb_block_based_options_set_index_block_restart_interval(t, INDEX_RESTART_KEYS);
    rocksdb_options_set_block_based_table_factory(o, t);
    /* A shortened last key would extend a block with a large value over the keys that follow it. */
    rocks_set_by_name(o, "block_based_table_factory={index_shortening=kNoShortening}");
    rocksdb_options_set_create_if_missing(o, 1);
    rocksdb_options_set_paranoid_checks(o, 1);
    rocksdb_options_set_compression(o, rocksdb_no_compression);
    rocksdb_options_set_write_buffer_size(o, WRITE_BUFFER_BYTES);
    rocksdb_options_set_max_write_buffer_number(o, WRITE_BUFFERS_MAX);
    rocksdb_options_set_max_open_files(o, (int) os_descriptor_shares().database_files);
    /* With several shards, a full one closes files although fewer are open in total. */
    rocksdb_options_set_table_cache_numshardbits(o, 0);
    /* One compaction runs at a time. Its thread keeps the normal priority: it holds locks that the
     * event loop needs, and a busy machine would leave it waiting with them. */
    rocksdb_options_set_max_background_jobs(o, 2);
    rocksdb_options_set_level0_file_num_compaction_trigger(o, L0_FILES_COMPACT);
    rocksdb_options_set_level0_slowdown_writes_trigger(o, L0_FILES_SLOW);
    rocksdb_options_set_level0_stop_writes_trigger(o, L0_FILES_STOP);
    /* Each file has one version of a key at most. Stepping over them is cheaper than the seek in
     * all files that RocksDB would do after the eighth. */
    rocksdb_options_set_max_sequential_skip_in_iterations(o, 2 * L0_FILES_STOP);
    limit_compactions(o);
    /* The default of this option changed in RocksDB 8.4. Setting it explicitly keeps a
     * RocksDB upgrade from moving files to other levels. */
    rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 0);
    /* A compaction waits for each piece before it writes the next. Otherwise it fills the
     * disk's queue, and the syncs of the log wait behind it. */
    rocksdb_options_set_bytes_per_sync(o, 1 << 20);
    rocks_set_by_name(o, "strict_bytes_per_sync=true");
    /* Makes RocksDB delete obsolete files in the background. Otherwise the last thread that
     * reads a file deletes it, which can block the event loop for 40 ms. */
    rocksdb_options_set_avoid_unnecessary_blocking_io(o, has_threads());
    set_info_log(o);
    rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
}

static void destroy_options(struct rocks *r)
{
    if (r->reading != NULL) rocksdb_readoptions_destroy(r->reading);
    if (r->writing != NULL) rocksdb_writeoptions_destroy(r->writing);
    if (r->flushing != NULL) rocksdb_flushoptions_destroy(r->flushing);
    if (r->files != NULL) rocksdb_envoptions_destroy(r->files);
    if (r->taking_in != NULL) rocksdb_ingestexternalfileoptions_destroy(r->taking_in);
    rocksdb_block_based_options_destroy(r->table);
    rocksdb_options_destroy(r->options);
    rocksdb_cache_destroy(r->blocks);
    rocks_cursor_fini(&r->cursor);
    rocks_cursor_fini(&r->previous);
    sorted_fini(&r->gathered);
    scrub_fini(&r->audit);
    free(r->dir);
    *r = (struct rocks){ 0 };
}

/* Creates the option objects. With `move_files`, RocksDB ingests a file by linking it under
 * a new name, and also syncs that name. */
static void make_tools(struct rocks *r)
{
    r->reading = rocksdb_readoptions_create(); /* verifies the blocks' checksums */
    r->cursor.listing = rocksdb_readoptions_create();
    r->previous.listing = rocksdb_readoptions_create();
    r->writing = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(r->writing, 1); /* the Paxos log provides durability */
    r->flushing = rocksdb_flushoptions_create();
    rocksdb_flushoptions_set_wait(r->flushing, 1);
    r->files = rocksdb_envoptions_create();
    r->taking_in = rocksdb_ingestexternalfileoptions_create();
    rocksdb_ingestexternalfileoptions_set_move_files(r->taking_in, 1);
}

/* --- opening --- */

/* RocksDB leaves a temporary file behind when it fails to write its OPTIONS file. */
static void remove_leftovers(const struct rocks *r)
{
    DIR *listing = opendir(r->dir);

    if (listing == NULL) return;
    for (struct dirent *e; (e = readdir(listing)) != NULL;) {
        const char *end = strrchr(e->d_name, '.');
        if (strncmp(e->d_name, "OPTIONS-", 8) != 0 || end == NULL) continue;
        if (strcmp(end, ".dbtmp") == 0) (void) unlinkat(r->dir_fd, e->d_name, 0);
    }
    closedir(listing);
}

static rocksdb_t *open_as(const struct rocks *r, const rocksdb_options_t *options,
                          bool writes, char **error)
{
    if (writes) return rocksdb_open(options, r->dir, error);
    return rocksdb_open_for_read_only(options, r->dir, 0, error);
}

/* Returns false if the database does not exist yet. */
static bool is_there(const struct rocks *r)
{
    return faccessat(r->dir_fd, "CURRENT", F_OK, 0) == 0;
}

/* True if table files exist but RocksDB's CURRENT file is missing. RocksDB would treat such a
 * directory as new, and delete the table files. */
static bool is_headless(const struct rocks *r)
{
    DIR *listing = is_there(r) ? NULL : opendir(r->dir);
    bool found = false;

    if (listing == NULL) return false;
    for (struct dirent *e; (e = readdir(listing)) != NULL;) {
        const char *end = strrchr(e->d_name, '.');
        found = found || (end != NULL && strcmp(end, ".sst") == 0);
    }
    closedir(listing);
    return found;
}

/* Opens the newest version of the database. Opening for writing creates files, so on a full
 * disk it opens the database read-only instead and clears *writes. */
static rocksdb_t *open_whole(const struct rocks *r, bool *writes, char **error)
{
    rocksdb_t *db = open_as(r, r->options, *writes, error);

    if (db != NULL || !*writes || rocks_error_code(*error) != ERR_DISK_FULL) return db;
    if (!is_there(r)) return NULL;
    rocksdb_free(*error);
    *error = NULL;
    *writes = false;
    return open_as(r, r->options, false, error);
}

/* Opens the newest version of the database whose files all exist. This is needed after a failed
 * sync, when the MANIFEST may list deleted files. Leaves *error unchanged on failure. */
static rocksdb_t *open_earlier(const struct rocks *r, bool writes, char **error)
{
    rocksdb_options_t *options = rocksdb_options_create_copy(r->options);
    rocksdb_t *db = NULL;
    char *second = NULL;

    rocksdb_get_options_from_string(r->options, "best_efforts_recovery=true", options,
                                    &second);
    rocksdb_options_set_create_if_missing(options, 0);
    if (second == NULL) db = open_as(r, options, writes, &second);
    if (second != NULL) rocksdb_free(second);
    rocksdb_options_destroy(options);
    if (db == NULL) return NULL;
    log_line(LOG_WARN, "state",
             "msg=\"the latest write to the state database is incomplete; the server "
             "discards the partial write and repeats it from the transaction log\" "
             "error=\"%s\"",
             *error);
    rocksdb_free(*error);
    *error = NULL;
    return db;
}

/* A seek reads no filter. This looks up the key directly after `first`, so as to load no value. */
static void load_filter(const struct rocks *r, struct bytes first)
{
    struct buf key = { 0 };
    char *error = NULL;

    buf_put_bytes_raw(&key, first);
    buf_put_u8(&key, 0);
    rocksdb_pinnableslice_t *value =
        rocksdb_get_pinned(r->db, r->reading, (const char *) key.ptr, key.len, &error);

    if (value != NULL) rocksdb_pinnableslice_destroy(value);
    if (error != NULL) rocksdb_free(error);
    buf_fini(&key);
}

/* RocksDB opens a file at its first use, and reads its whole index then. One transaction could
 * meet hundreds of them. An error is left to the reader that needs the file. */
static void open_files(const struct rocks *r)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
    const int count = rocksdb_livefiles_count(files);
    const int count_max = (int) os_descriptor_shares().database_files;
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();

    rocksdb_readoptions_set_fill_cache(reading, 0);
    rocksdb_readoptions_set_max_skippable_internal_keys(reading, 1);
    rocksdb_iterator_t *it = rocksdb_create_iterator(r->db, reading);

    for (int i = 0; i < count && i < count_max; i++) {
        size_t len;
        const char *key = rocksdb_livefiles_smallestkey(files, i, &len);

        rocksdb_iter_seek(it, key, len);
        load_filter(r, bytes_of(key, len));
    }
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(reading);
    rocksdb_livefiles_destroy(files);
}

/* Opens the database, read-only if the disk is full. Returns false and sets *error on
 * failure.
 *
 * If the database is damaged, opens its last intact version. Opening that version for
 * writing deletes the newer files, so it is opened read-only unless `sure` is set. Set
 * `sure` only if the Paxos log still has all changes after that version. */
static bool open_somehow(struct rocks *r, bool sure, bool *is_writable, char **error)
{
    if (is_headless(r)) {
        *error = strdup("Corruption: the file CURRENT is missing");
        return false;
    }
    bool writes = rocks_make_room(r, SPACE_BYTES_MIN) || !is_there(r);
    rocksdb_t *db = open_whole(r, &writes, error);

    if (!writes) rocks_set_full(r, true);
    if (db == NULL && rocks_error_code(*error) == ERR_DAMAGED) {
        writes = writes && sure;
        db = open_earlier(r, writes, error);
    }
    if (db == NULL) return false;
    r->db = db;
    *is_writable = writes;
    return true;
}

static int refuse_open(struct rocks *r, char *error, char *why, size_t why_size)
{
    const int code = rocks_error_code(error);

    snprintf(why, why_size, "%s: %s (%s)", r->dir, rocks_error_advice(code), error);
    rocksdb_free(error);
    close(r->dir_fd);
    destroy_options(r);
    return code;
}

/* Blocks SIGXFSZ, so that a write beyond the file size limit fails instead of killing the
 * process. RocksDB's threads inherit the mask. */
static void block_signal_of_limit(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGXFSZ);
    CHECK(pthread_sigmask(SIG_BLOCK, &set, NULL) == 0);
}

static int open_dir(struct rocks *r, const char *dir, bool is_stage, char *why,
                    size_t why_size)
{
    char *error = NULL;
    bool writes = false;

    block_signal_of_limit();
    *r = (struct rocks){ .dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) };
    set_options(r);
    if (is_stage)
        rocksdb_options_set_manifest_preallocation_size(r->options, STAGE_MANIFEST_BYTES);
    r->dir = mem_alloc(strlen(dir) + 1);
    memcpy(r->dir, dir, strlen(dir) + 1);
    reserve_init(&r->reserve, r->dir_fd);
    reclaim_init(&r->reclaim);
    /* Partial files are removed first, because they take up space. */
    (void) rocks_remove_parts(r);
    remove_leftovers(r);
    error = rocks_damage_told(r->dir_fd);
    if (error != NULL || !open_somehow(r, false, &writes, &error))
        return refuse_open(r, error, why, why_size);
    atomic_store(&r->phase, writes ? ROCKS_SOUND : ROCKS_BROKEN);
    make_tools(r);
    open_files(r);
    rocks_cache_fit(r);
    rocks_scrub_open(r);
    return 0;
}

int rocks_open(struct rocks *r, const char *dir, char *why, size_t why_size)
{
    return open_dir(r, dir, false, why, why_size);
}

int rocks_open_stage(struct rocks *r, const char *dir, char *why, size_t why_size)
{
    return open_dir(r, dir, true, why, why_size);
}

void rocks_mend(struct rocks *r)
{
    char *error = NULL;
    bool writes = false;

    CHECK(rocks_asks(r));
    rocks_refresh(r);
    rocksdb_close(r->db);
    (void) open_somehow(r, true, &writes, &error);
    rocks_stop_if_failed(r->dir_fd, "cannot reopen the state database", error);
    if (!rocks_scrub_is_same(r)) {
        rocks_stop_if_failed(r->dir_fd, "cannot reopen the state database",
                             "Corruption: the state database changed while it was closed");
    }
    atomic_store(&r->compactor_stops, false);
    /* Set the phase last, because ROCKS_SOUND lets the writer thread resume. The state must
     * not change before rocks_scrub_is_same() has checked it. */
    atomic_store(&r->phase, writes ? ROCKS_SOUND : ROCKS_BROKEN);
}

void rocks_close(struct rocks *r)
{
    rocks_refresh(r);
    rocksdb_close(r->db);
    /* An aborted compaction has freed space, which other programs could take before the restart. */
    if (r->refills_at_close && r->reserve.bytes < r->reserve.target)
        (void) reserve_keep(&r->reserve, r->reserve.target);
    if (r->dir_fd >= 0) close(r->dir_fd);
    destroy_options(r);
}
