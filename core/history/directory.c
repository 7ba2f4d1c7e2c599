#include "core/history/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/base/os_file.h"

#define TEMPORARY ".tmp"

enum { NAME_DIGITS = 16, FILE_BYTES_MAX = 1 << 30 };

struct file_name {
    char text[NAME_DIGITS + sizeof TEMPORARY];
};

static struct file_name name_of(uint64_t number, const char *suffix)
{
    struct file_name name;

    snprintf(name.text, sizeof name.text, "%016" PRIx64 "%s", number, suffix);
    return name;
}

static int by_number(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;

    return (x > y) - (x < y);
}

/* Collects the numbers of the files whose names have this suffix. */
static void list_with(const struct history_directory *d, const char *suffix,
                      struct buf *numbers)
{
    const int fd = openat(d->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);

    if (dir == NULL) {
        if (fd >= 0) close(fd);
        return;
    }
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        const uint64_t number = strtoull(e->d_name, NULL, 16);

        if (strcmp(e->d_name, name_of(number, suffix).text) == 0)
            buf_put(numbers, &number, sizeof number);
    }
    closedir(dir);
    if (numbers->len > 0)
        qsort(numbers->ptr, numbers->len / sizeof(uint64_t), sizeof(uint64_t), by_number);
}

void history_directory_open(struct history_directory *d, const char *path)
{
    struct buf unfinished = { 0 };

    const int error = mkdir(path, 0700) == 0 || errno == EEXIST ? 0 : errno;

    d->fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    atomic_init(&d->error, d->fd >= 0 ? 0 : error != 0 ? error : errno);
    list_with(d, TEMPORARY, &unfinished);
    for (size_t i = 0; i < unfinished.len / sizeof(uint64_t); i++)
        unlinkat(d->fd, name_of(((uint64_t *) (void *) unfinished.ptr)[i], TEMPORARY).text,
                 0);
    buf_fini(&unfinished);
}

void history_directory_close(struct history_directory *d)
{
    if (d->fd >= 0) close(d->fd);
}

uint64_t history_directory_free_bytes(const struct history_directory *d)
{
    struct statvfs disk;

    if (fstatvfs(d->fd, &disk) != 0 || disk.f_blocks == 0) return UINT64_MAX;
    return (uint64_t) disk.f_bavail * disk.f_frsize;
}

static void list(void *ctx, struct buf *numbers)
{
    list_with(ctx, "", numbers);
}

static bool read_range(int fd, size_t offset, size_t len, struct buf *out)
{
    struct stat file;

    if (fstat(fd, &file) != 0 || file.st_size > FILE_BYTES_MAX) return false;
    const size_t left = (size_t) file.st_size > offset ? (size_t) file.st_size - offset : 0;

    if (len > left) len = left;
    if (len == 0) return true;
    buf_reserve(out, len);
    if (pread(fd, out->ptr + out->len, len, (off_t) offset) != (ssize_t) len) return false;
    out->len += len;
    return true;
}

static bool read_file(void *ctx, uint64_t number, size_t offset, size_t len,
                      struct buf *out)
{
    const struct history_directory *d = ctx;
    const int fd = openat(d->fd, name_of(number, "").text, O_RDONLY | O_CLOEXEC);

    if (fd < 0) return false;
    const bool done = read_range(fd, offset, len, out);

    close(fd);
    return done;
}

static bool write_file(struct history_directory *d, const char *name, int flags,
                       struct bytes bytes)
{
    if (d->fd < 0) return false;
    const int fd = openat(d->fd, name, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0600);
    const bool done = fd >= 0 && os_write_all(fd, bytes);

    atomic_store(&d->error, done ? 0 : errno);
    if (fd >= 0) close(fd);
    return done;
}

static bool append(void *ctx, uint64_t number, struct bytes bytes)
{
    return write_file(ctx, name_of(number, "").text, O_APPEND, bytes);
}

static bool put(struct history_directory *d, uint64_t number, int flags, struct bytes bytes)
{
    const struct file_name temporary = name_of(number, TEMPORARY);

    if (write_file(d, temporary.text, O_TRUNC | flags, bytes) &&
        renameat(d->fd, temporary.text, d->fd, name_of(number, "").text) == 0)
        return true;
    unlinkat(d->fd, temporary.text, 0);
    return false;
}

bool history_directory_put(struct history_directory *d, uint64_t number, struct bytes bytes)
{
    return put(d, number, 0, bytes);
}

static bool replace(void *ctx, uint64_t number, struct bytes bytes)
{
    struct history_directory *d = ctx;

    if (!put(d, number, O_DSYNC, bytes)) return false;
    (void) fsync(d->fd);
    return true;
}

static void remove_file(void *ctx, uint64_t number)
{
    const struct history_directory *d = ctx;

    unlinkat(d->fd, name_of(number, "").text, 0);
}

struct history_files history_directory_files(struct history_directory *d)
{
    return (struct history_files){ d, list, read_file, append, replace, remove_file };
}
