/* rocks_copy.c -- a snapshot of all entries at one point in time. */
#include "core/state/rocks_inside.h"

enum { COPY_READAHEAD_BYTES = 512 << 10 };

/* A RocksDB iterator already has a consistent view, so no RocksDB snapshot is needed.
 * Adding one would be unsafe: if a file were ingested after the snapshot but before the
 * iterator was created, the two would show different states. */
void rocks_copy_open(struct rocks *r, struct rocks_copy *c)
{
    c->dir_fd = r->dir_fd;
    c->reading = rocksdb_readoptions_create();
    /* The copy bypasses the block cache, so that it does not evict entries that are in
     * use. */
    rocksdb_readoptions_set_fill_cache(c->reading, 0);
    rocksdb_readoptions_set_readahead_size(c->reading, COPY_READAHEAD_BYTES);
    c->iterator = rocksdb_create_iterator(r->db, c->reading);
}

void rocks_copy_close(struct rocks_copy *c)
{
    rocksdb_iter_destroy(c->iterator);
    rocksdb_readoptions_destroy(c->reading);
    *c = (struct rocks_copy){ 0 };
}

static bool copy_cell(struct rocks_copy *c, struct bytes *key, struct bytes *value)
{
    if (!rocksdb_iter_valid(c->iterator)) {
        char *error = NULL;
        rocksdb_iter_get_error(c->iterator, &error);
        rocks_stop_if_failed(c->dir_fd,
                             "cannot read the state database to send a "
                             "snapshot",
                             error);
        return false;
    }
    key->ptr = (const uint8_t *) rocksdb_iter_key(c->iterator, &key->len);
    value->ptr = (const uint8_t *) rocksdb_iter_value(c->iterator, &value->len);
    return true;
}

bool rocks_copy_get(struct rocks_copy *c, struct bytes key, struct buf *value)
{
    struct bytes at, found;

    buf_clear(value);
    rocksdb_iter_seek(c->iterator, (const char *) key.ptr, key.len);
    if (!copy_cell(c, &at, &found) || !bytes_equal(at, key)) return false;
    buf_put_bytes_raw(value, found);
    return true;
}

bool rocks_copy_next(struct rocks_copy *c, struct bytes after, struct bytes *key,
                     struct bytes *value)
{
    rocksdb_iterator_t *it = c->iterator;

    if (after.len == 0) {
        rocksdb_iter_seek_to_first(it);
        return copy_cell(c, key, value);
    }
    if (!rocksdb_iter_valid(it) || !copy_cell(c, key, value) || !bytes_equal(*key, after)) {
        rocksdb_iter_seek(it, (const char *) after.ptr, after.len);
        if (!copy_cell(c, key, value)) return false;
        if (!bytes_equal(*key, after)) return true;
    }
    rocksdb_iter_next(it);
    return copy_cell(c, key, value);
}
