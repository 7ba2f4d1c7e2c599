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

static struct bytes iterator_key(const struct disk_view *d)
{
    struct bytes key;

    key.ptr = (const uint8_t *) rocksdb_iter_key(d->iterator, &key.len);
    return key;
}

static bool is_at(const struct disk_view *d, struct bytes key)
{
    return rocksdb_iter_valid(d->iterator) && bytes_equal(iterator_key(d), key);
}

static bool seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                 enum kv_direction direction, struct buf *key)
{
    struct disk_view *d = CONTAINER_OF(v, struct disk_view, view);

    CHECK(direction == KV_FORWARD);
    if (d->iterator == NULL || !bytes_equal(buf_bytes(&d->prefix), prefix)) {
        iterator_make(d, prefix);
    }
    /* A walk continues where the iterator stands, and a step is far cheaper than a seek. */
    if (!is_at(d, from)) rocksdb_iter_seek(d->iterator, (const char *) from.ptr, from.len);
    if (is_at(d, from)) rocksdb_iter_next(d->iterator);
    buf_clear(key);
    if (!rocksdb_iter_valid(d->iterator)) return false;
    buf_put_bytes_raw(key, iterator_key(d));
    return true;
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
