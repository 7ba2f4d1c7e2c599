/* rocks_scrub.c -- updates the state's checksum (scrub.h) on each write, and verifies it by
 * rereading RocksDB in the background. It also has the key scan, rocks_scan(). */
#include "core/base/os_time.h"
#include "core/state/rocks_inside.h"

#include "core/base/hash.h"
#include "core/base/log.h"

enum {
    /* The scrub reads this much at a time. A chunk takes about 10 ms and delays any flush. */
    AUDIT_CHUNK_BYTES = 4 << 20,
    AUDIT_READAHEAD_BYTES = 512 << 10,
    SCAN_SKIPPED_MAX = 128, /* old entries in a row, after which a scan checks its time */
    /* If at least this many consecutive changes are deletions, their old values are read
     * with an iterator instead of one lookup each. */
    STRETCH_MIN = 64,
    STRETCH_SKIPPED_MAX =
        256, /* old entries in a row, after which that iterator gives up */
};

static void set_differs(struct rocks *r, const char *why)
{
    if (atomic_exchange(&r->differs, true)) return;
    log_line(LOG_ERROR, "state",
             "msg=\"the state at rest is not what was written there\" text=\"the on-disk "
             "state is corrupt: check the disk\" why=\"%s\"",
             why);
}

/* Returns true if `error` is NULL. Otherwise marks the state as corrupt and frees `error`. */
static bool is_readable(struct rocks *r, char *error)
{
    if (error == NULL) return true;
    set_differs(r, error);
    rocksdb_free(error);
    return false;
}

/* True if `key` is a metadata key that sorts before `first`. `first` is the lowest metadata
 * key found so far, or null. The callers look for the lowest metadata key, because its
 * entry stores the slot number (core/kv/kv.h). */
static bool names_slot(struct bytes key, struct bytes first)
{
    return key.len > 0 && key.ptr[0] == 'm' &&
           (first.ptr == NULL || bytes_cmp(key, first) < 0);
}

static rocksdb_readoptions_t *scan_options(void)
{
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();

    rocksdb_readoptions_set_fill_cache(reading, 0);
    rocksdb_readoptions_set_readahead_size(reading, AUDIT_READAHEAD_BYTES);
    return reading;
}

static struct bytes key_at(const rocksdb_iterator_t *it)
{
    struct bytes key;

    key.ptr = (const uint8_t *) rocksdb_iter_key(it, &key.len);
    return key;
}

static struct bytes value_at(const rocksdb_iterator_t *it)
{
    struct bytes value;

    value.ptr = (const uint8_t *) rocksdb_iter_value(it, &value.len);
    return value;
}

/* Updates the checksum for one change, and counts the old value as garbage (reclaim.h). Garbage
 * is counted here because no other code reads the old value. */
static void replace(struct rocks *r, const struct kv_change *c, struct bytes old)
{
    scrub_change(&r->audit, c->key, old, c->value);
    if (old.ptr != NULL) reclaim_count_garbage(&r->reclaim, c->key.len + old.len);
}

static void change(struct rocks *r, const struct kv_change *c)
{
    rocksdb_pinnableslice_t *slice = NULL;
    struct bytes old = { 0 };
    char *error = NULL;

    if (!c->is_new) {
        slice = rocksdb_get_pinned(r->db, r->reading, (const char *) c->key.ptr, c->key.len,
                                   &error);
    }
    (void) is_readable(r, error);
    if (slice != NULL)
        old.ptr = (const uint8_t *) rocksdb_pinnableslice_value(slice, &old.len);
    replace(r, c, old);
    if (slice != NULL) rocksdb_pinnableslice_destroy(slice);
}

/* Counts the consecutive deletions from `at`. */
static size_t deleted_from(const struct sorted *s, size_t at)
{
    size_t end = at;

    while (end < s->count && s->cells[end].value.ptr == NULL) end++;
    return end - at;
}

/* Updates the checksum for consecutive deletions, which requires reading the old values.
 * Deleted keys are usually adjacent, so an iterator reads them about 20 times faster than
 * lookups. A key that is not at the iterator's position is read with a lookup. The iterator
 * seeks at most once per STRETCH_MIN keys. It only moves forward, and stays among these keys, so
 * a write passes each old tombstone at most once. */
static void change_deleted(struct rocks *r, const struct kv_change *cells, size_t count)
{
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();
    const struct bytes last = cells[count - 1].key;

    rocksdb_readoptions_set_iterate_upper_bound(reading, (const char *) last.ptr, last.len);
    rocksdb_readoptions_set_max_skippable_internal_keys(reading, STRETCH_SKIPPED_MAX);
    rocksdb_iterator_t *it = rocksdb_create_iterator(r->db, reading);

    for (size_t i = 0; i < count; i++) {
        const struct bytes key = cells[i].key;

        if (i % STRETCH_MIN == 0 &&
            (i == 0 || (rocksdb_iter_valid(it) && bytes_cmp(key_at(it), key) < 0)))
            rocksdb_iter_seek(it, (const char *) key.ptr, key.len);
        const bool stands = rocksdb_iter_valid(it) && bytes_equal(key_at(it), key);

        if (stands) replace(r, &cells[i], value_at(it));
        if (stands && i + 1 < count) rocksdb_iter_next(it);
        if (!stands) change(r, &cells[i]);
    }
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(reading);
}

void rocks_scrub_write(struct rocks *r)
{
    struct bytes first = { 0 };

    scrub_begin(&r->audit);
    for (size_t i = 0; i < r->gathered.count; i++) {
        const struct kv_change *c = &r->gathered.cells[i];
        const size_t deleted = deleted_from(&r->gathered, i);

        if (deleted >= STRETCH_MIN) {
            change_deleted(r, c, deleted);
            i += deleted - 1;
            continue;
        }
        change(r, c);
        if (!names_slot(c->key, first)) continue;
        first = c->key;
        r->audit.next.mark = hash_bytes(c->value, 0);
    }
    scrub_store(&r->audit, r->dir_fd);
}

void rocks_scrub_put(struct rocks *r, struct bytes key, struct bytes value)
{
    scrub_begin(&r->audit);
    scrub_change(&r->audit, key, (struct bytes){ 0 }, value);
    if (r->audit.next.mark == 0 && key.ptr[0] == 'm') {
        r->audit.next.mark = hash_bytes(value, 0);
    }
    scrub_end(&r->audit);
}

/* Returns the hash of the entry that stores the slot number, or 0 if there is none. */
static uint64_t mark_at_rest(const struct rocks *r, bool *is_new)
{
    rocksdb_readoptions_t *reading = scan_options();
    rocksdb_iterator_t *it = rocksdb_create_iterator(r->db, reading);
    uint64_t mark = 0;

    rocksdb_iter_seek(it, "m", 1);
    if (rocksdb_iter_valid(it) && names_slot(key_at(it), (struct bytes){ 0 })) {
        mark = hash_bytes(value_at(it), 0);
    }
    /* This seek passes all leading tombstones, so it comes last. */
    if (!rocksdb_iter_valid(it)) rocksdb_iter_seek_to_first(it);
    *is_new = !rocksdb_iter_valid(it);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(reading);
    return mark;
}

bool rocks_scrub_is_same(const struct rocks *r)
{
    bool is_new;
    const uint64_t mark = mark_at_rest(r, &is_new);

    return mark == r->audit.now.mark || mark == r->audit.next.mark;
}

void rocks_scrub_open(struct rocks *r)
{
    bool is_new;
    const uint64_t mark = mark_at_rest(r, &is_new);

    scrub_load(&r->audit, r->dir_fd, mark, is_new);
    if (r->audit.wrong)
        set_differs(r, "the state database was marked as corrupt before the server last "
                       "restarted");
}

static void pass(struct rocks_scan *s, struct bytes key, struct bytes value)
{
    if (value.ptr != NULL) s->each(s->ctx, key, value);
    s->bytes += key.len + value.len;
    buf_clear(s->cursor);
    buf_put_bytes_raw(s->cursor, key);
}

/* RocksDB does not promise that the key at which an iterator gave up is a deleted one. */
static void pass_stopped_key(struct rocks *r, struct rocks_scan *s, rocksdb_iterator_t *it)
{
    struct buf stop = { 0 };
    struct bytes value = { 0 };
    char *error = NULL;

    if (rocks_stopped_key(it, &stop) &&
        bytes_cmp(buf_bytes(&stop), buf_bytes(s->cursor)) > 0) {
        rocksdb_pinnableslice_t *slice = rocksdb_get_pinned(
            r->db, r->reading, (const char *) stop.ptr, stop.len, &error);

        if (slice != NULL)
            value.ptr = (const uint8_t *) rocksdb_pinnableslice_value(slice, &value.len);
        if (is_readable(r, error)) pass(s, buf_bytes(&stop), value);
        if (slice != NULL) rocksdb_pinnableslice_destroy(slice);
    }
    buf_fini(&stop);
}

/* Seeks once, and reads until the scan has enough (KV_FOUND), the keys end (KV_NONE) or the iterator
 * gives up among deleted ones (KV_PAUSED). */
static enum kv_step scan_stretch(struct rocks *r, struct rocks_scan *s,
                                 rocksdb_iterator_t *it)
{
    char *error = NULL;

    buf_put_u8(s->cursor, 0); /* the lowest key after the cursor */
    rocksdb_iter_seek(it, (const char *) s->cursor->ptr, s->cursor->len--);
    for (; rocksdb_iter_valid(it); rocksdb_iter_next(it)) {
        pass(s, key_at(it), value_at(it));
        if (s->bytes >= s->bytes_max) return KV_FOUND;
    }
    rocksdb_iter_get_error(it, &error);
    if (!rocks_is_incomplete(error)) return is_readable(r, error) ? KV_NONE : KV_FOUND;
    rocksdb_free(error);
    pass_stopped_key(r, s, it);
    return KV_PAUSED;
}

static enum kv_step scan(struct rocks *r, struct rocks_scan *s, uint64_t skipped_max)
{
    rocksdb_readoptions_t *reading = scan_options();
    enum kv_step step;
    size_t before;

    if (s->end.len > 0)
        rocksdb_readoptions_set_iterate_upper_bound(reading, (const char *) s->end.ptr,
                                                    s->end.len);
    rocksdb_readoptions_set_max_skippable_internal_keys(reading, skipped_max);
    rocksdb_iterator_t *it = rocksdb_create_iterator(r->db, reading);

    do {
        before = s->bytes;
        step = scan_stretch(r, s, it);
    } while (step == KV_PAUSED && s->bytes > before && s->bytes < s->bytes_max &&
             os_us(CLOCK_MONOTONIC) < s->until_us);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(reading);
    return step;
}

bool rocks_scan(struct rocks *r, struct rocks_scan *s)
{
    if (rocks_asks(r) || atomic_load(&r->differs) || atomic_load(&r->closing)) return false;
    const enum kv_step step = scan(r, s, SCAN_SKIPPED_MAX);

    /* Some builds of RocksDB cannot tell where an iterator gave up. */
    return (step == KV_PAUSED && s->bytes == 0 ? scan(r, s, 0) : step) == KV_NONE;
}

static void add_to_sum(void *audit, struct bytes key, struct bytes value)
{
    scrub_read(audit, key, value);
}

uint64_t rocks_audit(struct rocks *r, uint64_t period_ms)
{
    const uint64_t now = os_ms(CLOCK_MONOTONIC);
    struct rocks_scan chunk = { .cursor = &r->audit.cursor,
                                .bytes_max = AUDIT_CHUNK_BYTES,
                                .until_us = now * 1000 + ROCKS_SCAN_US,
                                .each = add_to_sum,
                                .ctx = &r->audit };
    uint64_t all = 0;

    if (period_ms == ROCKS_AUDIT_NEVER) return period_ms;
    if (now < r->audit.due_ms) return r->audit.due_ms - now;
    if (rocks_asks(r) || atomic_load(&r->differs)) return period_ms;
    /* Skips the scrub during shutdown, because a write may have been abandoned halfway. */
    if (atomic_load(&r->closing)) return period_ms;
    if (rocks_scan(r, &chunk)) {
        if (!scrub_matches(&r->audit))
            set_differs(r, "the contents of the state database do not match the stored "
                           "checksum");
    }
    scrub_store(&r->audit, r->dir_fd);
    if (rocksdb_property_int(r->db, "rocksdb.total-sst-files-size", &all) != 0) all = 0;
    const uint64_t bytes = chunk.bytes + 1;
    const uint64_t pause = bytes < all ? period_ms / (all / bytes) : period_ms;
    r->audit.due_ms = now + pause;
    return pause;
}
