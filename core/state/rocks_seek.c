/* rocks_seek.c -- the event loop's iterators.
 *
 * RocksDB passes all tombstones and outdated values in one call, unless it is told to give up after
 * a number of them. The seek then continues at the key where RocksDB stopped. */
#include "core/state/rocks_inside.h"

#include <stdlib.h>

#include "core/base/os_time.h"
#include "core/state/rocks_stopped_key.h"

enum {
    SKIPPED_MAX = 128,          /* each entry may have 1 MB */
    BYTES_OF_A_TOMBSTONE = 512, /* loading them takes about as long as passing one */
};

static struct bytes iterator_key(const struct rocks *r)
{
    struct bytes key;

    key.ptr = (const uint8_t *) rocksdb_iter_key(r->cursor.iterator, &key.len);
    return key;
}

static enum kv_step iterator_step(const struct rocks *r)
{
    char *error = NULL;

    if (rocksdb_iter_valid(r->cursor.iterator)) return KV_FOUND;
    rocksdb_iter_get_error(r->cursor.iterator, &error);
    if (error == NULL) return KV_NONE;
    if (!rocks_is_incomplete(error))
        rocks_stop_if_failed(r->dir_fd, "cannot iterate over the state database", error);
    rocksdb_free(error);
    return KV_PAUSED;
}

static bool iterator_is_at(const struct rocks *r, struct bytes key)
{
    return rocksdb_iter_valid(r->cursor.iterator) && bytes_equal(iterator_key(r), key);
}

/* Moves to the nearest key that is at or beyond `at`, and is not `from`. A listing continues from
 * the key where the iterator still stands, and one step is far cheaper than a seek. */
static enum kv_step iterator_move(struct rocks *r, struct bytes from, struct bytes at,
                                  enum kv_direction direction)
{
    const bool is_forward = direction == KV_FORWARD;

    if (!iterator_is_at(r, from)) {
        (is_forward ? rocksdb_iter_seek : rocksdb_iter_seek_for_prev)(
            r->cursor.iterator, (const char *) at.ptr, at.len);
        if (!iterator_is_at(r, from)) return iterator_step(r);
    }
    (is_forward ? rocksdb_iter_next : rocksdb_iter_prev)(r->cursor.iterator);
    return iterator_step(r);
}

static bool is_beyond(struct bytes key, struct bytes from, enum kv_direction direction)
{
    return direction == KV_FORWARD ? bytes_cmp(key, from) > 0 : bytes_cmp(key, from) < 0;
}

static bool follows_sought(const struct rocks *r, struct bytes from,
                           enum kv_direction direction)
{
    return r->cursor.sought_direction == direction &&
           !is_beyond(buf_bytes(&r->cursor.sought), from, direction);
}

static bool is_within_pause(const struct rocks *r, struct bytes from,
                            enum kv_direction direction)
{
    return r->cursor.is_paused && follows_sought(r, from, direction) &&
           is_beyond(buf_bytes(&r->cursor.reached), from, direction);
}

/* A listing seeks once for each child, even for those that are only in memory. Each of these
 * seeks would pass the same tombstones again, and load the same neighbors, which can be large. */
static bool iterator_is_next(const struct rocks *r, struct bytes from,
                             enum kv_direction direction)
{
    if (r->cursor.is_paused || !follows_sought(r, from, direction)) return false;
    return !rocksdb_iter_valid(r->cursor.iterator) ||
           is_beyond(iterator_key(r), from, direction);
}

static void iterator_drop(struct rocks_cursor *c)
{
    c->sought_direction = 0;
    if (c->iterator == NULL) return;
    rocksdb_iter_destroy(c->iterator);
    c->iterator = NULL;
}

void rocks_refresh(struct rocks *r)
{
    iterator_drop(&r->cursor);
    iterator_drop(&r->previous);
}

void rocks_cursor_fini(struct rocks_cursor *c)
{
    if (c->listing != NULL) rocksdb_readoptions_destroy(c->listing);
    buf_fini(&c->prefix);
    buf_fini(&c->prefix_end);
    buf_fini(&c->sought);
    buf_fini(&c->reached);
}

static void buf_set(struct buf *b, struct bytes s)
{
    buf_clear(b);
    buf_put_bytes_raw(b, s);
}

/* Bounded by its prefix: without that, a seek behind the last key of a prefix would walk
 * over the marks of everything that was deleted in the prefixes after it. */
static void iterator_make(struct rocks *r, struct bytes prefix, uint64_t skipped_max)
{
    iterator_drop(&r->cursor);
    buf_set(&r->cursor.prefix, prefix);
    kv_prefix_end(prefix, &r->cursor.prefix_end);
    rocksdb_readoptions_set_iterate_lower_bound(
        r->cursor.listing, (const char *) r->cursor.prefix.ptr, r->cursor.prefix.len);
    rocksdb_readoptions_set_iterate_upper_bound(r->cursor.listing,
                                                (const char *) r->cursor.prefix_end.ptr,
                                                r->cursor.prefix_end.len);
    rocksdb_readoptions_set_max_skippable_internal_keys(r->cursor.listing, skipped_max);
    r->cursor.iterator = rocksdb_create_iterator(r->db, r->cursor.listing);
}

static bool cursor_serves(const struct rocks_cursor *c, struct bytes prefix)
{
    return c->iterator != NULL && bytes_equal(buf_bytes(&c->prefix), prefix);
}

static void cursor_select(struct rocks *r, struct bytes prefix)
{
    if (cursor_serves(&r->cursor, prefix)) return;
    const struct rocks_cursor older = r->previous;

    r->previous = r->cursor;
    r->cursor = older;
    if (!cursor_serves(&r->cursor, prefix)) iterator_make(r, prefix, SKIPPED_MAX);
}

static bool is_past_limit(const struct rocks_effort *effort, const struct buf *at,
                          enum kv_direction direction)
{
    return effort->limit.ptr != NULL && is_beyond(buf_bytes(at), effort->limit, direction);
}

bool rocks_stopped_key(rocksdb_iterator_t *iterator, struct buf *key)
{
    size_t len = 0;
    char *copy = rocks_stopped_key_dup(iterator, &len);

    if (copy == NULL) return false;
    buf_set(key, bytes_of(copy, len));
    free(copy);
    return true;
}

/* Moves `at` to the key at which the iterator gave up. False: that is no progress. */
static bool follow_stop(const struct rocks *r, enum kv_direction direction, struct buf *at)
{
    struct buf stop = { 0 };
    const bool is_further = rocks_stopped_key(r->cursor.iterator, &stop) &&
                            is_beyond(buf_bytes(&stop), buf_bytes(at), direction);

    if (is_further) buf_set(at, buf_bytes(&stop));
    buf_fini(&stop);
    return is_further;
}

/* `at` is where it begins, at or beyond `from`, and follows the iterator's stops. */
static enum kv_step iterator_search(struct rocks *r, struct bytes prefix, struct bytes from,
                                    enum kv_direction direction,
                                    struct rocks_effort *effort, struct buf *at)
{
    enum kv_step step = iterator_move(r, from, buf_bytes(at), direction);

    for (uint64_t skipped_max = SKIPPED_MAX; step == KV_PAUSED;) {
        effort->deleted += skipped_max;
        if (!follow_stop(r, direction, at))
            iterator_make(r, prefix,
                          skipped_max *= 2); /* as for a key with many versions */
        else if (is_past_limit(effort, at, direction) ||
                 os_us(CLOCK_MONOTONIC) >= effort->until_us)
            break;
        step = iterator_move(r, from, buf_bytes(at), direction);
    }
    return step;
}

enum kv_step rocks_seek(struct rocks *r, struct bytes prefix, struct bytes from,
                        enum kv_direction direction, struct rocks_effort *effort,
                        struct buf *key)
{
    cursor_select(r, prefix);
    const bool continues = is_within_pause(r, from, direction);

    if (continues ? !is_past_limit(effort, &r->cursor.reached, direction)
                  : !iterator_is_next(r, from, direction)) {
        if (!continues) buf_set(&r->cursor.reached, from);
        r->cursor.is_paused = iterator_search(r, prefix, from, direction, effort,
                                              &r->cursor.reached) == KV_PAUSED;
        r->cursor.sought_direction = direction;
        buf_set(&r->cursor.sought, from);
    }
    if (r->cursor.is_paused) {
        buf_set(key, buf_bytes(&r->cursor.reached));
        return KV_PAUSED;
    }
    buf_clear(key);
    if (!rocksdb_iter_valid(r->cursor.iterator)) return KV_NONE;
    size_t value_len;

    (void) rocksdb_iter_value(r->cursor.iterator, &value_len);
    effort->deleted += value_len / BYTES_OF_A_TOMBSTONE;
    buf_put_bytes_raw(key, iterator_key(r));
    return KV_FOUND;
}

bool rocks_found_value(const struct rocks *r, struct bytes key, struct bytes *value)
{
    if (r->cursor.iterator == NULL || !iterator_is_at(r, key)) return false;
    value->ptr = (const uint8_t *) rocksdb_iter_value(r->cursor.iterator, &value->len);
    return true;
}
