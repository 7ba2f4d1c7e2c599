#include "core/state/disk_view.h"

#include "core/base/check.h"

/* A read error is ignored here. The event loop repeats the read and reports it. */
static bool get(struct kv_view *v, struct bytes key, uint64_t hash, struct bytes *value)
{
    struct disk_view *d = CONTAINER_OF(v, struct disk_view, view);
    char *error = NULL;

    (void) hash;
    if (d->value != NULL) rocksdb_pinnableslice_destroy(d->value);
    d->value = rocksdb_get_pinned(d->rocks->db, d->rocks->reading, (const char *) key.ptr,
                                  key.len, &error);
    if (error != NULL) rocksdb_free(error);
    if (d->value == NULL) return false;
    value->ptr = (const uint8_t *) rocksdb_pinnableslice_value(d->value, &value->len);
    return true;
}

static void iterator_drop(struct disk_view *d)
{
    if (d->iterator != NULL) rocksdb_iter_destroy(d->iterator);
    if (d->listing != NULL) rocksdb_readoptions_destroy(d->listing);
    d->iterator = NULL;
    d->listing = NULL;
}

static void iterator_make(struct disk_view *d, struct bytes prefix)
{
    iterator_drop(d);
    buf_clear(&d->prefix);
    buf_put_bytes_raw(&d->prefix, prefix);
    kv_prefix_end(prefix, &d->end);
    d->listing = rocksdb_readoptions_create();
    rocksdb_readoptions_set_iterate_upper_bound(d->listing, (const char *) d->end.ptr,
                                                d->end.len);
    d->iterator = rocksdb_create_iterator(d->rocks->db, d->listing);
}

static bool seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                 enum kv_direction direction, struct buf *key)
{
    struct disk_view *d = CONTAINER_OF(v, struct disk_view, view);
    struct bytes at;

    CHECK(direction == KV_FORWARD);
    if (d->iterator == NULL || !bytes_equal(buf_bytes(&d->prefix), prefix)) {
        iterator_make(d, prefix);
    }
    rocksdb_iter_seek(d->iterator, (const char *) from.ptr, from.len);
    buf_clear(key);
    for (; rocksdb_iter_valid(d->iterator); rocksdb_iter_next(d->iterator)) {
        at.ptr = (const uint8_t *) rocksdb_iter_key(d->iterator, &at.len);
        if (bytes_equal(at, from)) continue;
        buf_put_bytes_raw(key, at);
        return true;
    }
    return false;
}

void disk_view_init(struct disk_view *d, const struct rocks *rocks)
{
    *d = (struct disk_view){ .view = { .get = get, .seek = seek }, .rocks = rocks };
}

void disk_view_fini(struct disk_view *d)
{
    iterator_drop(d);
    if (d->value != NULL) rocksdb_pinnableslice_destroy(d->value);
    buf_fini(&d->prefix);
    buf_fini(&d->end);
}
