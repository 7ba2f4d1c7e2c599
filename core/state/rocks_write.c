/* rocks_write.c -- flushes changes in the background, and fills a new state. */
#include "core/state/rocks_inside.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"

enum {
    ADVICE_BYTES = 128 << 10, /* the kernel's default readahead size */
    PART_NAME_MAX = 4300,
};

static void part_name(const struct rocks *r, size_t part, char name[PART_NAME_MAX])
{
    snprintf(name, PART_NAME_MAX, "%s/behind-%zu.tmp", r->dir, part);
}

int rocks_remove_parts(const struct rocks *r)
{
    char name[PART_NAME_MAX];
    int code = 0;

    for (size_t i = 0; i < SORTED_PARTS_MAX; i++) {
        part_name(r, i, name);
        if (unlink(name) != 0 && errno != ENOENT) code = rocks_errno_code(errno);
    }
    return code;
}

void rocks_gather(struct rocks *r, const struct kv_change *change)
{
    sorted_add(&r->gathered, change);
}

static void write_cell(rocksdb_sstfilewriter_t *w, const struct kv_change *c, char **error)
{
    if (c->value.ptr != NULL) {
        rocksdb_sstfilewriter_put(w, (const char *) c->key.ptr, c->key.len,
                                  (const char *) c->value.ptr, c->value.len, error);
    } else {
        rocksdb_sstfilewriter_delete(w, (const char *) c->key.ptr, c->key.len, error);
    }
}

/* Asks the kernel to load a newly written file into the page cache in the background. The
 * kernel caps each request, so the file is requested in pieces.
 *
 * RocksDB evicts the files that it writes from the page cache, and its C API cannot prevent
 * that. New entries are likely to be read next, and each cache miss blocks the event loop.
 * With a million nodes, reloading the file raises `set` throughput from 5,700 to 17,700
 * requests per second. */
static void want_in_memory(const char *name)
{
    const int fd = open(name, O_RDONLY | O_CLOEXEC);
    const off_t size = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);

    for (off_t at = 0; at < size; at += ADVICE_BYTES) {
        (void) posix_fadvise(fd, at, ADVICE_BYTES, POSIX_FADV_WILLNEED);
    }
    if (fd >= 0) close(fd);
}

/* Writes the entries from `first` up to `end` as one file, and syncs it. */
static char *write_part(struct rocks *r, size_t first, size_t end, const char *name)
{
    rocksdb_sstfilewriter_t *w = rocksdb_sstfilewriter_create(r->files, r->options);
    char *error = NULL;

    rocksdb_sstfilewriter_open(w, name, &error);
    for (size_t i = first; i < end && error == NULL; i++) {
        write_cell(w, &r->gathered.cells[i], &error);
    }
    if (error == NULL) rocksdb_sstfilewriter_finish(w, &error);
    rocksdb_sstfilewriter_destroy(w);
    if (error == NULL) want_in_memory(name);
    return error;
}

/* Returns false if the disk was full, so that the write must be retried. */
static bool judge_write(struct rocks *r, char *error)
{
    r->failed = error != NULL;
    if (error == NULL) {
        rocks_set_full(r, false);
        return true;
    }
    if (rocks_error_code(error) != ERR_DISK_FULL) {
        rocks_stop_if_failed(r->dir_fd, "cannot write to the state database", error);
    }
    if (!atomic_load(&r->full)) {
        log_line(LOG_WARN, "state",
                 "msg=\"a write to the state database failed because the disk is full; "
                 "the server retries until space is freed\" error=\"%s\"",
                 error);
    }
    rocks_set_full(r, true);
    rocksdb_free(error);
    (void) rocks_remove_parts(r);
    /* With long keys, the files need more room than has_room() has made for them. */
    reserve_yield(&r->reserve, SPACE_BYTES_MIN + r->gathered.bytes);
    return false;
}

/* Deletes the SST files that an earlier write left behind. The database may hold a hard link to
 * such a file, so overwriting it is unsafe. Returns false if the disk is full. */
static bool begin_parts(struct rocks *r)
{
    const int code = rocks_remove_parts(r);

    r->failed = r->failed || code == ERR_DISK_FULL;
    if (code != 0 && code != ERR_DISK_FULL) {
        rocks_stop_if_failed(r->dir_fd,
                             "cannot remove the files left by an earlier "
                             "write to the state database",
                             error_text(code));
    }
    return code == 0;
}

/* Writes the gathered changes to SST files and ingests them. If ingestion fails, marks the
 * database as broken, because RocksDB then accepts no files until it is reopened. */
static bool write_gathered(struct rocks *r)
{
    char names[SORTED_PARTS_MAX][PART_NAME_MAX];
    const char *list[SORTED_PARTS_MAX];
    size_t first[SORTED_PARTS_MAX + 1];
    size_t count = sorted_part(&r->gathered, first);
    char *error = NULL;

    /* On a full disk, writes all changes to one file. That file then contains the
     * slot-number entry, so it overlaps the file that begin() in reclaim.c writes to force
     * a merge. */
    if (rocks_is_short(r) || level0_wants_one_file(r)) count = 1;
    first[count] = r->gathered.count;
    for (size_t i = 0; i < count && error == NULL; i++) {
        list[i] = names[i];
        part_name(r, i, names[i]);
        error = write_part(r, first[i], first[i + 1], names[i]);
    }
    if (error != NULL) return judge_write(r, error);
    rocksdb_ingest_external_file(r->db, list, count, r->taking_in, &error);
    if (error != NULL) atomic_store(&r->phase, ROCKS_BROKEN);
    /* In a large database, RocksDB would leave it to the event loop to open the files. */
    for (size_t i = 0; i < count && error == NULL; i++)
        (void) rocks_touch(r, r->gathered.cells[first[i]].key);
    return judge_write(r, error);
}

/* A failed write may have taken effect. Repeating it is harmless. */
bool rocks_write(struct rocks *r)
{
    bool written = false, added = r->gathered.count == 0;

    sorted_order(&r->gathered);
    while (!written && rocks_wait_for_room(r)) {
        if (!added) rocks_scrub_write(r);
        added = true;
        written = r->gathered.count == 0 || (begin_parts(r) && write_gathered(r));
    }
    if (written && r->gathered.count > 0) {
        scrub_end(&r->audit);
        level0_note_flush(r);
        rocks_cache_fit(r);
        reclaim_count_write(&r->reclaim);
        atomic_store(&r->reclaim.spare_bytes, 0); /* until rocks_look() has measured it */
    }
    if (r->gathered.bytes > r->largest) r->largest = r->gathered.bytes;
    sorted_fini(&r->gathered);
    return written;
}

bool rocks_rewrite_cell(struct rocks *r, struct bytes key)
{
    struct kv_change cell = { .key = key };
    rocksdb_pinnableslice_t *value = rocks_get(r, key, &cell.value);

    rocks_gather(r, &cell);
    const bool written = begin_parts(r) && write_gathered(r);

    sorted_fini(&r->gathered);
    if (value != NULL) rocksdb_pinnableslice_destroy(value);
    return written;
}

bool rocks_rewrite_slot_cell(struct rocks *r)
{
    struct rocks_copy copy;
    struct bytes key, value;

    rocks_copy_open(r, &copy);
    const bool written =
        !rocks_copy_next(&copy, BYTES_LIT("m"), &key, &value) || rocks_rewrite_cell(r, key);

    rocks_copy_close(&copy);
    return written;
}

void rocks_close_soon(struct rocks *r)
{
    atomic_store(&r->closing, true);
}

/* --- a new state --- */

static int code_and_why(char *error, char *why, size_t why_size)
{
    if (error == NULL) return 0;
    int code = rocks_error_code(error);
    snprintf(why, why_size, "%s", error);
    rocksdb_free(error);
    return code;
}

int rocks_put_cells(struct rocks *r, struct bytes cells, char *why, size_t why_size)
{
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    struct reader from = reader_of(cells);
    char *error = NULL;

    while (reader_left(&from) > 0) {
        struct bytes key = read_bytes(&from, SIZE_MAX);
        struct bytes value = read_bytes(&from, SIZE_MAX);
        CHECK(!from.bad); /* the chunk was validated when it was received */
        rocksdb_writebatch_put(batch, (const char *) key.ptr, key.len,
                               (const char *) value.ptr, value.len);
        rocks_scrub_put(r, key, value);
    }
    rocksdb_write(r->db, r->writing, batch, &error);
    rocksdb_writebatch_destroy(batch);
    return code_and_why(error, why, why_size);
}

int rocks_try_flush(struct rocks *r, char *why, size_t why_size)
{
    char *error = NULL;

    scrub_store(&r->audit, r->dir_fd);
    rocksdb_flush(r->db, r->flushing, &error);
    return code_and_why(error, why, why_size);
}
