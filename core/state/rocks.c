/* rocks.c -- reading. */
#include "core/state/rocks_inside.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/log.h"
#include "core/state/state.h"

static const char damaged[] = "damaged"; /* the file */

static void tell_damage(int dir_fd, const char *error)
{
    const int fd = openat(dir_fd, damaged, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    if (fd < 0) return; /* then the next start meets it again */
    (void) !write(fd, error, strlen(error));
    (void) fsync(fd);
    close(fd);
}

char *rocks_damage_told(int dir_fd)
{
    enum { ERROR_MAX = 400 };
    const int fd = openat(dir_fd, damaged, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return NULL;
    char *error = calloc(1, ERROR_MAX);
    const ssize_t len = error == NULL ? 0 : read(fd, error, ERROR_MAX - 1);

    close(fd);
    if (error != NULL && (len <= 0 || rocks_error_code(error) != ERR_DAMAGED)) {
        snprintf(error, ERROR_MAX, "Corruption: the database was found damaged before the "
                                   "last restart");
    }
    return error;
}

void rocks_stop_if_failed(int dir_fd, const char *what, const char *error)
{
    if (error == NULL) return;
    const int code = rocks_error_code(error);

    if (code == ERR_DAMAGED) tell_damage(dir_fd, error);
    log_line(LOG_ERROR, "state",
             "msg=\"%s; exiting. Recent writes are safe in the transaction log. Check "
             "the disk, then restart the server\" why=\"%s\" error=\"%s\"",
             what, error_text(code), error);
    log_exit(code == ERR_DAMAGED ? STATE_EXIT_DAMAGED : 70);
}

static rocksdb_pinnableslice_t *get(const struct rocks *r, struct bytes key)
{
    char *error = NULL;
    rocksdb_pinnableslice_t *slice =
        rocksdb_get_pinned(r->db, r->reading, (const char *) key.ptr, key.len, &error);

    rocks_stop_if_failed(r->dir_fd, "cannot read the state database", error);
    return slice;
}

rocksdb_pinnableslice_t *rocks_get(struct rocks *r, struct bytes key, struct bytes *value)
{
    rocksdb_pinnableslice_t *slice = get(r, key);

    *value = (struct bytes){ 0 };
    if (slice != NULL) {
        value->ptr = (const uint8_t *) rocksdb_pinnableslice_value(slice, &value->len);
    }
    return slice;
}

size_t rocks_touch(struct rocks *r, struct bytes key)
{
    rocksdb_pinnableslice_t *slice = get(r, key);
    size_t len = 0;

    if (slice == NULL) return 0;
    (void) rocksdb_pinnableslice_value(slice, &len);
    rocksdb_pinnableslice_destroy(slice);
    return len;
}

uint64_t rocks_touch_next(struct rocks *r, struct bytes prefix, struct bytes from,
                          uint64_t count, struct buf *stop)
{
    enum { TOUCHED_BYTES_MAX = 2 << 20, SKIPPED_MAX = 64 }; /* all users share the threads that prefetch */
    char *error = NULL;
    rocksdb_readoptions_t *reading = rocksdb_readoptions_create();
    struct buf end = { 0 };
    rocksdb_iterator_t *it;

    kv_prefix_end(prefix, &end);
    rocksdb_readoptions_set_iterate_upper_bound(reading, (const char *) end.ptr, end.len);
    rocksdb_readoptions_set_max_skippable_internal_keys(reading, SKIPPED_MAX);
    it = rocksdb_create_iterator(r->db, reading);
    rocksdb_iter_seek(it, (const char *) from.ptr, from.len);
    for (size_t bytes = 0, len; count > 0 && bytes < TOUCHED_BYTES_MAX && rocksdb_iter_valid(it);
         bytes += len, count--) {
        (void) rocksdb_iter_value(it, &len);
        rocksdb_iter_next(it);
    }
    rocksdb_iter_get_error(it, &error);
    if (!rocks_is_incomplete(error) || !rocks_stopped_key(it, stop) || bytes_cmp(buf_bytes(stop), from) <= 0)
        count = 0; /* what it could not read, the loop will meet */
    if (error != NULL) rocksdb_free(error);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(reading);
    buf_fini(&end);
    return count;
}
